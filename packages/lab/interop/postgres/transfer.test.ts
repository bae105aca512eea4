/** A new member fetches the database while it is written to (PG12). */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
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
  const manifest = () => JSON.parse(readFileSync(recruit.pathOf('archive/manifest.json'), 'utf8'));
  await eventually('the first round', async () => manifest().incoming.copy.arrivedBytes > 0);
  await recruit.kill();
  const { content, incoming } = manifest();
  assert.equal(content.base, undefined, 'the kill has interrupted the transfer');
  await eventually('the hand-over', () => synodPostgres('hand-over', next!.name, '--url', cluster.url));
  await addMegabytes(cluster.url, 25);
  recruit.spawn();
  await eventually('the snapshot', () => manifest().content.base);
  assert.equal(manifest().content.baseName, incoming.copy.baseName);
  await cluster.settled();
  assert.equal(linesOf(recruit, "fetches PostgreSQL's base copy").length, 1);
  const sizes = linesOf(recruit, 'received a snapshot').map(({ bytes }) => bytes);
  assert.ok(sizes.length > 0 && Math.max(...sizes) < 2 ** 24, `snapshots of ${sizes} bytes`);
  await eventually('m4 takes over', () => synodPostgres('hand-over', 'm4', '--url', cluster.url));
  await writer.verify();
  const count = 'select count(*) / (select count(*) from sample) from bulk';
  assert.equal(await valueAt(recruit.url, count), '225');
});
