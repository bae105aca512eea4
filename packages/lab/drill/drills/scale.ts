/** The drill of docs/operate/placement.md: from three members to seven and back, while no request fails for good. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { GroupList } from '@synod/dashboard/glance/group-list.ts';
import type { FilesHealth } from '../../../server/src/capabilities/files/core/health-report.ts';
import { CONSUL_KEYS } from '../../harness/stores/consul.ts';
import { KEYS } from '../../harness/stores/keys.ts';
import type { Store } from '../../harness/stores/store.ts';
import { ZNODES } from '../../harness/stores/znodes.ts';
import type { Machine } from '../machine.ts';
import { Section } from '../manual.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { add, remove } from './members.ts';

const WITH_WORKERS = ['m1', 'm4', 'm5'];
/** In this order. Founders and new members go, with and without workers. */
const LEAVING = ['m1', 'm6', 'm2', 'm4'];
const NAMESPACES = [
  { protocol: 'etcd', port: 3379, copies: '3', store: KEYS, address: 'client' },
  { protocol: 'zookeeper', port: 4379, copies: '3', store: ZNODES, address: 'zookeeper' },
  { protocol: 'consul', port: 5379, copies: 'default', store: CONSUL_KEYS, address: 'consul' },
] as const;

export const SCALE: Drill = {
  machineCount: 7,
  // Seven members share this machine, and their workers get only the processor time that is left.
  pauseMs: 250,
  runsAlone: true,
  configure({ machines }) {
    for (const [at, { name, settings }] of machines.entries()) {
      settings['namespace-port-offset'] = `${at}`;
      if (WITH_WORKERS.includes(name)) settings['workers'] = '1';
    }
  },
  async run(site, operator) {
    await addNamespaces(site, operator);
    site.endpoints = site.serving;
    const joining = site.machines.slice(site.founders.length);
    for (const on of joining) {
      await add(on, operator);
      site.endpoints = site.serving;
      checkRetries(site);
    }
    checkSpread(await settledGroups(site, operator), joining);
    await site.verify();
    for (const name of LEAVING) {
      const on = site.machines.find((machine) => machine.name === name)!;
      await drain(on, operator);
      await remove(on, operator);
      // Clients have used its address until now.
      site.endpoints = site.serving;
      checkRetries(site);
    }
    const left = site.serving.map(({ name }) => name);
    for (const { name, hosts } of (await settledGroups(site, operator)).groups)
      assert.deepEqual(hosts, left, `the hosts of ${name}`);
    await site.work();
    await site.load.stop();
    checkRetries(site);
  },
};

export async function addNamespaces(site: Site, operator: Operator): Promise<void> {
  const words = { PASSWORD: join(site.access.directory, 'namespace-password') };
  writeFileSync(words.PASSWORD, site.access.password, { mode: 0o600 });
  for (const { protocol, port, copies, store, address } of NAMESPACES) {
    const settings = `--protocol ${protocol} --port ${port} --copies ${copies} --root-password-file PASSWORD`;
    await operator.follow([`synod namespace create ${protocol} ${settings} --command-timeout 60s`], {
      on: site.founders[0],
      words,
    });
    const open: Store['open'] = (at, access, space) => {
      const { host, settings } = site.machines.find(({ addresses }) => addresses === at)!;
      const own = `${host}:${port + Number(settings['namespace-port-offset'] ?? 0)}`;
      return store.open({ ...at, [address]: own }, access, space);
    };
    const groups = new RegExp(`^ns-${protocol}-`);
    await site.load.add([{ ...store, name: `${store.name} of a namespace`, groups, open }]);
  }
  // A writer that was added begins now.
  await site.work();
}

async function settledGroups(site: Site, operator: Operator): Promise<GroupList> {
  const on = site.serving[0]!;
  site.plan.say(`\n${await operator.follow(new Section('placement', 'Grow').block('--wait'), { on })}`);
  return listGroups(on, operator);
}

async function listGroups(on: Machine, operator: Operator): Promise<GroupList> {
  return JSON.parse(await operator.follow(['synod group list -w json'], { on }));
}

/** No group has more copies than it should, so each has members that must pass its requests on. */
function checkSpread({ groups }: GroupList, joined: readonly Machine[]): void {
  const placed = groups.filter(({ name }) => /^(ns|queues)-/.test(name));
  assert.ok(placed.length > NAMESPACES.length, 'namespaces and queues are listed');
  for (const { name, hosts, copies } of placed) assert.equal(hosts.length, copies, `the hosts of ${name}`);
  for (const { name } of joined)
    assert.ok(
      placed.some(({ hosts }) => hosts.includes(name)),
      `${name} has no copy`,
    );
}

async function drain(on: Machine, operator: Operator): Promise<void> {
  await operator.follow([`synod postgres hand-over ${on.name}`], { on });
  assert.ok((await blobsAt(on, operator)) > 0, `${on.name} has blobs before its drain`);
  await operator.follow(new Section('placement', 'Drain a member').block('drain'), { on, as: 'm4' });
  const { groups } = await listGroups(on, operator);
  const kept = groups.filter(({ copies, hosts }) => copies !== undefined && hosts.includes(on.name));
  assert.deepEqual(kept, [], `the groups of ${on.name} after its drain`);
  assert.equal(await blobsAt(on, operator), 0, `the blobs of ${on.name} after its drain`);
  const { primary } = JSON.parse(await operator.follow(['synod postgres status --json'], { on }));
  assert.notEqual(primary, on.name, 'the primary after the drain');
}

async function blobsAt(on: Machine, operator: Operator): Promise<number> {
  const { members }: FilesHealth = JSON.parse(await operator.follow(['synod files health -w json'], { on }));
  return members.find(({ name }) => name === on.name)!.blobs;
}

export function checkRetries({ load, plan }: Site): void {
  const lines = load.writers.flatMap(({ store, retried }) => {
    const third = retried.filter(({ errors }) => errors.length > 1).length;
    return retried.length === 0
      ? []
      : `${retried.length} ${store.name}${third > 0 ? ` (${third} a third)` : ''}`;
  });
  const writes = load.writers.reduce((sum, { ledger }) => sum + ledger.acknowledgedCount, 0);
  plan.say(`${writes} writes so far. A second attempt was needed for: ${lines.join(', ') || 'none'}`);
  const failed = load.writers.flatMap(({ store, retried }) =>
    retried.flatMap(({ errors, isGivenUp }) => (isGivenUp ? `${store.name}: ${errors.join('; ')}` : [])),
  );
  if (failed.length > 0)
    throw new Error(`${failed.length} requests failed at every attempt:\n${failed.slice(0, 10).join('\n')}`);
}
