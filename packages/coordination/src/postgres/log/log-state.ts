/** The entries of PostgreSQL's group, and the rules by which all members accept or ignore them (docs/internals/spec/postgres.md). */

import { ByteReader, ByteWriter, MalformedBytes, type MemberId, unreachable } from '@synod/consensus';
import { present } from '../../state/present.ts';
import { fromUtf8, toUtf8 } from '../../state/utf8.ts';
import { assertStep } from './invariants.ts';
import { SEGMENT_BYTES, type WalTimeline } from './positions.ts';

export interface WalLogState {
  /** Counts takeovers. Only entries of the current reign have an effect. */
  readonly reign: number;
  /** The member that made the last takeover. */
  readonly primary?: MemberId;
  readonly phase: 'claimed' | 'founding' | 'serving' | 'draining' | 'upgrading' | 'upgraded';
  /** While draining: the member that should take over. */
  readonly successor?: MemberId | undefined;
  /** Bytes of a new or upgraded database's first base copy that have arrived in this reign. */
  readonly seedBytes: number;
  readonly database?: DatabaseFacts | undefined;
  /** The log has all WAL below this position. It falls only when a timeline drops an unfinished record. */
  readonly endLsn: number;
  /** The logical replication slots, as a primary last recorded them. */
  readonly slots?: SlotRecord | undefined;
}

export interface SlotRecord {
  /** Counts records. */
  readonly number: number;
  readonly list: readonly LogicalSlot[];
}

export interface LogicalSlot {
  readonly name: string;
  /** By their paths in PostgreSQL's directory, in base64. */
  readonly files: Readonly<Record<string, string>>;
  /** The oldest WAL and the oldest rows of the catalogue that it reads. Undefined: PostgreSQL has invalidated it. */
  readonly needs?: { readonly lsn: number; readonly transactionId: number } | undefined;
}

export interface DatabaseFacts {
  /** The reign that founded it. Files carry this number, so an unfinished founding leaves nothing in the way. */
  readonly founding: number;
  readonly systemId: string;
  /** Files and WAL fit only this major version and this system and processor. */
  readonly major: number;
  readonly platform: string;
  /** Those of the founder's build. Undefined: an earlier release founded the database. */
  readonly features?: readonly string[] | undefined;
  /** The founding is complete when the log reaches this position. */
  readonly foundedLsn: number;
  readonly isRestored: boolean;
  /** Set by `synod backup restore`. From there on the WAL differs from that of the old cluster. */
  readonly lineage?: string | undefined;
  /** The last restore, by any command. Undefined also if an earlier release has made it. */
  readonly restoration?: DatabaseRestoration | undefined;
  /** The password that the founder made up, if it was given none. */
  readonly initialPassword?: string | undefined;
  /** The highest values that a primary has had. */
  readonly capacities: Readonly<Record<string, number>>;
  readonly timelines: readonly WalTimeline[];
}

export interface DatabaseRestoration {
  /** In hex. */
  readonly id: string;
  readonly isCopy: boolean;
}

/** A copy of PostgreSQL's files. It is consistent after the WAL from `startLsn` to `endLsn` is replayed. */
export interface BaseCopy {
  readonly bytes: number;
  /** Undefined: an earlier release took the copy. */
  readonly unpackedBytes?: number;
  readonly timeline: number;
  readonly startLsn: number;
  readonly endLsn: number;
  /** By the wall clock, when the copy was complete. */
  readonly takenAtMs: number;
}

export type WalCommand =
  | { readonly kind: 'takeover'; readonly member: MemberId }
  /** With a piece of the first base copy. */
  | { readonly kind: 'seed'; readonly offset: number }
  | {
      readonly kind: 'found';
      readonly database: DatabaseFacts;
      readonly base: BaseCopy;
      readonly lsn: number;
    }
  /** With its first WAL, so that no timeline is without a record. */
  | {
      readonly kind: 'timeline';
      readonly id: number;
      readonly lsn: number;
      readonly capacities: DatabaseFacts['capacities'];
    }
  | { readonly kind: 'wal'; readonly lsn: number }
  /** From cluster version 4 on. */
  | { readonly kind: 'slots'; readonly slots: SlotRecord }
  | { readonly kind: 'drain'; readonly successor: MemberId | undefined }
  /** From cluster version 10 on. The primary has stopped for an upgrade, and its files end at this position. */
  | { readonly kind: 'freeze'; readonly lsn: number }
  /** From cluster version 10 on. Replaces the database. With all WAL that the seeded copy needs, from `lsn`. */
  | {
      readonly kind: 'upgrade';
      readonly database: DatabaseFacts;
      readonly base: BaseCopy;
      readonly lsn: number;
    };

export interface WalEntry {
  readonly reign: number;
  readonly command: WalCommand;
  readonly bytes: Uint8Array;
}

export const EMPTY_STATE: WalLogState = { reign: 0, phase: 'claimed', seedBytes: 0, endLsn: 0 };

/** Undefined until the log has enough WAL to make the first base copy consistent. */
export function foundedDatabase({ database, endLsn }: WalLogState): DatabaseFacts | undefined {
  return database !== undefined && endLsn >= database.foundedLsn ? database : undefined;
}

/** The least that the slots need of one kind. Infinite if they need nothing. */
export function neededBySlots({ slots }: Pick<WalLogState, 'slots'>, kind: 'lsn' | 'transactionId'): number {
  return Math.min(...(slots?.list ?? []).flatMap(({ needs }) => needs?.[kind] ?? []));
}

/** For work that begins only when there is a database. */
export function databaseOf({ database }: Pick<WalLogState, 'database'>): DatabaseFacts {
  return present(database, 'the log has a database');
}

export function lastTimeline({ timelines }: Pick<DatabaseFacts, 'timelines'>): WalTimeline {
  return present(timelines.at(-1), 'a database has a timeline');
}

/** Undefined: the entry is late, early or a repetition, and has no effect. */
export function stateAfter(state: WalLogState, entry: WalEntry): WalLogState | undefined {
  const after = applied(state, entry);
  if (after !== undefined) assertStep(state, after);
  return after;
}

function applied(state: WalLogState, { reign, command, bytes }: WalEntry): WalLogState | undefined {
  if (reign !== state.reign + (command.kind === 'takeover' ? 1 : 0)) return undefined;
  const { database, phase, endLsn, seedBytes, slots } = state;
  const isWriting = phase === 'founding' || phase === 'serving' || phase === 'draining';
  switch (command.kind) {
    case 'takeover':
      return {
        ...EMPTY_STATE,
        reign,
        primary: command.member,
        database: foundedDatabase(state),
        endLsn,
        ...(slots && { slots }),
      };
    case 'seed':
      if ((database !== undefined && phase !== 'upgrading') || command.offset !== seedBytes) return undefined;
      return { ...state, seedBytes: seedBytes + bytes.length };
    case 'found':
      if (database !== undefined || command.base.bytes !== seedBytes) return undefined;
      return { ...state, phase: 'founding', database: command.database, endLsn: command.lsn };
    case 'timeline': {
      const { id, lsn, capacities } = command;
      if (database === undefined || phase !== 'claimed') return undefined;
      const last = lastTimeline(database);
      // After a record that ends its segment, PostgreSQL goes on in the next one without reading the padding.
      const leavesGap = lsn > endLsn && lsn !== Math.ceil(endLsn / SEGMENT_BYTES) * SEGMENT_BYTES;
      if (id <= last.id || lsn <= last.startLsn || leavesGap) return undefined;
      const timelines = [...database.timelines, { id, startLsn: lsn }];
      return {
        ...state,
        phase: 'serving',
        database: { ...database, capacities, timelines },
        endLsn: lsn + bytes.length,
      };
    }
    case 'wal':
      if (!isWriting || command.lsn !== endLsn) return undefined;
      return { ...state, endLsn: endLsn + bytes.length };
    case 'slots':
      if (!isWriting || command.slots.number !== (slots?.number ?? 0) + 1) return undefined;
      return { ...state, slots: command.slots };
    case 'drain':
      return phase === 'serving' ? { ...state, phase: 'draining', successor: command.successor } : undefined;
    case 'freeze':
      if (phase !== 'draining' || command.lsn !== endLsn || slots?.list.length) return undefined;
      return { ...state, phase: 'upgrading' };
    case 'upgrade':
      return upgraded(state, command, command.lsn + bytes.length);
    default:
      return unreachable(command);
  }
}

/** PG15. The new WAL lies above the old, so an archive takes every base copy of the old database for outdated. */
function upgraded(
  state: WalLogState,
  { database, base, lsn }: Extract<WalCommand, { kind: 'upgrade' }>,
  endLsn: number,
): WalLogState | undefined {
  const isComplete = base.bytes === state.seedBytes && endLsn >= database.foundedLsn;
  if (state.phase !== 'upgrading' || !isComplete || lsn <= state.endLsn) return undefined;
  return { ...state, phase: 'upgraded', database, endLsn };
}

/** The file of an archive that has the `seedBytes` of an undecided upgrade. A reign makes one attempt at most. */
export function stagedBaseName({ reign }: Pick<WalLogState, 'reign'>): string {
  return `upgrade-${reign}.base`;
}

const ENTRY_VERSION = 1;
/** Nearly all entries are WAL, and have only a position. The others have their command as JSON. */
const FORM = { wal: 0, json: 1 } as const;

export function encodeEntry({ reign, command, bytes }: WalEntry): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(ENTRY_VERSION);
  writer.varint(reign);
  writer.u8(command.kind === 'wal' ? FORM.wal : FORM.json);
  if (command.kind === 'wal') writer.varint(command.lsn);
  else writer.latin1(toUtf8(JSON.stringify(command)));
  writePadded(writer, bytes);
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeEntry(payload: Uint8Array): WalEntry {
  const reader = new ByteReader(payload);
  const version = reader.u8();
  if (version !== ENTRY_VERSION)
    throw new MalformedBytes(`an entry of version ${version} needs a newer Synod`);
  const reign = reader.varint();
  const command: WalCommand =
    reader.u8() === FORM.wal ? { kind: 'wal', lsn: reader.varint() } : readJson(reader);
  return { reign, command, bytes: readPadded(reader) };
}

export function readJson<Value>(reader: ByteReader): Value {
  return JSON.parse(fromUtf8(reader.latin1())) as Value;
}

/** Counts the zeros at the end instead of writing them. Each base copy makes PostgreSQL pad whole segments. */
export function writePadded(writer: ByteWriter, bytes: Uint8Array): void {
  let length = bytes.length;
  while (length > 0 && bytes[length - 1] === 0) length--;
  writer.bytes(bytes.subarray(0, length));
  writer.varint(bytes.length - length);
}

export function readPadded(reader: ByteReader): Uint8Array {
  const bytes = reader.bytes();
  const zeros = reader.varint();
  if (zeros === 0) return bytes;
  const padded = new Uint8Array(bytes.length + zeros);
  padded.set(bytes);
  return padded;
}
