/** A million keys, through etcd's API. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { RPC } from '@synod/client/rpc.ts';
import { leaseId } from '@synod/coordination';
import type { Client } from '../client.ts';
import {
  countText,
  inParallel,
  LOCK_SECONDS,
  type Scenario,
  SMALL_VALUE,
  type Step,
  scaled,
  times,
} from './scenario.ts';

const PUTS_A_TXN = 128;
const PAGE_KEYS = 500;
const LEASE = leaseId('1'.repeat(16));
const DESCEND = 2;
const BY_MOD_REVISION = 3;
const MIB_VALUE = 'x'.repeat(2 ** 20);

const keyOf = (number: number): string => `data/${String(number).padStart(8, '0')}`;
/** Nearly all keys. The first one differs, so that no two requests can share an answer. */
const nearlyAll = (turn: number) => ({ key: keyOf(turn % 1_000), range_end: 'data0' });
const putMany = (client: Client, keys: readonly string[]) =>
  client.etcd(RPC.transaction, {
    success: keys.map((key) => ({ request_put: { key, value: SMALL_VALUE } })),
  });
const watchLarge: Step = (client, _, loop) =>
  loop === 0
    ? client.etcd(RPC.put, { key: 'watched', value: MIB_VALUE }).then(() => sleep(500))
    : client.etcd(RPC.watch, { create_request: { key: 'watched' } });

const LARGE_SPAN = { key: 'large', range_end: 'large!' };
const unread = (step: Step) => ({ loops: 8_000, connections: 2_000, stalls: true, step }) as const;

export function keys(scale: number): Scenario {
  const count = scaled(1_000_000, scale, 1_000);
  const txns = Math.ceil(count / PUTS_A_TXN);
  const keysOfTxn = (txn: number): string[] =>
    times(PUTS_A_TXN, (at) => keyOf((txn * PUTS_A_TXN + at) % count));
  const list = (client: Client, turn: number) => client.etcd(RPC.range, nearlyAll(turn));
  const watching = new WeakSet<Client>();
  return {
    contents: `${countText(count)} keys`,
    doors: [],
    peer: 'etcd',
    async fill(client) {
      await client.etcd(RPC.leaseGrant, { ID: LEASE, TTL: 3_600 });
      await client.etcd(RPC.put, { key: 'large', value: MIB_VALUE });
      await inParallel(txns, 16, (txn) => putMany(client, keysOfTxn(txn)));
    },
    read: (client) => client.etcd(RPC.range, { key: 'quiet' }),
    write: (client) => client.etcd(RPC.put, { key: 'quiet', value: SMALL_VALUE }),
    async lock(client, key) {
      const { ID } = await client.etcd(RPC.leaseGrant, { TTL: LOCK_SECONDS });
      await client.etcd(RPC.put, { key, lease: ID });
      return async () =>
        assert.ok((await client.etcd(RPC.leaseKeepAlive, { ID })).TTL > 0, 'the lease has ended');
    },
    typical: {
      title: `a range of ${PAGE_KEYS} keys`,
      step(client, turn) {
        const first = (turn * 997) % (count - PAGE_KEYS);
        return client.etcd(RPC.range, { key: keyOf(first), range_end: keyOf(first + PAGE_KEYS) });
      },
    },
    everyday: {
      'a transaction of 4 puts': (client, turn) => putMany(client, keysOfTxn(turn).slice(0, 4)),
      'a put with a lease': (client, _, loop) =>
        client.etcd(RPC.put, { key: `leased/${loop}`, lease: LEASE }),
      'a put with watchers'(client) {
        if (!watching.has(client))
          times(10, () => client.etcd(RPC.watch, { create_request: { key: 'watched' } }).catch(() => {}));
        watching.add(client);
        return client.etcd(RPC.put, { key: 'watched', value: SMALL_VALUE });
      },
    },
    floods: {
      lists: { loops: 50, step: list },
      'equal-lists': { loops: 50, step: (client) => list(client, 0) },
      'sorted-lists': {
        loops: 20,
        step: (client, turn) =>
          client.etcd(RPC.range, {
            ...nearlyAll(turn),
            sort_order: DESCEND,
            sort_target: BY_MOD_REVISION,
            limit: 10,
          }),
      },
      'past-counts': {
        loops: 50,
        step: (client, turn) =>
          client.etcd(RPC.range, { ...nearlyAll(turn), count_only: true, revision: txns - 1 }),
      },
      'reading-txns': {
        loops: 20,
        step: (client, turn) =>
          client.etcd(RPC.transaction, { success: [{ request_range: nearlyAll(turn) }] }),
      },
      'stalled-lists': { loops: 50, stalls: true, step: list },
      'crowd-gets': {
        loops: 2_000,
        connections: 2_000,
        step: (client) => client.etcd(RPC.range, { key: 'large' }),
      },
      'stalled-gets': unread((client) => client.etcd(RPC.range, { key: 'large' })),
      'stalled-pages': unread((client, turn) => client.etcd(RPC.range, { ...LARGE_SPAN, limit: 1 + turn })),
      'stalled-streams': unread((client) => client.etcd(RPC.rangeStream, LARGE_SPAN)),
      'stalled-txns': unread((client) =>
        client.etcd(RPC.transaction, { success: [{ request_range: { key: 'large' } }] }),
      ),
      'stalled-writes': unread((client) =>
        client.etcd(RPC.transaction, {
          success: [{ request_put: { key: 'small' } }, { request_range: { key: 'large' } }],
        }),
      ),
      'wrong-passwords': {
        loops: 200,
        step: (client, turn) => client.etcd(RPC.authenticate, { name: 'flooder', password: `wrong-${turn}` }),
      },
      'small-puts': {
        loops: 2_000,
        connections: 20,
        step: (client, turn) => client.etcd(RPC.put, { key: keyOf(turn % count), value: SMALL_VALUE }),
      },
      'writing-txns': {
        loops: 200,
        connections: 20,
        step: (client, turn) => putMany(client, keysOfTxn(turn)),
      },
      'large-puts': {
        loops: 100,
        step: (client, _, loop) => client.etcd(RPC.put, { key: `large/${loop}`, value: MIB_VALUE }),
      },
      watchers: { loops: 1_000, step: watchLarge },
      'stalled-watchers': { loops: 1_000, connections: 20, stalls: true, step: watchLarge },
      'delete-all': { loops: 1, step: (client) => client.etcd(RPC.deleteRange, nearlyAll(0)) },
    },
  };
}
