/**
 * The values that clients see, in a form that is independent of any protocol. Wire types stay in the protocols'
 * folders.
 */

declare const brand: unique symbol;
type Branded<Base, Name extends string> = Base & { readonly [brand]: Name };

/** The number of a change to the keyspace. An empty keyspace has revision 1, so the first change makes revision 2. */
export type Revision = Branded<number, 'Revision'>;

/**
 * A key as a latin1 string, one character for each byte. Such strings compare in byte order, and are far faster to hash and
 * compare than byte arrays. Never empty in a record.
 */
export type Key = Branded<string, 'Key'>;

/** A lease's id: a 64-bit number as 16 lower-case hex digits. NO_LEASE stands for 0. */
export type LeaseId = Branded<string, 'LeaseId'>;

export const revision = (value: number): Revision => value as Revision;
export const key = (value: string): Key => value as Key;
export const leaseId = (value: string): LeaseId => value as LeaseId;
export const NO_LEASE: LeaseId = leaseId('');

/** A lock session's id: 128 bits as 32 lower-case hex digits. NO_SESSION stands for none. */
export type SessionId = Branded<string, 'SessionId'>;

export const sessionId = (value: string): SessionId => value as SessionId;
export const NO_SESSION: SessionId = sessionId('');

/** Compares latin1 strings in byte order. */
export function byBytes(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/**
 * A span of keys. `from` is included. `to` is the first key after the span, or ALL_AFTER for no end. If it is
 * undefined, the span is the single key `from`.
 */
export interface KeySpan {
  readonly from: Key;
  readonly to: Key | undefined;
}

/** As `KeySpan.to`: no end. etcd writes it as the range_end "\0". */
export const ALL_AFTER: Key = key('\0');

export function isWithin({ from, to }: KeySpan, key: Key): boolean {
  if (to === undefined) return key === from;
  return key >= from && (to === ALL_AFTER || key < to);
}

/** One key at one revision. */
export interface KeyRecord {
  readonly key: Key;
  readonly value: Uint8Array;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** 1 after the key's creation, and one more with each change since. */
  readonly version: number;
  readonly lease: LeaseId;
  /** Absent from most keys: only protocols with lock sessions write it. */
  readonly lock?: KeyLock;
}

/** What a protocol with lock sessions keeps with a key. */
export interface KeyLock {
  /** The session that holds the lock. */
  readonly session: SessionId;
  /** How often the lock was taken. */
  readonly takenCount: number;
  /** 64 bits that the client chose, as 16 lower-case hex digits. */
  readonly flags: string;
  /** The source of the import that wrote the key. Every other write leaves it out. */
  readonly importedFrom?: number;
}

export const NO_FLAGS = '0000000000000000';

/** A change of one key, as watchers see it. The `record` of a deletion has only `key` and `modRevision` set. */
export interface KeyEvent {
  readonly kind: 'put' | 'delete';
  readonly record: KeyRecord;
}

/** A refusal as a value. The command or read changed nothing. */
export interface FailureOf<Reason extends { readonly code: string } = { readonly code: string }> {
  readonly kind: 'failure';
  /** What was wrong, with the facts that the client may need. */
  readonly reason: Reason;
  /** The keyspace's revision at the time of the refusal. */
  readonly revision: Revision;
}

/** A member as the replicated list of members describes it. */
export interface MemberFacts {
  /** As 16 hex digits. */
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  /** Autopilot has decided its role. While such a member is a learner, it is a spare. Monotonic. */
  readonly isEnlisted?: true;
}

/** A spare is a learner that serves clients, and waits for the place of a voter. */
export function isSpare({ isLearner, isEnlisted }: MemberFacts): boolean {
  return isLearner && isEnlisted === true;
}

/** A learner as in etcd, which refuses most requests. */
export function isPlainLearner(member: MemberFacts): boolean {
  return member.isLearner && !isSpare(member);
}

/** A witness publishes no address for clients. One that was added and has not started has no name either. */
export function servesClients({ name, clientUrls }: MemberFacts): boolean {
  return name === '' || clientUrls.length > 0;
}
