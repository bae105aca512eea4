/** Backups that the cluster takes itself, and what it knows of them. */

import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { persistently, until } from '@synod/network/test/until.ts';
import type { Host } from '../../src/host/host.ts';
import { EMPTY_TARGET } from '../../src/services/backup/backup-problem.ts';
import { backupFindings } from '../../src/services/backup/taking/backup-findings.ts';
import type { BackupEvent } from '../../src/services/backup/taking/backup-history.ts';
import { expectationsOf, isDue } from '../../src/services/backup/taking/backup-schedule.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { accepted, refused } from '../config/read.ts';
import { CAPABILITY_CLIENTS } from '../contract/capability-clients.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';
import { backUp, PLAN, temporaryDirectory } from './test-backups.ts';

const HOUR_MS = 3_600_000;
const event = (atMs: number, more: Partial<BackupEvent> = {}): BackupEvent => ({
  ...{ id: `${atMs}`, atMs, target: '/t', member: 'm1', isScheduled: true, bytes: 1, writtenBytes: 1 },
  ...more,
});

test('a backup is due after its interval, and sooner after a failure', () => {
  const failure = (atMs: number) => event(atMs, { problem: 'no room' });
  for (const [events, dueMs] of [
    [[event(0)], HOUR_MS],
    [[event(9, { isScheduled: false }), event(8, { target: '/other' }), event(0)], HOUR_MS],
    [[failure(5), event(0)], 10_005],
    [[failure(7), failure(6), failure(5)], 40_007],
  ] as const)
    assert.deepEqual([isDue(events, PLAN, dueMs - 1), isDue(events, PLAN, dueMs)], [false, true]);
  for (const events of [
    [{ ...failure(5), target: '/mistyped' }, event(0)],
    [event(6, { isScheduled: false }), failure(5)],
    [event(HOUR_MS)],
  ])
    assert.ok(isDue(events, PLAN, 7));
});

test('a missing backup is looked for until it is back, or a backup by hand takes its place', () => {
  const events = [
    event(3, { isScheduled: false }),
    event(2, { report: { missingId: '1', troubles: [] } }),
    event(1),
  ];
  assert.partialDeepStrictEqual(expectationsOf(events, '/t', 'm1'), { mayCreate: false });
  assert.deepEqual(expectationsOf(events, '/t', 'm2'), {
    mayCreate: true,
    expectedIds: ['3', '1'],
    lastId: '3',
    lastCheck: { damaged: [] },
  });
  assert.deepEqual(expectationsOf(events.slice(0, 1), '/t', 'm1').expectedIds, []);
  const report = { troubles: [] };
  for (const newest of [
    { bytes: 0, problem: EMPTY_TARGET },
    { member: 'm2', report },
  ])
    assert.equal(expectationsOf([event(2, newest), event(1, { report })], '/t', 'm3').mayCreate, false);
});

test('health warns of no backup, an overdue one, and a failed schedule', () => {
  const problems = (
    events: BackupEvent[],
    nowMs: number,
    settings: object = { schedule: PLAN, ageMsMax: 100 },
  ) => backupFindings(events, settings, nowMs).map(({ severity, problem }) => `${severity}: ${problem}`);
  assert.deepEqual(problems([], 0), ['warning: The cluster has no backup.']);
  assert.deepEqual(problems([], 0, {}), []);
  assert.deepEqual(problems([event(0)], 100), []);
  assert.match(problems([event(HOUR_MS)], 0).join(), /lies in the future/);
  assert.match(
    problems([event(90, { isScheduled: false, problem: 'it lacks files' }), event(0)], 101).join(),
    /overdue/,
  );
  assert.deepEqual(problems([event(2, { isScheduled: false }), event(1, { problem: 'no room' })], 3), [
    'warning: The last scheduled backup failed at m1: no room',
  ]);
});

test('the flags are checked at the start', () => {
  assert.deepEqual(accepted('').backups, { schedule: undefined, ageMsMax: 168 * HOUR_MS });
  assert.equal(accepted('--backup-target=/t --backup-interval=1h').backups.ageMsMax, 2 * HOUR_MS);
  assert.equal(accepted('--backup-warning-age=0').backups.ageMsMax, undefined);
  assert.ok(accepted('--backup-target=s3://bucket').backups.schedule);
  const withoutKey = '--backup-target=/t --backup-key-file=/lost';
  assert.match(refused(withoutKey).message, /cannot be read/);
  assert.equal(accepted(withoutKey, { hasData: true }).backups.schedule?.keyFile, '/lost');
  assert.match(refused('--backup-target=/t --backup-keep=7d').message, /--backup-keep.*last=3,daily=7/);
  assert.match(refused('--backup-target=/t --backup-interval=0').message, /at least 1s/);
});

test('the leader takes backups, keeps some, reports a failure, and its successor goes on', async (t) => {
  const target = join(temporaryDirectory(t), 'target');
  writeFileSync(target, 'not a directory');
  const hosts = new Map<string, Host>();
  const cluster = await TestCluster.started(t, {
    backups: { schedule: { ...PLAN, target, intervalMs: 1_000 }, ageMsMax: HOUR_MS },
    electionTimeoutMs: 1_000,
    onHost: (host) => hosts.set(host.config.name, host),
  });
  const hostOf = ({ config }: TestMember): Host => hosts.get(config.name)!;
  const problemsAt = async (member: TestMember) =>
    (await Promise.all(hostOf(member).checks.ofCluster.map((check) => check(false))))
      .flat()
      .map(({ problem }) => problem)
      .join();
  const metric = async ({ running }: TestMember, name: string) => {
    const page = await (await fetch(`http://127.0.0.1:${running!.clientPorts[0]}/metrics`)).text();
    return Number(new RegExp(`^synod_backup_${name} (.*)$`, 'm').exec(page)![1]);
  };
  const { leader, followers } = await cluster.roles(cluster.members[0]!);
  const follower = followers[0]!;
  await until(async () =>
    /scheduled backup failed.*not a directory.*has no backup/.test(await problemsAt(follower)),
  );
  const failures = await Promise.all(cluster.members.map((member) => metric(member, 'failures_total')));
  assert.ok(Math.max(...failures) >= 1);
  const tasks = await Promise.all(Array.from(hosts.values(), (host) => host.tasks.list()));
  assert.ok(tasks.flat().some(({ lastError }) => /not a directory/.test(lastError?.message ?? '')));

  rmSync(target);
  await until(async () => !/backup/.test(await problemsAt(follower)));
  const byHand = await backUp(follower, target);
  await cluster.stop(leader);
  const takers = async (): Promise<string[]> => {
    const { stdout } = await run(['backup', 'list', target, '-w', 'json']);
    return JSON.parse(stdout).backups.map(({ id, member }: typeof byHand) =>
      id === byHand.id ? 'hand' : member,
    );
  };
  const others = `(${followers.map(({ config }) => config.name).join('|')})`;
  await until(async () => new RegExp(`^hand,${others},${others}$`).test((await takers()).join()));

  const lastSeconds = await metric(follower, 'last_verified_timestamp_seconds');
  assert.ok(lastSeconds > byHand.takenAtMs / 1000);
  await Promise.all(followers.map((member) => cluster.stop(member)));
  await cluster.start(follower);
  assert.ok((await metric(follower, 'last_success_timestamp_seconds')) >= lastSeconds);
});

test('a schedule saves the rest if no member serves a group, and counts that as a failure', async (t) => {
  const target = temporaryDirectory(t);
  const { options, write } = CAPABILITY_CLIENTS['files']!;
  const cluster = await TestCluster.started(t, { ...options, size: 1 });
  const member = cluster.members[0]!;
  await persistently(() => write(member, 'thing'));
  await cluster.stop(member);
  Object.assign(member.config, {
    capabilities: { keys: {} },
    backups: { schedule: { ...PLAN, target }, ageMsMax: HOUR_MS },
  });
  await (await cluster.start(member)).ready;
  const health = async () =>
    (await run([`--endpoints=127.0.0.1:${member.running!.clientPorts[0]}`, 'health'])).stdout;
  await until(async () => /backup failed at m1: it lacks the group files/.test(await health()));
  assert.match(await health(), /has no backup/);
  assert.equal((await run(['backup', 'verify', target])).code, 0);
});

test('a schedule works in a sandbox that forbids a change of priority', async (t) => {
  const [target, sandbox] = [temporaryDirectory(t), join(temporaryDirectory(t), 'sandbox.cjs')];
  writeFileSync(sandbox, `require('os').setPriority = () => { throw new Error('EPERM'); };`);
  const schedule = { ...PLAN, target, variables: { NODE_OPTIONS: `--require=${sandbox}` } };
  await TestCluster.started(t, { size: 1, backups: { schedule, ageMsMax: HOUR_MS } });
  await until(async () => (await run(['backup', 'verify', target])).code === 0);
});
