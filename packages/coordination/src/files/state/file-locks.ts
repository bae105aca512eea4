/** Write locks on keys and folders, by the rules of RFC 4918, sections 6 and 7. A lock is a lease: it ends unless refreshed. */
import type { ChangeManner, LockPlace } from '../model/file-changes.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import type { FileLock } from '../model/file-values.ts';
import { LOCK_OWNER_LENGTH_MAX, LOCKS_OF_KEY_MAX } from '../model/limits.ts';
import type { RowSteps } from './file-parts.ts';
import type { BucketEdit, FileTables } from './file-tables.ts';
import { isFolderName, parentOf } from './name-tree.ts';
import { type ByteText, checkedKey, NUMBER_BYTES, numberIn, numberKey, toByteText } from './row-keys.ts';

type BucketNow = Pick<BucketEdit, 'bucket' | 'nowMs'>;

/** What a change touches: the content of a key, also its name in the parent, or also everything below it. */
export type LockedReach = 'content' | 'name' | 'tree';

export class FileLocks {
  private readonly tables: FileTables;

  constructor(tables: FileTables) {
    this.tables = tables;
  }

  covering(now: BucketNow, key: ByteText): FileLock[] {
    // A key may have 500 folders above it. A locked folder among them is a prefix of the last locked name up to the key.
    const [nearest] = this.tables.locks.some(numberKey(now.bucket.id), {
      to: `${key}\0`,
      reverse: true,
      limit: 1,
    });
    if (nearest === undefined) return [];
    const locks = this.on(now, key);
    for (let folder = key; folder !== ''; ) {
      folder = parentOf(folder);
      if (nearest[0].startsWith(folder)) locks.push(...this.on(now, folder).filter(({ isDeep }) => isDeep));
    }
    return locks;
  }

  below({ bucket, nowMs }: BucketNow, key: ByteText): FileLock[] {
    if (!isFolderName(key)) return [];
    const rows = [...this.tables.locks.scan(numberKey(bucket.id) + key, '\0')];
    return rows.flatMap(([, locks]) => locks).filter(({ expiresMs }) => expiresMs > nowMs);
  }

  /** A lock that forbids a change. Of the shared locks on a key, one token is enough. */
  obstacle(
    now: BucketNow,
    key: ByteText,
    reach: LockedReach,
    { lockTokens = [], user = '' }: ChangeManner,
  ): FileLock | undefined {
    const touched = [key];
    if (reach !== 'content') touched.push(parentOf(key));
    if (reach === 'tree') for (const lock of this.below(now, key)) touched.push(toByteText(lock.key));
    for (const one of touched) {
      const locks = this.covering(now, one);
      if (locks.length > 0 && !locks.some((lock) => lock.user === user && lockTokens.includes(lock.token)))
        return locks[0];
    }
    return undefined;
  }

  check(now: BucketNow, key: ByteText, reach: LockedReach, manner: ChangeManner): void {
    const lock = this.obstacle(now, key, reach, manner);
    if (lock !== undefined) throw new FileRefusal('locked', lock.key);
  }

  grant(now: BucketNow, lock: FileLock): void {
    const key = toByteText(lock.key);
    const others = [...this.covering(now, key), ...(lock.isDeep ? this.below(now, key) : [])];
    const rival = others.find((other) => other.isExclusive || lock.isExclusive);
    if (rival !== undefined) throw new FileRefusal('locked', rival.key);
    const sharers = this.on(now, key);
    if (sharers.length >= LOCKS_OF_KEY_MAX) throw new FileRefusal('locked', lock.key);
    if (lock.owner.length > LOCK_OWNER_LENGTH_MAX) throw new FileRefusal('tooLarge', "the lock's owner");
    this.store(numberKey(now.bucket.id) + key, [...sharers, lock]);
  }

  /** A duration of 0 ends the lock. */
  renew(now: BucketNow, place: LockPlace, durationMs: number): FileLock {
    const held = this.covering(now, checkedKey(place.key)).find(({ token }) => token === place.token);
    if (held === undefined) throw new FileRefusal('noSuchLock');
    if (held.user !== place.user) throw new FileRefusal('locked', held.key);
    const key = toByteText(held.key);
    const lock = { ...held, expiresMs: lockEnd(now.nowMs, durationMs) };
    const others = this.on(now, key).filter(({ token }) => token !== place.token);
    this.store(numberKey(now.bucket.id) + key, durationMs > 0 ? [...others, lock] : others);
    return lock;
  }

  /** Ends the locks on a name that is gone. */
  endOn({ bucket }: BucketNow, key: ByteText): void {
    this.store(numberKey(bucket.id) + key, []);
  }

  endBelow(now: BucketNow, folder: ByteText): void {
    for (const lock of this.below(now, folder)) this.endOn(now, toByteText(lock.key));
  }

  /** Removes the rows of expired locks. Yields before each change. */
  *expire(nowMs: number): RowSteps {
    for (const [key] of this.tables.lockDeadlines.scan()) {
      if (numberIn(key, 0) > nowMs) return;
      yield;
      this.store(key.slice(NUMBER_BYTES), []);
    }
  }

  private on({ bucket, nowMs }: BucketNow, key: ByteText): FileLock[] {
    return (
      this.tables.locks.get(numberKey(bucket.id) + key)?.filter(({ expiresMs }) => expiresMs > nowMs) ?? []
    );
  }

  private store(rowKey: string, after: readonly FileLock[]): void {
    const { locks, lockDeadlines } = this.tables;
    const deadlineKey = (row: readonly FileLock[]) =>
      numberKey(Math.max(...row.map(({ expiresMs }) => expiresMs))) + rowKey;
    const before = locks.get(rowKey);
    if (before !== undefined) {
      lockDeadlines.remove(deadlineKey(before));
      locks.remove(rowKey);
    }
    if (after.length === 0) return;
    lockDeadlines.put(deadlineKey(after), true);
    locks.put(rowKey, after);
  }
}

export function lockEnd(nowMs: number, durationMs: number): number {
  return Math.min(nowMs + durationMs, Number.MAX_SAFE_INTEGER);
}
