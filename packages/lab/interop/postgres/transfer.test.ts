/** A new member fetches the database while it is written to (PG12). */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { askMember } from '../../../server/src/capabilities/postgres/commands/status.ts';
import {
  eventually,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skipLong,
  synodPostgres,
  valueAt,
} from './cluster.ts';
import { addMegabytes, replaceMember, SteadyWriter } from './growth.ts';

const manifestOf = (member: PostgresMember) =>
  JSON.parse(readFileSync(member.pathOf('archive/manifest.json'), 'utf8'));

function linesOf(member: PostgresMember, text: string): { bytes: number }[] {
  return member
    .log()
    .split('\n')
    .filter((line) => line.includes(text))
    .map((line) => JSON.parse(line));
}

test('PG12 a transfer outlasts a kill of its receiver and a hand-over, and ends in a small snapshot', {
  skip: skipLong,
  timeout: SUITE_TIMEOUT_MS,
}, async (context) => {
  const cluster = await PostgresCluster.prepare();
  const writer = new SteadyWriter(cluster);
  context.after(() => Promise.all([writer.stop(), cluster.destroy()]));
  const primary = await cluster.start();
  const [firstBase] = globSync(primary.pathOf('archive/*.base'));
  for (let step = 0; step < 8; step++) await addMegabytes(cluster.url, 25);
  await eventually('a new base copy replaces the first', () => !existsSync(firstBase!));
  const [next, old] = cluster.others(await cluster.settled());
  const recruit = await replaceMember(cluster, old!, 'm4');
  recruit.spawn();

  await eventually('the first round', async () => manifestOf(recruit).incoming.copy.arrivedBytes > 0);
  await recruit.kill();
  const { content, incoming } = manifestOf(recruit);
  assert.equal(content.base, undefined, 'the kill has interrupted the transfer');
  await eventually('the hand-over', () => synodPostgres('hand-over', next!.name, '--url', cluster.url));
  await addMegabytes(cluster.url, 25);
  recruit.spawn();
  await eventually('the snapshot', () => manifestOf(recruit).content.base);
  assert.equal(manifestOf(recruit).content.baseName, incoming.copy.baseName);
  await cluster.settled();
  assert.equal(linesOf(recruit, "fetches PostgreSQL's base copy").length, 0, 'it has not begun anew');
  const sizes = linesOf(recruit, 'received a snapshot').map(({ bytes }) => bytes);
  assert.ok(sizes.length > 0 && Math.max(...sizes) < 2 ** 24, `snapshots of ${sizes} bytes`);
  await eventually('m4 takes over', () => synodPostgres('hand-over', 'm4', '--url', cluster.url));
  await writer.verify();
  const count = 'select count(*) / (select count(*) from sample) from bulk';
  assert.equal(await valueAt(recruit.url, count), '225');
});

test('a base copy gives way to a hand-over, and a member and a witness that are far behind fetch a newer one', {
  skip: skipLong,
  timeout: SUITE_TIMEOUT_MS,
}, async (context) => {
  const cluster = await PostgresCluster.prepare();
  const writer = new SteadyWriter(cluster);
  context.after(() => Promise.all([writer.stop(), cluster.destroy()]));
  const primary = await cluster.start();
  const [next, away] = cluster.others(primary);
  const awayLsn = await away!.metric('wal_position_bytes');
  await away!.stop();
  while (globSync(primary.pathOf('archive/*.base')).length < 2) await addMegabytes(cluster.url, 2);
  await eventually('the hand-over', () =>
    askMember({ url: next!.url }, { kind: 'handOver', to: next!.name }),
  );
  assert.match(primary.log(), /put off a base copy/);
  for (let step = 0; step < 5; step++) await addMegabytes(cluster.url, 25);
  for (const member of [primary, next!])
    await eventually('the old WAL is dropped', () => manifestOf(member).content.firstLsn > awayLsn + 2 ** 24);
  away!.spawn();
  await eventually('the status shows the transfer', async () =>
    /MiB are left/.test(JSON.stringify(await askMember({ url: next!.url }, { kind: 'status' }))),
  );
  await cluster.settled();
  assert.equal(linesOf(away!, "fetches PostgreSQL's base copy").length, 1);
  await writer.verify();

  const witness = await replaceMember(cluster, away!, 'm4');
  Object.assign(witness.options, { extraFlags: ['--witness=true'] });
  witness.spawn();
  await eventually('the witness has the archive', () => manifestOf(witness).content.base);
  assert.equal(linesOf(witness, "fetches PostgreSQL's base copy").length, 1);
});
