/** A read costs what it returns. These rows ask a real member, because its protocols choose what to visit. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { key, MEMBER_CALLER, putCommand } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { until } from '@synod/network/test/until.ts';
import type { Host } from '../../../server/src/host/host.ts';
import { submit } from '../../../server/src/host/service-calls.ts';
import {
  type ConsulClient,
  clientOf,
  consulCluster,
} from '../../../server/test/capabilities/consul/consul-client.ts';
import { queueMember } from '../../../server/test/capabilities/queues/queue-member.ts';
import { stateOf } from '../../../server/test/member/module-state.ts';
import type { CostRow, Meter } from '../row.ts';
import { inBatches, numbers } from './served-member.ts';

const READS = 30;
/** A member looks for instances of the SDK twice a second after services have changed. That look must not be counted. */
const QUIET_MS = 600;

/** Each read has another parameter, so that none gets the answer of the one before. */
async function countReads(meter: Meter, consul: ConsulClient, path: string, length: number): Promise<void> {
  const read = async (at: number) => {
    const answer = await consul.json(`${path}${path.includes('?') ? '&' : '?'}stale&read=${at}`);
    assert.equal((answer as unknown[]).length, length);
  };
  await sleep(QUIET_MS);
  const prototypes = await generatorPrototypesOf(async () => {
    for (const at of numbers(READS)) await read(READS + at);
  });
  meter.note('prototypes of generators', Math.floor(prototypes / READS));
  await meter.steps(async () => {
    for (const at of numbers(READS)) await read(at);
  }, READS);
}

/** Every evaluation of `function*` makes a prototype and a hidden class, which only a full collection frees. */
async function generatorPrototypesOf(work: () => Promise<void>): Promise<number> {
  const shared: Generator = Object.getPrototypeOf(function* () {}).prototype;
  const { next } = shared;
  const seen = new Set<object>();
  shared.next = function (...value) {
    seen.add(Object.getPrototypeOf(this));
    return next.apply(this, value);
  };
  try {
    await work();
  } finally {
    shared.next = next;
  }
  return seen.size;
}

/** A member with `app/a`, and with so many keys below `app/b/`. */
async function withKeys(meter: Meter, count: number, areDeleted = false): Promise<ConsulClient> {
  const hosts: Host[] = [];
  const cluster = await consulCluster(meter, { onHost: (host) => void hosts.push(host) });
  const { service } = hosts[0]!;
  const names = ['app/a', ...numbers(count).map((at) => `app/b/${at}`)];
  while (names.length > 0) {
    const success = names.splice(0, 1_000).map((name) => putCommand(key(name), new Uint8Array(1)));
    const command = { module: 'keyspace', kind: 'transaction', compares: [], success, failure: [] } as const;
    await submit(service, keyspaceModule, command, MEMBER_CALLER);
  }
  const consul = clientOf(cluster.members[0]!);
  if (areDeleted) await consul.send('DELETE /v1/kv/app/b/?recurse');
  const keyspace = await stateOf(service, keyspaceModule);
  await until('the rows of the deletion are written', () => keyspace.tombstones.areWritten);
  return consul;
}

/** A member with so many nodes. Each has a service and a check, of which the first is critical. */
async function withServices(meter: Meter, count: number): Promise<ConsulClient> {
  const consul = clientOf((await consulCluster(meter)).members[0]!);
  await inBatches(count, (at) => {
    const Check = { CheckID: 'up', ServiceID: `s${at}`, Status: at === 0 ? 'critical' : 'passing' };
    const body = JSON.stringify({
      Node: `n${at}`,
      Address: '10.0.0.1',
      Service: { Service: `s${at}` },
      Check,
    });
    return consul.json('PUT /v1/catalog/register', { body });
  });
  return consul;
}

function serviceRow(name: string, path: string): CostRow {
  return {
    name: `Consul: ${name}`,
    of: 'other services',
    n: 100,
    run: async (n, meter) => countReads(meter, await withServices(meter, n), path, 1),
  };
}

function sessionRow(name: string, pathOf: (id: string) => string): CostRow {
  return {
    name: `Consul: ${name}`,
    of: 'other sessions',
    n: 100,
    async run(n, meter) {
      const consul = await withServices(meter, 2);
      await inBatches(n, () => consul.session({ Node: 'n0', NodeChecks: [] }));
      await countReads(meter, consul, pathOf(await consul.session({ Node: 'n1', NodeChecks: [] })), 1);
    },
  };
}

export const ROWS: readonly CostRow[] = [
  {
    name: 'Consul: keys with a separator',
    of: 'keys in a folder',
    n: 1_000,
    run: async (n, meter) => countReads(meter, await withKeys(meter, n), '/v1/kv/app/?keys&separator=/', 2),
  },
  {
    name: 'Consul: the keys of a prefix',
    of: 'deleted keys',
    n: 1_000,
    run: async (n, meter) => countReads(meter, await withKeys(meter, n, true), '/v1/kv/app/?recurse', 1),
  },
  serviceRow('the health of a service', '/v1/health/service/s1'),
  serviceRow('the critical checks', '/v1/health/state/critical'),
  sessionRow('a session', (id) => `/v1/session/info/${id}`),
  sessionRow('the sessions of a node', () => '/v1/session/node/n1'),
  {
    name: 'queues: a list with a prefix',
    of: 'other queues',
    n: 100,
    async run(n, meter) {
      const { client } = await queueMember(meter);
      await inBatches(n, (at) => client.call('CreateQueue', { QueueName: `q${at}-` }));
      const list = async () => {
        const { QueueUrls } = await client.call('ListQueues', { QueueNamePrefix: 'q5-' });
        assert.equal((QueueUrls as string[]).length, 1);
      };
      await list();
      await meter.steps(async () => {
        for (const _ of numbers(READS)) await list();
      }, READS);
    },
  },
];
