/**
 * What a put that comes alone costs three members, in counts that do not depend on the machine's speed. A change that lowers a count
 * lowers its limit too.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { THRIFTY_INTERVAL_MS } from '@synod/consensus/replica/limits.ts';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { connect } from '@synod/sdk';
import { Cluster } from '../../harness/cluster.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { targetNamed } from '../../harness/target.ts';
import { NEEDS_STRACE } from '../../interop/keys/etcd-bugs/held-call.ts';

/** The scheduler decides how often threads wait, so those calls have a wider limit of their own. */
const LIMITS = { workingCalls: 29, waitingCalls: 36, heapBytes: 128_000 };
const WAITING = /^(futex|epoll_p?wait)$/;
const PUTS = 100;
/** On a busy machine, timers may run during most puts of a round. */
const ROUNDS_MAX = 20;
/** Optimized code allocates less, from a moment that differs between runs. */
const NODE_FLAGS = [
  '--no-opt',
  '--no-maglev',
  `--import=${join(import.meta.dirname, 'count-allocations.ts')}`,
];
/** Heartbeats and the reserve of disk space would count more on a slow machine. */
const RARE_TICKS = ['--heartbeat-interval=500', '--election-timeout=2500', '--min-free-bytes=0'];

async function allocatedBytes({ processId, options }: MemberProcess): Promise<number> {
  const reports = (): string[] => readFileSync(options.logFile, 'utf8').match(/(?<=allocated )\d+\n/g) ?? [];
  const { length } = reports();
  process.kill(processId, 'SIGUSR2');
  return Number(await until(() => reports()[length]));
}

/** Makes the puts one by one. The calls are those of a put during which no timer has run: the lower quartile. */
async function costOf(
  { members }: Cluster,
  put: (number: number) => Promise<unknown>,
): Promise<typeof LIMITS> {
  const strace = spawn('strace', [
    '-f',
    '-ttt',
    '-eraw=all',
    ...members.map(({ processId }) => `-p${processId}`),
  ]);
  let output = '';
  strace.stderr.on('data', (text) => {
    output += text;
  });
  await until('strace is attached', () =>
    members.every(({ processId }) => output.includes(`${processId} attached`)),
  );
  let heapBytes = 0;
  const puts = [];
  for (const member of members) heapBytes -= await allocatedBytes(member);
  while (puts.length < PUTS) {
    puts.push({ atMs: Date.now(), workingCalls: 0, waitingCalls: 0 });
    await put(puts.length);
    // A busy leader would save more, by how fast the machine is.
    await delay(THRIFTY_INTERVAL_MS);
  }
  for (const member of members) heapBytes += await allocatedBytes(member);
  strace.kill('SIGINT');
  await once(strace, 'close');
  for (const [, seconds, name] of output.matchAll(/(\d+\.\d+) (\w+)\(/g)) {
    const during = puts.findLast(({ atMs }) => atMs <= 1000 * Number(seconds));
    if (during !== undefined) during[WAITING.test(name!) ? 'waitingCalls' : 'workingCalls']++;
  }
  const quartile = (counts: number[]): number => counts.sort((one, other) => one - other)[PUTS / 4]!;
  return {
    workingCalls: quartile(puts.map(({ workingCalls }) => workingCalls)),
    waitingCalls: quartile(puts.map(({ waitingCalls }) => waitingCalls)),
    heapBytes: heapBytes / PUTS,
  };
}

for (const target of PROTOCOLS.map((protocol) => targetNamed(protocol === 'raft' ? 'synod' : 'synod-paxos')))
  test(
    `${target.name}: a lone put makes no more system calls and garbage than it did`,
    NEEDS_STRACE,
    async (t) => {
      const leadingArguments = [...NODE_FLAGS, ...target.leadingArguments];
      const cluster = await Cluster.start({
        target: { ...target, leadingArguments },
        extraFlags: RARE_TICKS,
      });
      t.after(() => cluster.destroy());
      await using synod = await connect([(await cluster.leader()).endpoint]);
      const put = (number: number) => synod.put(`key-${number}`, 'v'.repeat(256));
      for (let number = 0; number < 2 * PUTS; number++) await put(number);
      const isWithinLimits = (cost: Record<string, number>): boolean =>
        Object.entries(LIMITS).every(([name, limit]) => cost[name]! > 0 && cost[name]! <= limit);
      let cost = await costOf(cluster, put);
      for (let round = 1; round < ROUNDS_MAX && !isWithinLimits(cost); round++)
        cost = await costOf(cluster, put);
      t.diagnostic(JSON.stringify(cost));
      assert.ok(
        isWithinLimits(cost),
        `a put costs ${JSON.stringify(cost)}, and may cost ${JSON.stringify(LIMITS)}`,
      );
    },
  );
