/**
 * Takes over keys of another store with their revisions and counters. Each key remembers its source until something else writes it,
 * so that a later import from there changes and deletes only what is its own. The module has no state.
 */
import { readHexId, writeHexId } from '@synod/consensus';
import {
  BYTES,
  COUNT,
  type FieldCodec,
  FLAG,
  fieldsOf,
  LATIN1,
  listOf,
  optional,
} from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { Rights } from '../auth/rights.ts';
import type { Catalogue } from '../catalogue/catalogue.ts';
import { catalogueModule } from '../catalogue/catalogue-module.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import { keyspaceModule } from '../keyspace/keyspace-module.ts';
import { IMPORTED_NUMBER_MAX } from '../limits.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import { type Key, NO_SESSION, type Revision, revision } from '../state/values.ts';

export interface ImportedRecord {
  readonly value: Uint8Array;
  /** As in a key's lock. */
  readonly flags: string;
  readonly takenCount: number;
  readonly createRevision: number;
  /** Undefined: the source has no versions, and the keyspace counts. */
  readonly version: number | undefined;
}

export interface KeyImport {
  readonly key: Key;
  /** Undefined: the source has none, so the key is deleted. */
  readonly record: ImportedRecord | undefined;
  /** Otherwise an existing key is left unless an import from this source wrote it last. */
  readonly changesOthers: boolean;
}

export type ImportCommand =
  | ImportKeysCommand
  /** The catalogue's next change gets a higher index than this one. */
  | { readonly module: 'imports'; readonly kind: 'raiseCatalogue'; readonly index: number };

export interface ImportKeysCommand {
  readonly module: 'imports';
  readonly kind: 'importKeys';
  /** Stands for the other store. */
  readonly source: number;
  /** Of these changes at the source. They get it here too, unless the keyspace has reached it: revisions never go back. */
  readonly revision: number;
  readonly changes: readonly KeyImport[];
}

export interface ImportResult {
  readonly kind: 'imported';
  readonly revision: Revision;
  /** Keys that were not changed: those of others, and those with impossible numbers. */
  readonly left: readonly Key[];
}

/** Part of every log. */
const TAG = { importKeys: 147, raiseCatalogue: 148 } as const;
/** About what a record takes in the store besides key and value. */
const RECORD_BYTES = 256;

const FIELDS = fieldsOf<Omit<ImportKeysCommand, 'module' | 'kind'>>({
  source: COUNT,
  revision: COUNT,
  changes: listOf(
    fieldsOf<KeyImport>({
      key: LATIN1 as FieldCodec<Key>,
      record: optional(
        fieldsOf<ImportedRecord>({
          value: BYTES,
          flags: { write: writeHexId, read: readHexId },
          takenCount: COUNT,
          createRevision: COUNT,
          version: optional(COUNT),
        }),
      ),
      changesOthers: FLAG,
    }),
  ),
});

export const importsModule: StateModule<ImportCommand, ImportResult, Imports> = {
  name: 'imports',
  tables: [],
  tags: Object.values(TAG),
  since: 4,
  write(writer, command) {
    writer.u8(TAG[command.kind]);
    if (command.kind === 'importKeys') FIELDS.write(writer, command);
    else writer.varint(command.index);
  },
  read: (reader, tag) =>
    tag === TAG.importKeys
      ? { module: 'imports', kind: 'importKeys', ...FIELDS.read(reader) }
      : { module: 'imports', kind: 'raiseCatalogue', index: reader.varint() },
  spaceOf: (command) =>
    command.kind === 'importKeys' ? command.changes.reduce((sum, one) => sum + bytesOf(one), 0) : 0,
  changesKeys: () => true,
  open: ({ state }) => new Imports(state(keyspaceModule), state(catalogueModule), state(authModule).rights),
};

export class Imports implements ModuleState<ImportCommand, ImportResult> {
  private readonly keyspace: Pick<Keyspace, 'recordOf'>;
  private readonly catalogue: Pick<Catalogue, 'raiseIndex'>;
  private readonly rights: Rights;

  constructor(
    keyspace: Pick<Keyspace, 'recordOf'>,
    catalogue: Pick<Catalogue, 'raiseIndex'>,
    rights: Rights,
  ) {
    this.catalogue = catalogue;
    this.keyspace = keyspace;
    this.rights = rights;
  }

  load(): void {}

  /** The revision is that of all keys, and the order of creations decides who gets a lock. */
  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.rights.refusalOfRoot(caller);
  }

  apply(): never {
    throw new Error('an import is applied in steps');
  }

  *applyInSteps(entry: EntryInProgress, command: ImportCommand): Generator<void, ImportResult> {
    if (command.kind === 'raiseCatalogue') {
      this.catalogue.raiseIndex(Math.min(command.index, IMPORTED_NUMBER_MAX));
      return { kind: 'imported', revision: entry.current, left: [] };
    }
    const { source } = command;
    const isPossible = command.revision <= IMPORTED_NUMBER_MAX;
    if (isPossible) entry.skipTo(revision(command.revision));
    const left: Key[] = [];
    // An entry may change each key once.
    for (const change of new Map(command.changes.map((one) => [one.key, one])).values()) {
      const { key, record, changesOthers } = change;
      const before = this.keyspace.recordOf(key);
      const isOwn = before === undefined || before.lock?.importedFrom === source;
      if (!isPossible || !isValid(change, entry.next) || !(isOwn || changesOthers)) left.push(key);
      else if (record === undefined) yield* entry.deleteKeys([key]);
      else {
        const { value, flags, takenCount, version } = record;
        // A session of this cluster keeps its lock, as after a put.
        const session = before?.lock?.session ?? NO_SESSION;
        const lock = { session, takenCount, flags, importedFrom: source };
        entry.writeKey({
          key,
          value,
          lock,
          isCreated: false,
          createRevision: revision(record.createRevision),
          version,
        });
      }
      if (entry.meter.spend(1)) yield;
    }
    return { kind: 'imported', revision: entry.current, left };
  }
}

function bytesOf({ key, record }: KeyImport): number {
  return record === undefined ? 0 : RECORD_BYTES + key.length + record.value.length;
}

/** The version 0 would be that of a deleted key. */
function isValid({ key, record }: KeyImport, modRevision: number): boolean {
  const { createRevision = 1, version = 1, takenCount = 0 } = record ?? {};
  return (
    key !== '' &&
    Math.min(createRevision, version) >= 1 &&
    createRevision <= modRevision &&
    Math.max(version, takenCount) <= IMPORTED_NUMBER_MAX
  );
}
