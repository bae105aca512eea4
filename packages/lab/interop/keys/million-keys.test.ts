/**
 * Restarts a cluster with 1,000,000 keys of 100 bytes, and reports its time, memory and processor time. Only processor
 * time has a limit, because the load of the machine affects the others. The limit is a share of what writing the keys
 * took, so that it holds on a slow machine too.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Cluster } from '../../harness/cluster.ts';
import { cpuSeconds } from '../../harness/server-usage.ts';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { GrpcChannel } from './grpc/channel.ts';
import { prefixEnd, putsRequest, range, revisionOf, TXN } from './grpc/key-value.ts';

const cluster = sharedCluster();

const KEYS = 1_000_000;
const VALUE_BYTES = 100;
const PUTS_PER_TXN = 128;
const TXNS_IN_FLIGHT = 16;
const RESTART_SHARE_MAX = 0.6;

const keyAt = (at: number): string => `million/${String(at).padStart(7, '0')}`;
const valueAt = (at: number): string => `${at} `.padEnd(VALUE_BYTES, 'x');

/** One transaction after the other, several lanes at a time, spread over the members. */
async function load(): Promise<void> {
  const channels = cluster().members.map((member) => new GrpcChannel(member));
  let next = 0;
  const lane = async (channel: GrpcChannel): Promise<void> => {
    while (next < KEYS) {
      const first = next;
      next = Math.min(KEYS, first + PUTS_PER_TXN);
      const puts = Array.from(
        { length: next - first },
        (_, at) => [keyAt(first + at), valueAt(first + at)] as const,
      );
      revisionOf(await channel.unary(TXN, putsRequest(puts)));
    }
  };
  await Promise.all(Array.from({ length: TXNS_IN_FLIGHT }, (_, at) => lane(channels[at % channels.length]!)));
  for (const channel of channels) channel.close();
}

/** Resident memory in MiB: now, and at its highest. */
function memory({ members }: Cluster): string {
  return members
    .map(({ name, processId }) => {
      const status = readFileSync(`/proc/${processId}/status`, 'utf8');
      const mib = (field: string): number =>
        Math.round(Number(new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(status)![1]) / 1024);
      return `${name} ${mib('VmRSS')} (peak ${mib('VmHWM')})`;
    })
    .join(', ');
}

async function expectAllKeys(): Promise<void> {
  for (const member of cluster().members) {
    const channel = new GrpcChannel(member);
    const all = await range(channel, { key: 'million/', rangeEnd: prefixEnd('million/'), countOnly: true });
    assert.equal(all.count, KEYS);
    for (const at of [0, 1, 127, 128, 499_999, KEYS - 1]) {
      const { values } = await range(channel, { key: keyAt(at), serializable: true });
      assert.equal(values[0]?.value, valueAt(at));
    }
    channel.close();
  }
}

interface Restart {
  readonly ms: number;
  /** Of all members together. */
  readonly processorMs: number;
}

/** From the start of the processes until each member serves and a linearizable read was answered. */
async function restart(): Promise<Restart> {
  const startedAtMs = performance.now();
  await cluster().startAll(60_000);
  const channel = new GrpcChannel(cluster().members[0]!);
  await range(channel, { key: keyAt(0) });
  channel.close();
  return { ms: Math.round(performance.now() - startedAtMs), processorMs: processorMs() };
}

const processorMs = (): number =>
  Math.round(1000 * cpuSeconds(cluster().members.map(({ processId }) => processId)));

const told = ({ ms, processorMs }: Restart): string => `${ms} ms, ${processorMs} ms of processor time`;

test(`${KEYS} keys: load, stop, start; then kill -9, start`, async (context) => {
  const startedAtMs = performance.now();
  await load();
  const loading = { ms: Math.round(performance.now() - startedAtMs), processorMs: processorMs() };
  context.diagnostic(`loaded in ${told(loading)}`);
  context.diagnostic(`memory after the load, MiB: ${memory(cluster())}`);
  await expectAllKeys();

  await cluster().stopAll();
  const afterStop = await restart();
  context.diagnostic(`serving after a clean stop: ${told(afterStop)}`);
  context.diagnostic(`memory after the restart, MiB: ${memory(cluster())}`);
  await expectAllKeys();

  await cluster().killAll();
  const afterKill = await restart();
  context.diagnostic(`serving after kill -9 of all: ${told(afterKill)}`);
  await expectAllKeys();

  for (const one of [afterStop, afterKill])
    assert.ok(one.processorMs <= RESTART_SHARE_MAX * loading.processorMs, told(one));
});
