/**
 * Random requests about users and roles, and requests of KV and Lease by users with different permissions, from a seed. There are
 * only a few names, so that requests often affect each other.
 */
import { SeededRandom } from '../../../../harness/seeded-random.ts';
import type { ComparedPath } from '../../grpc/message-shapes.ts';
import { encodeFields, type FieldValue } from '../../grpc/protobuf-fields.ts';

type PlainFields = readonly (readonly [number: number, value: FieldValue])[];

export interface RandomAuthRequest {
  readonly path: ComparedPath;
  readonly message: Buffer;
  readonly description: string;
  /** The member may answer from its own state, which may lag behind. */
  readonly mayLag: boolean;
  /** The user whose token is sent. Undefined: no token. */
  readonly user: string | undefined;
}

const USERS = ['root', 'u1', 'u2', 'u3'];
const ROLES = ['r1', 'r2', 'r3', 'root'];
/** Mostly the correct password, so that most sign-ins succeed. */
const PASSWORDS = ['p1', 'p1', 'p1', 'p1', 'p1', 'p2'];
const KEYS = ['a', 'b', 'c', 'd', 'aa', 'ab'];
/**
 * Some of them are invalid. The valid ones all have different first keys: with two of the same first key, etcd may keep an older
 * permission in addition to a newer one for the same span, which is a documented difference.
 */
const SPANS: readonly (readonly [from: string, to: string])[] = [
  ['a', 'c'],
  ['c', 'b'],
  ['d', 'd'],
  ['', ''],
  ['', 'b'],
  ['aa', ''],
  ['ab', 'ac'],
  ['b', ''],
  ['c', '\0'],
  ['d', 'e'],
  ['\0', 'b'],
];
/** The number of this field in a range request. */
const SERIALIZABLE = 7;
const LEASES = [11, 12];
const LEASE_TTL_SECONDS = 6_000;

export class RandomAuthRequests {
  private readonly random: SeededRandom;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
  }

  next(): RandomAuthRequest {
    const kind = this.random.below(100);
    if (kind < 10)
      return this.request(
        'Auth/Authenticate',
        [
          [1, this.random.pick(USERS)],
          [2, this.random.pick(PASSWORDS)],
        ],
        undefined,
      );
    return kind < 50 ? this.auth() : this.keyspace();
  }

  private auth(): RandomAuthRequest {
    const user = this.random.chance(0.75) ? 'root' : this.caller();
    const name = this.random.pick(USERS);
    const role = this.random.pick(ROLES);
    const [from, to] = this.random.pick(SPANS);
    const choices: readonly (() => [string, PlainFields])[] = [
      () => (this.random.chance(0.15) ? ['Auth/AuthDisable', []] : ['Auth/AuthEnable', []]),
      () => ['Auth/AuthEnable', []],
      () => [
        'Auth/UserAdd',
        [
          [1, this.random.chance(0.05) ? '' : name],
          [2, 'p1'],
        ],
      ],
      () => [
        'Auth/UserAdd',
        [
          [1, name],
          [2, this.random.pick(PASSWORDS)],
        ],
      ],
      () => ['Auth/AuthStatus', []],
      () => ['Auth/UserGet', [[1, name]]],
      () => ['Auth/UserList', []],
      // Never deletes root, because without root all further requests would fail.
      () => [
        'Auth/UserDelete',
        [[1, this.random.pick(['u3', 'u3', 'u3', 'u1', 'u2', 'nobody', 'nobody', 'nobody'])]],
      ],
      () => [
        'Auth/UserChangePassword',
        name === 'root'
          ? [
              [1, 'root'],
              [2, 'p1'],
            ]
          : [
              [1, name],
              [2, this.random.pick(PASSWORDS)],
            ],
      ],
      () => [
        'Auth/UserGrantRole',
        [
          [1, name],
          [2, role === 'root' ? 'r1' : role],
        ],
      ],
      () => [
        'Auth/UserGrantRole',
        [
          [1, name],
          [2, this.random.chance(0.1) ? 'none' : this.random.pick(ROLES)],
        ],
      ],
      () => [
        'Auth/UserRevokeRole',
        [
          [1, this.random.pick(['u1', 'u2', 'u3'])],
          [2, role],
        ],
      ],
      () => ['Auth/RoleAdd', [[1, this.random.chance(0.05) ? '' : role]]],
      () => ['Auth/RoleGet', [[1, this.random.pick([role, 'none'])]]],
      () => ['Auth/RoleList', []],
      () => ['Auth/RoleDelete', [[1, this.random.pick(['r3', 'r3', 'r1', 'r2', 'none', 'none'])]]],
      () => [
        'Auth/RoleGrantPermission',
        [
          [1, role],
          [2, permission(this.random.pick([0, 1, 2]), from, to)],
        ],
      ],
      () => [
        'Auth/RoleGrantPermission',
        [
          [1, this.random.pick(['r1', 'r2'])],
          [2, permission(2, from, to)],
        ],
      ],
      () => ['Auth/RoleRevokePermission', spanFields([[1, role]], from, to)],
    ];
    const [path, fields] = this.random.pick(choices)();
    return this.request(path, fields, user);
  }

  private keyspace(): RandomAuthRequest {
    const user = this.caller();
    const key = this.random.pick(KEYS);
    const to = this.random.pick(['', '', '\0', `${key}\0`, 'e', 'f']);
    const choices: readonly (() => [string, PlainFields])[] = [
      () => ['KV/Range', spanFields([[1, key]], '', to)],
      () => ['KV/Range', [...spanFields([[1, key]], '', to), [SERIALIZABLE, 1]]],
      () => ['KV/Put', this.put(key)],
      () => ['KV/Put', this.put(key)],
      () => ['KV/DeleteRange', [...spanFields([[1, key]], '', to), [3, this.random.pick([0, 1])]]],
      () => ['KV/Txn', this.transaction(key, 0)],
      () => ['KV/Txn', this.transaction(key, 0)],
      () => [
        'Lease/LeaseGrant',
        [
          [1, LEASE_TTL_SECONDS],
          [2, this.random.pick(LEASES)],
        ],
      ],
      () => ['Lease/LeaseRevoke', [[1, this.random.pick(LEASES)]]],
      () => [
        'Lease/LeaseTimeToLive',
        [
          [1, this.random.pick(LEASES)],
          [2, this.random.pick([0, 1])],
        ],
      ],
      () => ['Lease/LeaseLeases', []],
    ];
    const [path, fields] = this.random.pick(choices)();
    return this.request(path, fields, user);
  }

  private put(key: string): PlainFields {
    const fields: [number, FieldValue][] = [
      [1, key],
      [2, this.random.pick(['v', 'w'])],
    ];
    if (this.random.chance(0.3)) fields.push([3, this.random.pick(LEASES)]);
    if (this.random.chance(0.3)) fields.push([4, 1]);
    return fields;
  }

  private transaction(key: string, depth: number): PlainFields {
    const other = this.random.pick(KEYS);
    const compare = encodeFields([
      [1, 0],
      [2, 0],
      [3, this.random.pick(KEYS)],
      [4, this.random.pick([0, 1])],
    ]);
    const operation = (name: string): Buffer =>
      this.random.pick([
        () => encodeFields([[1, encodeFields([[1, name]])]]),
        () => encodeFields([[2, encodeFields(this.put(name))]]),
        () =>
          depth > 1
            ? encodeFields([[1, encodeFields([[1, name]])]])
            : encodeFields([[4, encodeFields(this.transaction(name, depth + 1))]]),
        () =>
          encodeFields([
            [
              3,
              encodeFields([
                [1, name],
                [3, this.random.pick([0, 1])],
              ]),
            ],
          ]),
      ])();
    return [
      [1, compare],
      [2, operation(key)],
      [3, operation(other)],
    ];
  }

  private caller(): string | undefined {
    return this.random.pick([undefined, 'root', 'u1', 'u1', 'u1', 'u2', 'u2', 'u2', 'u3']);
  }

  private request(call: string, fields: PlainFields, user: string | undefined): RandomAuthRequest {
    const described = fields.map(
      ([number, value]) =>
        `${number}=${typeof value === 'number' ? value : JSON.stringify(value.toString())}`,
    );
    return {
      path: `/etcdserverpb.${call}` as ComparedPath,
      message: encodeFields(fields),
      description: `${call} ${described.join(' ')} as ${user ?? 'no user'}`,
      mayLag: call === 'KV/Range' && fields.some(([number]) => number === SERIALIZABLE),
      user,
    };
  }
}

function permission(type: number, from: string, to: string): Buffer {
  return encodeFields(spanFields([[1, type]], from, to));
}

/** Appends the span's first key and end to the fields. Omits empty ones. */
function spanFields(before: PlainFields, from: string, to: string): PlainFields {
  const fields = [...before];
  const next = before.length + 1;
  if (from !== '') fields.push([next, from]);
  if (to !== '') fields.push([from === '' ? next : next + 1, to]);
  return fields;
}
