/**
 * Random requests of KV and Lease from a seed. There are only a few keys, so that requests often affect each other. Requests use every
 * option, even where it makes no sense, and revisions around the existing ones. The same seed and revisions give the same requests.
 */
import { SeededRandom } from '../../../../harness/seeded-random.ts';
import type { ComparedPath } from '../../grpc/message-shapes.ts';
import { encodeFields, type FieldValue } from '../../grpc/protobuf-fields.ts';

export interface RandomRequest {
  readonly path: ComparedPath;
  readonly message: Buffer;
  /** Readable form of the request, for the report of a difference. */
  readonly description: string;
  /** The member may answer from its own state, which may lag behind. */
  readonly mayLag: boolean;
  /** The request contains a range with keys_only. For these etcd 3.7 also omits the leases, and Synod does not. */
  readonly leavesOutLeases: boolean;
}

type PlainFields = [number: number, value: FieldValue | Request][];
interface Request {
  readonly name: string;
  readonly fields: PlainFields;
}

/** What surrounds a put: nothing, or a transaction without or with deletions. */
type Place = 'alone' | 'beside puts' | 'beside deletions';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'aa', 'ab', 'b\u0001', '\u0001'];
const LEASES = [11, 12, 13];
const SORT_ORDERS = 3;
const SORT_TARGETS = 5;
const COMPARE_RESULTS = 4;
const COMPARE_TARGETS = 5;
const LEASE_TTL_SECONDS = 6_000;
const NESTING_MAX = 2;
const OPERATIONS_MAX = 4;

export class RandomRequests {
  private readonly random: SeededRandom;
  /** The latest revision and the compacted one, as far as known. The caller updates both. */
  revision = 1;
  compacted = 0;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
  }

  next(): RandomRequest {
    const [path, request] = this.random.pick<() => [ComparedPath, Request]>([
      () => ['/etcdserverpb.KV/Put', this.put('alone')],
      () => ['/etcdserverpb.KV/Put', this.put('alone')],
      () => ['/etcdserverpb.KV/Range', this.range()],
      () => ['/etcdserverpb.KV/Range', this.range()],
      () => ['/etcdserverpb.KV/DeleteRange', this.deleteRange()],
      () => ['/etcdserverpb.KV/Txn', this.transaction()],
      () => ['/etcdserverpb.KV/Txn', this.transaction()],
      () => (this.random.chance(0.2) ? ['/etcdserverpb.KV/Compact', this.compact()] : this.lease()),
    ])();
    return {
      path,
      message: encode(request),
      description: describe(request),
      mayLag: path.endsWith('LeaseLeases') || path.endsWith('LeaseTimeToLive') || mayLag(request),
      leavesOutLeases: wantsKeysOnly(request),
    };
  }

  /** Does not use ignore_value and ignore_lease in a transaction with deletions: etcd panics if the key has been deleted. */
  private put(place: Place): Request {
    const fields: PlainFields = [[1, this.key()]];
    if (this.random.chance(0.9)) fields.push([2, this.random.pick(['', 'v', 'w', 'x', `${this.revision}`])]);
    if (this.random.chance(0.3)) fields.push([3, this.random.pick(LEASES)]);
    if (this.random.chance(0.3)) fields.push([4, 1]);
    if (place !== 'beside deletions' && this.random.chance(0.1)) fields.push([5, 1]);
    if (place !== 'beside deletions' && this.random.chance(0.1)) fields.push([6, 1]);
    return { name: 'put', fields };
  }

  private range(): Request {
    const fields: PlainFields = this.span();
    const limit = this.random.chance(0.3) ? this.random.below(4) : 0;
    const target = this.random.chance(0.4) ? this.random.below(SORT_TARGETS) : 0;
    // Always sets an order with a limit and a sort target. Without an order, etcd applies the limit before sorting, Synod after.
    const orderMin = limit > 0 && target > 0 ? 1 : 0;
    fields.push([3, limit]);
    if (this.random.chance(0.3)) fields.push([4, this.anyRevision()]);
    if (orderMin > 0 || this.random.chance(0.4))
      fields.push([5, orderMin + this.random.below(SORT_ORDERS - orderMin)]);
    fields.push([6, target]);
    if (this.random.chance(0.3)) fields.push([7, 1]);
    if (this.random.chance(0.15)) fields.push([8, 1]);
    if (this.random.chance(0.15)) fields.push([9, 1]);
    for (const bound of [10, 11, 12, 13])
      if (this.random.chance(0.1)) fields.push([bound, this.anyRevision()]);
    return { name: 'range', fields };
  }

  private deleteRange(): Request {
    const fields: PlainFields = this.span();
    if (this.random.chance(0.4)) fields.push([3, 1]);
    return { name: 'deleteRange', fields };
  }

  private transaction(): Request {
    return this.txn(0, this.random.chance(0.3) ? 'beside puts' : 'beside deletions');
  }

  private txn(depth: number, place: Place): Request {
    const fields: PlainFields = [];
    for (let at = this.random.below(3); at > 0; at--) fields.push([1, this.compare()]);
    for (const branch of [2, 3])
      for (let at = this.random.below(OPERATIONS_MAX); at > 0; at--)
        fields.push([branch, this.operation(depth, place)]);
    return { name: 'txn', fields };
  }

  private operation(depth: number, place: Place): Request {
    const choices: (() => [number, Request])[] = [() => [1, this.range()], () => [2, this.put(place)]];
    if (place === 'beside deletions') choices.push(() => [3, this.deleteRange()]);
    if (depth < NESTING_MAX) choices.push(() => [4, this.txn(depth + 1, place)]);
    return { name: 'op', fields: [this.random.pick(choices)()] };
  }

  private compare(): Request {
    const target = this.random.below(COMPARE_TARGETS);
    const fields: PlainFields = [
      [1, this.random.below(COMPARE_RESULTS)],
      [2, target],
      [3, this.key()],
    ];
    if (target === 0) fields.push([4, this.random.below(4)]);
    if (target === 1) fields.push([5, this.anyRevision()]);
    if (target === 2) fields.push([6, this.anyRevision()]);
    if (target === 3) fields.push([7, this.random.pick(['v', 'w', 'x'])]);
    if (target === 4) fields.push([8, this.random.pick([0, ...LEASES])]);
    if (this.random.chance(0.2)) fields.push([64, this.random.pick([...KEYS, '\0'])]);
    return { name: 'compare', fields };
  }

  private compact(): Request {
    const fields: PlainFields = [[1, this.anyRevision()]];
    if (this.random.chance(0.3)) fields.push([2, 1]);
    return { name: 'compact', fields };
  }

  private lease(): [ComparedPath, Request] {
    const id = this.random.pick([...LEASES, 99]);
    return this.random.pick<() => [ComparedPath, Request]>([
      () => [
        '/etcdserverpb.Lease/LeaseGrant',
        {
          name: 'leaseGrant',
          fields: [
            [1, LEASE_TTL_SECONDS],
            [2, this.random.pick(LEASES)],
          ],
        },
      ],
      () => ['/etcdserverpb.Lease/LeaseRevoke', { name: 'leaseRevoke', fields: [[1, id]] }],
      () => [
        '/etcdserverpb.Lease/LeaseTimeToLive',
        {
          name: 'leaseTimeToLive',
          fields: [
            [1, id],
            [2, 1],
          ],
        },
      ],
      () => ['/etcdserverpb.Lease/LeaseLeases', { name: 'leaseLeases', fields: [] }],
    ])();
  }

  /** Rarely returns the empty key, which is refused. */
  private key(): string {
    return this.random.chance(0.02) ? '' : this.random.pick(KEYS);
  }

  private span(): PlainFields {
    const fields: PlainFields = [[1, this.key()]];
    if (this.random.chance(0.6)) fields.push([2, this.random.pick([...KEYS, '\0', 'z'])]);
    return fields;
  }

  /** A revision between the compacted and the latest one or next to them, rarely a future one. */
  private anyRevision(): number {
    const low = Math.max(0, this.compacted - 1);
    const high = this.revision + (this.random.chance(0.1) ? 3 : 0);
    return low + this.random.below(Math.max(1, high - low + 1));
  }
}

function encode({ fields }: Request): Buffer {
  return encodeFields(
    fields
      .map(([field, value]) => [field, isRequest(value) ? encode(value) : value] as const)
      // Like clients, omits zeros and empty texts.
      .filter(([, value]) => value instanceof Uint8Array || (value !== 0 && value !== '')),
  );
}

function describe({ name, fields }: Request): string {
  const parts = fields.map(
    ([field, value]) => `${field}=${isRequest(value) ? describe(value) : JSON.stringify(value)}`,
  );
  return `${name}(${parts.join(', ')})`;
}

/** True for a serializable range, and for a transaction that is empty or contains only such ranges, as in etcd. */
function mayLag({ name, fields }: Request): boolean {
  if (name === 'range') return fields.some(([field]) => field === 7);
  if (name === 'op')
    return fields.every(([field, value]) => field === 1 && isRequest(value) && mayLag(value));
  if (name !== 'txn') return false;
  return fields.every(([field, value]) => field === 1 || (isRequest(value) && mayLag(value)));
}

function wantsKeysOnly({ name, fields }: Request): boolean {
  if (name === 'range') return fields.some(([field]) => field === 8);
  return fields.some(([, value]) => isRequest(value) && wantsKeysOnly(value));
}

function isRequest(value: FieldValue | Request): value is Request {
  return typeof value === 'object' && !(value instanceof Uint8Array);
}
