/** kazoo at observers on the second level, and the sessions of ZooKeeper and Consul there when their parent dies. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { pythonEnvironment, skip, zookeeperCluster } from './cluster.ts';
import { passKazooSuite } from './kazoo-suite.ts';

const served = zookeeperCluster(3);

/** Longer than the sessions last without renewal, and than an observer may be silent before `serfHealth` fails. */
const OUTLASTED_MS = 22_000;

function parentOf(observer: MemberProcess): string | undefined {
  return [...observer.log().matchAll(/"parent":"(\w+)"/g)].at(-1)?.[1];
}

async function family(zone: string) {
  const { cluster } = served();
  const flags = [`--zone=${zone}`, '--election-timeout=1000'];
  const parent = await cluster.addObserver(flags);
  const children = [];
  for (let count = 0; count < 3; count++) {
    const [host, consul] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const observer = await cluster.addObserver([
      ...flags,
      // So it feeds nobody, and the family keeps its shape.
      '--listen-peer-urls=',
      `--listen-zookeeper-urls=tcp://${host}`,
      `--listen-consul-urls=http://${consul}`,
    ]);
    await until(async () =>
      /^synod_observer_level 2$/m.test(await (await fetch(`${observer.clientUrl}/metrics`)).text()),
    );
    const ask = async (path: string, method = 'GET') =>
      (await fetch(`http://${consul}/v1/${path}`, { method })).json();
    children.push({ observer, host: host!, ask });
  }
  return { parent, children, hosts: children.map(({ host }) => host) };
}

test("kazoo's own tests pass through observers", { skip }, async (t) => {
  t.diagnostic(await passKazooSuite((await family('suite')).hosts));
});

for (const signal of ['SIGKILL', 'SIGSTOP'])
  test(`orphans lose no session after ${signal} of their parent, and a dead observer does`, {
    skip,
  }, async (t) => {
    const { parent, children, hosts } = await family(signal);
    const holder = spawn('python3', ['-B', 'hold_sessions.py', ...hosts], {
      ...pythonEnvironment(),
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    t.after(() => holder.kill('SIGKILL'));
    await once(holder.stdout, 'data');
    const sessions = (await Promise.all(children.map(({ ask }) => ask('session/create', 'PUT')))) as {
      ID: string;
    }[];
    const living = async () =>
      (await Promise.all(sessions.map(({ ID }) => children[0]!.ask(`session/info/${ID}`)))).flat().length;

    const before = children.map(({ observer }) => parentOf(observer));
    const diedMs = performance.now();
    process.kill(parent.processId, signal);
    await until(() => children.every(({ observer }, at) => parentOf(observer) !== before[at]));
    t.diagnostic(`all orphans had a parent after ${Math.round(performance.now() - diedMs)} ms`);
    await sleep(OUTLASTED_MS);
    holder.stdin.end();
    assert.deepEqual(await once(holder, 'exit'), [0, null]);
    assert.equal(await living(), 3);

    await children[2]!.observer.kill();
    await until(async () => (await living()) === 2, { everyMs: 500 });
  });
