/** A key in the form of Consul's answers. */
import { type KeyRecord, NO_FLAGS, NO_SESSION } from '@synod/coordination';
import { uuidOf } from '../calls/uuid.ts';

export interface KvPair {
  readonly LockIndex: number;
  readonly Key: string;
  readonly Flags: number | bigint;
  /** In base64; null: no bytes. */
  readonly Value: string | null;
  /** Absent from a key that nobody has locked. */
  readonly Session?: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export function kvPair(name: string, record: KeyRecord, hasValue = true): KvPair {
  const { value, createRevision, modRevision, lock } = record;
  const session = lock?.session ?? NO_SESSION;
  return {
    LockIndex: lock?.takenCount ?? 0,
    Key: name,
    Flags: lock === undefined || lock.flags === NO_FLAGS ? 0 : BigInt(`0x${lock.flags}`),
    Value: hasValue && value.length > 0 ? Buffer.from(value).toString('base64') : null,
    ...(session === NO_SESSION ? {} : { Session: uuidOf(session) }),
    CreateIndex: createRevision,
    ModifyIndex: modRevision,
  };
}
