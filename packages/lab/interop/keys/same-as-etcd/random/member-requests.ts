/**
 * Random requests of Cluster and Maintenance from a seed. A table says for each call how to make a request and which fields of the
 * answer to compare. Requests refer to members by name (`self`, `learner`, `former`, `unknown`), because ids differ between clusters.
 */
import type { TableMessage, TableValue } from '@synod/client/test/wire/table-codec.ts';
import { SeededRandom } from '../../../../harness/seeded-random.ts';

/** Only one kind is raised at a time: if two are active, etcd acts on the one raised last. */
export type AlarmKind = 'NOSPACE' | 'CORRUPT';

export type MemberName = 'self' | 'learner' | 'former' | 'unknown';

/** Placeholder in a request for the member's id, which differs between the clusters. */
export class IdOf {
  readonly name: MemberName;

  constructor(name: MemberName) {
    this.name = name;
  }
}

export type RandomMessage = Readonly<Record<string, TableValue | IdOf>>;

export interface ComparedRequest {
  /** `Service/Method` of etcdserverpb. */
  readonly call: string;
  readonly message: RandomMessage;
  /** Fields of the answer to compare. */
  readonly compared: readonly string[];
}

interface Row {
  readonly call: string;
  /** Relative frequency. */
  readonly weight: number;
  readonly make: (random: Random, kind: AlarmKind) => RandomMessage;
  /** Fields of the answer to compare, in addition to status, error text and the header's revision. */
  readonly compared: readonly string[];
}

class Random extends SeededRandom {
  private counted = 0;

  /** Returns a new number each time. */
  count(): number {
    return ++this.counted;
  }
}

/** The peer URL that both running members are given. */
export const OWN_URL = 'http://127.0.0.1:9';
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const KEYS = ['a', 'b', 'c'].map(bytes);
const GET = 0n;
const RAISE = 1n;
const CLEAR = 2n;
const ANY = 0n;
const NOSPACE = 1n;
const CORRUPT = 2n;

const anyMember = (random: Random): IdOf => new IdOf(random.pick(['self', 'learner', 'former', 'unknown']));
/**
 * Peer URLs of a new member, mostly unused ones. etcd derives a member's id from its URLs and the current second, so a URL that is
 * used twice within a second gets a different error. No process listens there: the added learner never starts.
 */
const urls = (random: Random): string[] => {
  if (random.chance(0.1)) return [];
  if (random.chance(0.1)) return ['ftp://a:1'];
  return [random.chance(0.2) ? OWN_URL : `http://127.0.0.1:${10_000 + random.count()}`];
};

function alarm(random: Random, kind: AlarmKind): RandomMessage {
  // In Synod, a member with its own CORRUPT alarm stops serving. In etcd it continues.
  if (kind === 'CORRUPT') return { memberID: new IdOf('unknown'), alarm: CORRUPT };
  return { memberID: new IdOf(random.pick(['self', 'unknown'])), alarm: NOSPACE };
}

/** Requests that clear all alarms that the random requests can raise. */
export const CLEARING: readonly RandomMessage[] = [
  { action: CLEAR, memberID: new IdOf('self'), alarm: NOSPACE },
  { action: CLEAR, memberID: new IdOf('unknown'), alarm: NOSPACE },
  { action: CLEAR, memberID: new IdOf('unknown'), alarm: CORRUPT },
];

export const ROWS: readonly Row[] = [
  {
    call: 'Cluster/MemberAdd',
    weight: 3,
    // Adds only learners: with a voter that never starts, etcd would lose its quorum.
    make: (random) => ({ peerURLs: urls(random), isLearner: true }),
    compared: ['member', 'members'],
  },
  {
    call: 'Cluster/MemberRemove',
    weight: 2,
    make: (random) => ({ ID: anyMember(random) }),
    compared: ['members'],
  },
  {
    call: 'Cluster/MemberUpdate',
    weight: 2,
    // Existing members get only valid URLs, because etcd accepts any text for them.
    make: (random) => {
      if (random.chance(0.4)) return { ID: new IdOf('self'), peerURLs: [OWN_URL] };
      if (random.chance(0.4))
        return { ID: new IdOf('learner'), peerURLs: [`http://127.0.0.1:${9_000 + random.count()}`] };
      return { ID: new IdOf(random.pick(['former', 'unknown'])), peerURLs: urls(random) };
    },
    compared: ['members'],
  },
  {
    call: 'Cluster/MemberPromote',
    weight: 2,
    make: (random) => ({ ID: anyMember(random) }),
    compared: ['members'],
  },
  { call: 'Cluster/MemberList', weight: 2, make: () => ({}), compared: ['members'] },
  {
    call: 'Maintenance/Alarm',
    weight: 4,
    make: (random, kind) =>
      random.chance(0.3)
        ? { action: GET, alarm: random.pick([ANY, NOSPACE, CORRUPT]) }
        : {
            action: random.pick([RAISE, CLEAR, CLEAR]),
            ...alarm(random, kind),
            ...(random.chance(0.1) ? { alarm: ANY } : {}),
          },
    compared: ['alarms'],
  },
  {
    call: 'Maintenance/Status',
    weight: 1,
    make: () => ({}),
    // The other fields differ: sizes of the store, positions in the log and the patch version.
    compared: ['leader', 'isLearner', 'errors', 'storageVersion', 'dbSizeQuota', 'downgradeInfo'],
  },
  { call: 'Maintenance/Defragment', weight: 1, make: () => ({}), compared: [] },
  { call: 'Maintenance/Hash', weight: 1, make: () => ({}), compared: [] },
  {
    call: 'Maintenance/HashKV',
    weight: 1,
    make: (random) => ({ revision: random.pick([0n, 0n, 3n, 5n, 10n, 12n, 20n, 30n, 1_000_000n]) }),
    compared: ['compact_revision', 'hash_revision'],
  },
  {
    call: 'KV/Compact',
    weight: 1,
    make: (random) => ({ revision: random.pick([1n, 5n, 10n, 20n, 1_000_000n]) }),
    compared: [],
  },
  {
    call: 'Maintenance/MoveLeader',
    weight: 1,
    make: (random) => ({ targetID: new IdOf(random.pick(['former', 'unknown', 'self'])) }),
    compared: [],
  },
  {
    call: 'Maintenance/Downgrade',
    weight: 2,
    // Does not enable a downgrade, because afterwards the clusters would differ.
    make: (random) => ({
      action: random.pick([0n, 0n, 2n, 7n]),
      version: random.pick(['3.6', '3.6.0', '3.6.9-rc.1', '3.7', '3.5', '4.0', 'v3.6', '3', '3.6.x', '']),
    }),
    compared: ['version'],
  },
  // Calls that alarms block or allow.
  {
    call: 'KV/Put',
    weight: 3,
    make: (random) => ({ key: random.pick(KEYS), value: bytes('v') }),
    compared: [],
  },
  {
    call: 'KV/DeleteRange',
    weight: 2,
    make: (random) => ({ key: random.pick(KEYS) }),
    compared: ['deleted'],
  },
  { call: 'KV/Range', weight: 2, make: (random) => ({ key: random.pick(KEYS) }), compared: ['kvs', 'count'] },
  {
    call: 'KV/Txn',
    weight: 3,
    make: (random, kind) => {
      const key = random.pick(KEYS);
      const operation = random.pick<TableMessage>([
        { request_range: { key } },
        { request_put: { key, value: bytes('t') } },
        { request_delete_range: { key } },
      ]);
      // etcd treats every nested transaction as a write, so CORRUPT blocks even one that only reads.
      const isPlain = random.chance(0.5) || (kind === 'CORRUPT' && 'request_range' in operation);
      return { success: [isPlain ? operation : { request_txn: { success: [operation] } }] };
    },
    compared: ['succeeded', 'responses'],
  },
  {
    call: 'Lease/LeaseGrant',
    weight: 1,
    make: (random) => ({ TTL: 6_000n, ID: BigInt(random.count()) }),
    compared: ['ID', 'TTL', 'error'],
  },
];

export class RandomMemberRequests {
  private readonly random: Random;
  private readonly kind: AlarmKind;
  private readonly drawn: readonly Row[];

  /** @param left calls to leave out */
  constructor(seed: number, kind: AlarmKind, left: readonly string[]) {
    this.random = new Random(seed);
    this.kind = kind;
    this.drawn = ROWS.filter(({ call }) => !left.includes(call)).flatMap((row) =>
      Array.from({ length: row.weight }, () => row),
    );
  }

  next(): ComparedRequest {
    const { call, make, compared } = this.random.pick(this.drawn);
    return { call, compared, message: make(this.random, this.kind) };
  }
}

/** Replaces the placeholders by the ids of one cluster. */
export function withIds(message: RandomMessage, idOf: (name: MemberName) => bigint): TableMessage {
  return Object.fromEntries(
    Object.entries(message).map(([field, value]) => [
      field,
      value instanceof IdOf ? idOf(value.name) : value,
    ]),
  );
}
