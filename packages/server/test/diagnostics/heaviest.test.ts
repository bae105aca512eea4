/** The tables of `synod top` and of the dashboard's view Load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { ALL_AFTER, type Key, type KeySpan } from '@synod/coordination';
import type { Heaviest } from '@synod/dashboard/glance/heaviest.ts';
import { glanceLines } from '../../src/cli/top/glance-lines.ts';
import { largestPrefixes } from '../../src/services/diagnostics/largest-prefixes.ts';
import { summedTables } from '../../src/services/diagnostics/summed-tables.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { DashboardClient } from '../dashboard/dashboard-client.ts';

test('root sees who loads the cluster, and another user sees the rest of top', async (t) => {
  const page = await DashboardClient.started(t);
  const endpoint = `--endpoints=127.0.0.1:${page.member.running!.clientPorts[0]}`;
  const as = (user: string, ...line: string[]) =>
    run([endpoint, `--user=${user}:secret`, '--dial-timeout=1m', ...line]);
  await page.synod('user add root:secret', 'user grant-role root root', 'user add ann:secret');
  await page.synod('put a\x1b/1 x', 'put a\x1b/2 x', 'auth enable');
  const top = (user: string) => as(user, 'top', '--interval=100ms', '-w', 'json');

  const ofAnn = JSON.parse((await top('ann')).stdout);
  assert.deepEqual([ofAnn.members[0].name, ofAnn.heaviest], ['m1', undefined]);
  const { users, addresses, prefixes, missing }: Heaviest = JSON.parse((await top('root')).stdout).heaviest;
  assert.ok(users.some(({ name, requestsPerSecond }) => name === 'ann' && requestsPerSecond > 0));
  assert.ok(addresses.some(({ name }) => name === '127.0.0.1'));
  assert.deepEqual([prefixes, missing], [[{ prefix: 'a\\x1b/', keys: 2 }], []]);
  assert.deepEqual((await (await page.signedIn('root')).call('load', {})).prefixes, prefixes);
});

test('the load of threads adds up, and its lines fit the terminal', () => {
  const row = (name: string, busyShare: number) => ({ name, busyShare, requestsPerSecond: 10 });
  const threads = [[row('a', 0.4), row('é\x1b', 0.25)], [row('é\x1b', 0.25)]];
  const tables = summedTables(threads.map((users) => ({ users, addresses: [], kinds: [] })));
  const heaviest = { ...tables, prefixes: [{ prefix: 'k'.repeat(99), keys: 1_000 }], missing: ['m3'] };
  assert.deepEqual(
    glanceLines({ members: [], alarms: [], heaviest }, 30).map(stripVTControlCharacters).slice(-7),
    [
      'USER   REQ/S  BUSY',
      'é\\x1b     20  50 %',
      'a         10  40 %',
      '',
      'PREFIX                    KEYS',
      `${'k'.repeat(22)}…  1,000`,
      'The load of m3 is not known.',
    ],
  );
});

test('the search finds the largest prefixes without looking at most keys', () => {
  const below = (prefix: string, count: number) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);
  const keys = [
    ...below('/registry/pods/default/', 9_000),
    ...below('/registry/nodes/', 500),
    ...below('session:', 300),
    ...below('\xff/', 200),
    ...below('small/', 5),
  ].sort() as Key[];
  const within = ({ from, to }: KeySpan) =>
    keys.filter((one) => one >= from && (to === ALL_AFTER || one < to!));
  const steps = largestPrefixes({
    *keysOf(span) {
      yield* within(span);
    },
    countOf: (span) => within(span).length,
  });
  let [step, count] = [steps.next(), 0];
  for (; !step.done; count++) step = steps.next();
  assert.deepEqual(step.value, [
    { prefix: '/registry/', keys: 9_500 },
    { prefix: '/registry/pods/default/', keys: 9_000 },
    { prefix: '/registry/nodes/', keys: 500 },
    { prefix: 'session:', keys: 300 },
    { prefix: '\\xff/', keys: 200 },
  ]);
  assert.ok(count < keys.length / 5, `${count} steps`);
});
