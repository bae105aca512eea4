/** Consul's catalogue with 20,000 instances, and 100,000 keys. */
import assert from 'node:assert/strict';
import type { Client } from '../client.ts';
import {
  countText,
  inParallel,
  LOCK_SECONDS,
  type Scenario,
  SMALL_VALUE,
  scaled,
  times,
} from './scenario.ts';

const INSTANCES_A_NODE = 50;
const KEYS_A_TXN = 100;
const LARGE_VALUE = 'x'.repeat(500_000);

/** A node with its instances and their checks. Half of the instances are of the service `large`. */
function nodeSteps(number: number): object[] {
  const Node = `node-${number}`;
  const instances = times(INSTANCES_A_NODE, (at) => {
    const [ID, Service] = [`instance-${at}`, at % 2 === 0 ? 'large' : `small-${Math.floor(number / 4)}`];
    const Check = { Node, CheckID: ID, Name: ID, ServiceID: ID, Status: 'passing' };
    return [
      { Service: { Verb: 'set', Node, Service: { ID, Service, Port: 8000 + at, Tags: ['a'] } } },
      { Check: { Verb: 'set', Check } },
    ];
  });
  return [{ Node: { Verb: 'set', Node: { Node, Address: '127.0.0.1' } } }, ...instances.flat()];
}

export function consul(scale: number): Scenario {
  const instances = scaled(20_000, scale, 4 * INSTANCES_A_NODE);
  const nodes = instances / INSTANCES_A_NODE;
  const keys = scaled(100_000, scale, KEYS_A_TXN);
  const putKeys = (client: Client, txn: number) =>
    client.consul(
      'PUT txn',
      times(KEYS_A_TXN, (at) => ({
        KV: { Verb: 'set', Key: `data/${(txn * KEYS_A_TXN + at) % keys}`, Value: btoa(SMALL_VALUE) },
      })),
    );
  const reads = (path: string, loops = 50) => ({
    loops,
    step: (client: Client) => client.consul(`GET ${path}`),
  });
  /** The first loop registers, and 200 others wait for that. */
  const watchers = (path: string) => {
    const indexes: unknown[] = [];
    const step = async (client: Client, turn: number, loop: number): Promise<void> => {
      const Service = { ID: 'changing', Service: 'large', Tags: [`turn-${turn}`] };
      const { headers } = await (loop === 0
        ? client.consul('PUT catalog/register', { Node: 'changing', Address: '127.0.0.1', Service })
        : client.consul(`GET ${path}?index=${indexes[loop] ?? 0}`));
      indexes[loop] = headers['x-consul-index'];
    };
    return { loops: 201, step };
  };
  return {
    contents: `${countText(instances)} instances and ${countText(keys)} keys`,
    doors: ['consul'],
    async fill(client) {
      await client.consul('PUT kv/quiet', SMALL_VALUE);
      await client.consul('PUT kv/large', LARGE_VALUE);
      await inParallel(nodes, 8, (node) => client.consul('PUT txn', nodeSteps(node)));
      await inParallel(keys / KEYS_A_TXN, 8, (txn) => putKeys(client, txn));
    },
    read: (client) => client.consul('GET kv/quiet'),
    write: (client) => client.consul('PUT kv/quiet', SMALL_VALUE),
    // A session's own TTL lasts at least 20 s. So this session depends on a TTL check.
    async lock(client, Name) {
      await client.consul('PUT agent/check/register', { Name, TTL: `${LOCK_SECONDS}s`, Status: 'passing' });
      const { ID } = JSON.parse(
        (await client.consul('PUT session/create', { Checks: [Name], TTL: '10s' })).text,
      );
      assert.equal((await client.consul(`PUT kv/${Name}?acquire=${ID}`)).text.trim(), 'true');
      return () =>
        Promise.all(
          [`agent/check/pass/${Name}`, `session/renew/${ID}`].map((path) => client.consul(`PUT ${path}`)),
        );
    },
    typical: {
      title: 'the health of 100 instances',
      step: (client, turn) => client.consul(`GET health/service/small-${turn % (nodes / 4)}?passing`),
    },
    floods: {
      'all-checks': reads('health/state/any'),
      'large-service': reads('health/service/large'),
      filters: {
        loops: 50,
        step: (client, turn) => client.consul(`GET health/service/large?filter=Service.Port!=${turn}`),
      },
      recurse: reads('kv/data/?recurse'),
      'key-names': reads('kv/data/?keys'),
      'stalled-lists': { ...reads('kv/data/?recurse', 200), stalls: true },
      'stalled-gets': { ...reads('kv/large', 1_500), stalls: true },
      'catalogue-watchers': watchers('catalog/services'),
      'health-watchers': watchers('health/service/large'),
      'writing-txns': { loops: 200, step: putKeys },
      'large-puts': {
        loops: 100,
        step: (client, _, loop) => client.consul(`PUT kv/large/${loop}`, LARGE_VALUE),
      },
      'delete-all': { loops: 1, step: (client) => client.consul('DELETE kv/data/?recurse') },
    },
  };
}
