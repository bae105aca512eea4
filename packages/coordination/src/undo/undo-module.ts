/**
 * What `synod undo` needs in the state (docs/internals/spec/undo.md): the timeline, which says where keys and znodes stood at which
 * time, and guarded writes of znodes.
 */
import { COUNT, type FieldCodec, fieldsOf, LATIN1, listOf, optional } from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { Rights } from '../auth/rights.ts';
import type { Backend } from '../backend/backend.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import { keyspaceModule } from '../keyspace/keyspace-module.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { numbersKey, rowOf } from '../state/field-codec.ts';
import type { EntryInProgress, ModuleState, StateHost, StateModule } from '../state/state-module.ts';
import type { Revision } from '../state/values.ts';
import type { Tree } from '../tree/tree.ts';
import { IMAGE } from '../tree/tree-history.ts';
import type { TreeReversal } from '../tree/tree-imports.ts';
import { treeModule, ZNODE_BYTES } from '../tree/tree-module.ts';

export const UNDO_VERSION = 9;
const TIMELINE_TABLE = 18;

export type UndoCommand = { readonly module: 'undo' } & (
  | /** Makes a checkpoint of the tree, and with a time also a mark. */ {
      readonly kind: 'mark';
      readonly timeMs: number | undefined;
      readonly historyBytesMax: number;
    }
  | { readonly kind: 'revertTree'; readonly timeMs: number; readonly changes: readonly TreeReversal[] }
);

export interface UndoResult {
  readonly kind: 'undoApplied';
  readonly revision: Revision;
  readonly zxid: number;
  /** The paths of the changes that had no effect. */
  readonly left: readonly string[];
}

export interface Mark {
  /** Counts from 0, and orders the marks. Their times order nothing. */
  readonly number: number;
  readonly timeMs: number;
  readonly revision: number;
  readonly zxid: number;
}

const MARK_ROW = rowOf(1, fieldsOf<Mark>({ number: COUNT, timeMs: COUNT, revision: COUNT, zxid: COUNT }));

/** Thinning keeps a time exact to this share of its age. That leaves a few hundred marks for each doubling of the age. */
const PRECISION = 1 / 256;
const THINNED_EVERY = 256;
/** A longer pause between two marks ages the earlier ones no further, because it may be the jump of a clock. */
const PAUSE_MS_MAX = 3_600_000;

export const REVERSAL: FieldCodec<TreeReversal> = fieldsOf<TreeReversal>({
  path: LATIN1,
  image: optional(IMAGE),
  seen: optional(fieldsOf({ zxid: COUNT, aversion: COUNT })),
});

export const undoModule: StateModule<UndoCommand, UndoResult, UndoState> = {
  ...commandTable<UndoCommand>('undo', {
    mark: [124, { timeMs: optional(COUNT), historyBytesMax: COUNT }],
    revertTree: [125, { timeMs: COUNT, changes: listOf(REVERSAL) }],
  }),
  tables: [{ number: TIMELINE_TABLE, inNewCluster: 'dropped' }],
  since: UNDO_VERSION,
  // A mark counts nothing, because it frees the history of a full store.
  spaceOf: (command) =>
    command.kind === 'mark'
      ? 0
      : command.changes.reduce(
          (sum, { path, image }) => sum + (image ? ZNODE_BYTES + path.length + (image.data?.length ?? 0) : 0),
          0,
        ),
  changesKeys: ({ kind }) => kind === 'revertTree',
  open: (host) => new UndoState(host),
};

export class UndoState implements ModuleState<UndoCommand, UndoResult> {
  readonly keyspace: Keyspace;
  readonly tree: Tree;
  private readonly backend: Backend;
  private readonly rights: Rights;
  private last: Mark | undefined;

  constructor({ backend, state }: StateHost) {
    this.backend = backend;
    this.keyspace = state(keyspaceModule);
    this.tree = state(treeModule);
    this.rights = state(authModule).rights;
  }

  load(): void {
    this.last = this.newestMark(() => true);
  }

  /** Whether keys or znodes have changed since the last mark. */
  get isUnmarked(): boolean {
    const { revision = 1, zxid = 0 } = this.last ?? {};
    return revision !== this.keyspace.revision || zxid !== this.tree.zxid;
  }

  newestMark(suits: (mark: Mark) => boolean): Mark | undefined {
    for (const { value } of this.backend.scan(TIMELINE_TABLE, { reverse: true })) {
      const mark = MARK_ROW.decode(value);
      if (suits(mark)) return mark;
    }
    return undefined;
  }

  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.rights.refusalOfRoot(caller);
  }

  apply(): never {
    throw new Error('the commands of an undo are applied in steps');
  }

  *applyInSteps(
    { meter, current: revision }: EntryInProgress,
    command: UndoCommand,
  ): Generator<void, UndoResult> {
    const left: string[] = [];
    if (command.kind === 'mark') {
      yield* this.tree.checkpoint(command.historyBytesMax, meter);
      if (command.timeMs !== undefined) this.addMark(command.timeMs);
    } else
      for (const change of command.changes) {
        if (!this.tree.revert(change, command.timeMs)) left.push(change.path);
        if (meter.spend(1, change.image?.data?.length)) yield;
      }
    return { kind: 'undoApplied', revision, zxid: this.tree.zxid, left };
  }

  private addMark(timeMs: number): void {
    const number = (this.last?.number ?? -1) + 1;
    this.last = { number, timeMs, revision: this.keyspace.revision, zxid: this.tree.zxid };
    this.backend.put(TIMELINE_TABLE, numbersKey(number), MARK_ROW.encode(this.last));
    if (number % THINNED_EVERY === 0) this.thin(this.last);
  }

  /** Keeps the last mark of each span of time. The spans are aligned, so repeated thinning adds no error. */
  private thin(newest: Mark): void {
    let [later, ageMs, spanMs] = [newest, 0, 1];
    for (const { key, value } of this.backend.scan(TIMELINE_TABLE, {
      to: numbersKey(newest.number),
      reverse: true,
    })) {
      const mark = MARK_ROW.decode(value);
      ageMs += Math.min(Math.abs(later.timeMs - mark.timeMs), PAUSE_MS_MAX);
      while (2 * spanMs <= ageMs * PRECISION) spanMs *= 2;
      if (Math.floor(mark.timeMs / spanMs) === Math.floor(later.timeMs / spanMs))
        this.backend.remove(TIMELINE_TABLE, key);
      later = mark;
    }
  }
}
