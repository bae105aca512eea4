/** How a capability takes a part of its data back to an earlier moment (docs/internals/spec/undo.md). */
import type { ActionInput, ActionOutput, OwnService } from '@synod/client/own-calls.ts';
import type { CoordinationMachine, StateModule } from '@synod/coordination';
import type { Difference } from '@synod/coordination/undo/differences.ts';

export interface UndoKind {
  /** The word after `synod undo`, and the plural of what it changes. */
  readonly name: string;
  /** The usual word for a position in its history. */
  readonly counter: string;
  readonly examplePath: string;
  /** The protocols of the namespaces that have such data. */
  readonly protocols?: readonly string[];
  /** Ends the sentence "They stay, because …" for the effect `keep`. */
  readonly whyKept?: string;
  /** @param path one character for each byte. @throws CommandFailure if it is not valid */
  open(call: CallMember, path: string): UndoSubject;
}

/** In the name of the user, from a command or from the dashboard. */
export type CallMember = <Actions, Name extends keyof Actions & string>(
  service: OwnService<Actions>,
  action: Name,
  input: ActionInput<Actions[Name]>,
) => Promise<ActionOutput<Actions[Name]>>;

/** A time, or a position in the history. With neither, only the present is asked for. */
export interface UndoMoment {
  readonly timeMs?: number;
  readonly position?: number;
}

export interface UndoPlace {
  /** The present position. */
  readonly now: number;
  /** The last moment that is not after the given one. Undefined: the history does not reach it. */
  readonly past: (UndoMoment & { readonly position: number }) | undefined;
}

/** One prefix, subtree or folder. Its writes are JSON. */
export interface UndoSubject<Write = unknown> {
  locate(moment: UndoMoment): Promise<UndoPlace>;
  /** In the order in which they must be written. */
  differences(past: number | UndoBackup, now: number): AsyncIterable<Difference<Write>>;
  /** Resolves to the names that were left, because they are no longer as they were at `now`. */
  write(writes: readonly Write[]): Promise<readonly string[]>;
}

/** Both methods reject if the backup lacks the part. */
export interface UndoBackup {
  store(wanted: WantedStore): Promise<Pick<CoordinationMachine, 'state'>>;
  part(
    name: string,
  ): Promise<{ readonly bytes: number; read(start: number, length: number): Promise<Buffer> }>;
}

export interface WantedStore {
  /** Default: group 0, or the namespace. */
  readonly group?: { readonly name: string; readonly modules: readonly StateModule[] };
  /** Whether a row is needed. */
  keeps(table: number, key: Uint8Array, value: Uint8Array): boolean;
}
