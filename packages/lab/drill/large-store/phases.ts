/** What the drill does to one cluster. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { RPC } from '@synod/client/rpc.ts';
import { persistently } from '@synod/network/test/until.ts';
import { Cluster, statusOf } from '../../harness/cluster.ts';
import { untilFirstRead } from '../../harness/first-read.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { removeData } from '../../harness/remove-data.ts';
import type { Target } from '../../harness/target.ts';
import { Writer } from '../../interop/keys/writer.ts';
import { checkContents, churn, fill, PATIENCE_MS, withClient } from './contents.ts';
import { type Phase, type PhaseRecord, recordPhase } from './phase-record.ts';

/** Up to 200 puts a second, spread over the members. */
const LOAD = { prefix: 'load/', inFlight: 4, pauseMs: 20 } as const;
/** After so many entries, no member has the beginning of the log. So a new member needs a snapshot. */
const ENTRIES_MIN = 16_000;
/** A cluster changes its members only if they have been connected for 5 s. That wait must not pad the time of the small run. */
const CONNECTED_MS = 5_000;

export interface DrillPlan {
  /** Its first argument loads the probe for holds, and its second is the program. */
  readonly target: Target;
  readonly keys: number;
  readonly signal: AbortSignal;
}

type Listens = Parameters<Phase['work']>[0];

/** @throws Error if a phase fails, or data is wrong */
export async function drill(plan: DrillPlan, report: (record: PhaseRecord) => void): Promise<void> {
  const stopped = once(plan.signal, 'abort');
  const cluster = await Cluster.start({
    target: plan.target,
    extraFlags: ['--quota-backend-bytes=-1'],
  });
  try {
    await Promise.race([runPhases(cluster, plan, report), stopped]);
    plan.signal.throwIfAborted();
  } finally {
    await cluster.destroy();
  }
}

async function runPhases(
  cluster: Cluster,
  { target, keys }: DrillPlan,
  report: (record: PhaseRecord) => void,
): Promise<void> {
  const run = async (phase: Phase, load?: Writer): Promise<void> =>
    report(await recordPhase(cluster, phase, load));
  const backup = (verb: string): Promise<unknown> =>
    promisify(execFile)(target.command, [
      target.leadingArguments[1]!,
      ...['backup', verb, join(cluster.directory, 'backups'), `--endpoints=${cluster.endpoints}`],
    ]);
  await run({ name: 'fill', work: async () => fill(await cluster.leader(), keys) });
  await run({ name: 'overwrite and delete', work: async () => churn(await cluster.leader(), keys) });
  await lengthenLog(await cluster.leader());
  const loaded = [...cluster.members];
  const load = new Writer(loaded, LOAD);
  try {
    await run({ name: 'kill', mayElect: true, work: (listens) => killLeader(cluster, listens) }, load);
    await sleep(CONNECTED_MS);
    await run(
      { name: 'replacement', mayElect: true, work: (listens) => replace(cluster, loaded, listens) },
      load,
    );
    await run({ name: 'compaction', work: () => compact(cluster) }, load);
    await run({ name: 'backup', work: () => backup('create') }, load);
  } finally {
    await load.stop();
  }
  await run({ name: 'backup verify', work: () => backup('verify') });
  await run({ name: 'keys and hashes', work: () => checkContents(cluster.members, keys, load) });
}

function lengthenLog(leader: MemberProcess): Promise<void> {
  return withClient(leader, async (client) => {
    while ((await client.call(RPC.status)).raftIndex < ENTRIES_MIN)
      await Promise.all(Array.from({ length: 200 }, () => client.call(RPC.deleteRange, { key: 'nothing' })));
  });
}

async function killLeader(cluster: Cluster, listens: Listens): Promise<void> {
  const leader = await cluster.leader();
  await leader.kill();
  await start(leader, listens);
}

/** A follower loses its disk. The new member takes its place in `loaded`. */
async function replace(cluster: Cluster, loaded: MemberProcess[], listens: Listens): Promise<void> {
  const [leader, old] = [await cluster.leader(), await cluster.follower()];
  const { memberId } = await statusOf(old);
  await old.kill();
  cluster.members.splice(cluster.members.indexOf(old), 1);
  const member = await cluster.recruit('m4');
  await withClient(leader, async (client) => {
    await persistently(() =>
      client.call(RPC.memberRemove, { ID: BigInt(memberId).toString(16).padStart(16, '0') }),
    );
    await persistently(() => client.call(RPC.memberAdd, { peerURLs: [member.peerUrl] }));
  });
  loaded[loaded.indexOf(old)] = member;
  await Promise.all([start(member, listens), removeData(old.options.dataDir)]);
  assert.ok(
    await isAboveZero(member, 'etcd_network_snapshot_receive_success'),
    'the new member got no snapshot',
  );
}

async function isAboveZero(member: MemberProcess, metric: string): Promise<boolean> {
  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  return new RegExp(`^${metric}\\S* [1-9]`, 'm').test(metrics);
}

/** Resolves at the member's first linearizable read. */
async function start(member: MemberProcess, listens: Listens): Promise<void> {
  member.spawn();
  const answers = (): Promise<boolean> =>
    fetch(`${member.clientUrl}/version`).then(
      (response) => response.text().then(() => true),
      () => false,
    );
  await member.until('it answers', answers, PATIENCE_MS);
  listens(member);
  await untilFirstRead(member, PATIENCE_MS);
}

/** Resolves when every member has removed the rows. A sweep that went on would count as time of the next phase. */
async function compact(cluster: Cluster): Promise<void> {
  const leader = await cluster.leader();
  const { revision } = await statusOf(leader);
  await withClient(leader, (client) => client.call(RPC.compact, { revision, physical: true }));
  for (const member of cluster.members) {
    const hasSwept = (): Promise<boolean> => isAboveZero(member, 'etcd_debugging_mvcc_db_compaction_last');
    await member.until('it has removed the rows', hasSwept, PATIENCE_MS);
  }
}
