/** A member's part of an import of keys: reads the request, and turns it into entries of the log, one for each revision. */
import { type Key, NO_FLAGS } from '@synod/coordination';
import type {
  ImportCommand,
  ImportKeysCommand,
  ImportResult,
  KeyImport,
} from '@synod/coordination/imports/imports-module.ts';
import { IMPORTED_NUMBER_MAX } from '@synod/coordination/limits.ts';

/** A key as JSON. */
export interface CopiedKey {
  readonly name: string;
  /** In base64. */
  readonly value: string;
  /** 16 hex digits. */
  readonly flags?: string;
  readonly takenCount?: number;
  readonly version?: number;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** What a command sends. A key without a value is deleted. */
export interface KeysRequest {
  readonly source: number;
  readonly replacesOthers: boolean;
  readonly deletesOthers: boolean;
  readonly keys: readonly (CopiedKey | Pick<CopiedKey, 'name' | 'modRevision'>)[];
  /** The cluster's revision is at least this one afterwards. */
  readonly revision: number;
}

export interface KeysAnswer {
  /** Names of keys that the cluster has from others. */
  readonly left: readonly string[];
  /** Keys that this member does not take. */
  readonly refused?: readonly { readonly name: string; readonly why: string }[];
}

export interface DatedImport extends KeyImport {
  readonly modRevision: number;
}

export interface KeysToTake extends Pick<KeysRequest, 'source' | 'revision'> {
  readonly changes: readonly DatedImport[];
}

export const KEYS_REQUEST_RULE =
  'the request is not that of an import: use the same release of synod for the command and the members';

/** Entries that are on their way together. One that overtakes another only makes that one's revision higher. */
const ENTRIES_AT_ONCE = 256;
/** An entry is full at this size. It is below the smallest usual limit of a request. */
const ENTRY_BYTES = 512 * 1024;
/** About what a change takes in an entry besides key and value. */
const CHANGE_BYTES = 40;

export function isKeysRequest(input: unknown): input is KeysRequest {
  const { source, revision, keys } = (input ?? {}) as Partial<KeysRequest>;
  const isKey = (one: Partial<CopiedKey> | null): boolean => {
    const {
      name,
      value = '',
      flags = NO_FLAGS,
      takenCount = 0,
      version = 1,
      createRevision,
      modRevision,
    } = one ?? {};
    return (
      [name, value, flags].every((text) => typeof text === 'string') &&
      /^[0-9a-f]{16}$/.test(flags) &&
      [takenCount, version, one?.value === undefined ? 0 : createRevision, modRevision].every(isCount)
    );
  };
  return isCount(source) && isCount(revision) && Array.isArray(keys) && keys.every(isKey);
}

function isCount(value: unknown): boolean {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= IMPORTED_NUMBER_MAX;
}

export function changeOf(request: KeysRequest, given: KeysRequest['keys'][number], key: Key): DatedImport {
  const { modRevision } = given;
  if (!('value' in given))
    return { key, modRevision, record: undefined, changesOthers: request.deletesOthers === true };
  const { value, flags = NO_FLAGS, takenCount = 0, createRevision, version } = given;
  const record = { value: Buffer.from(value, 'base64'), flags, takenCount, createRevision, version };
  return { key, modRevision, record, changesOthers: request.replacesOthers === true };
}

/** Resolves to the keys that were left. `current`: the cluster's revision. Rejects with what `submit` throws. */
export async function takeKeys(
  keys: KeysToTake,
  current: number,
  submit: (command: ImportCommand) => Promise<ImportResult>,
): Promise<Key[]> {
  const commands = commandsOf(keys, current);
  const left: Key[] = [];
  while (commands.length > 0) {
    let bytes = 0;
    const count = commands.findIndex((one, at) => {
      bytes += one.bytes;
      return at === ENTRIES_AT_ONCE || (at > 0 && bytes > 4 * ENTRY_BYTES);
    });
    const together = commands.splice(0, count < 0 ? commands.length : count);
    for (const result of await Promise.all(together.map(({ command }) => submit(command))))
      left.push(...result.left);
  }
  return left;
}

/** Changes whose revision has passed share their entries. */
function commandsOf({ source, revision, changes }: KeysToTake, current: number) {
  const entries: {
    bytes: number;
    readonly command: ImportKeysCommand & { readonly changes: KeyImport[] };
  }[] = [];
  let reached = current;
  const begin = (wanted: number): void => {
    entries.push({
      bytes: 0,
      command: { module: 'imports', kind: 'importKeys', source, revision: wanted, changes: [] },
    });
    reached = Math.max(reached + 1, wanted);
  };
  for (const change of changes.toSorted((a, b) => a.modRevision - b.modRevision)) {
    const bytes = CHANGE_BYTES + change.key.length + (change.record?.value.length ?? 0);
    const isFull = (entries.at(-1)?.bytes ?? Number.POSITIVE_INFINITY) + bytes > ENTRY_BYTES;
    if (isFull || change.modRevision > reached)
      begin(Math.max(change.modRevision, entries.at(-1)?.command.revision ?? 0));
    const entry = entries.at(-1)!;
    entry.command.changes.push(change);
    entry.bytes += bytes;
  }
  if (revision > reached) begin(revision);
  return entries;
}
