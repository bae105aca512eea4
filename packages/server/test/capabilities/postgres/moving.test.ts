/** How the sessions of a hand-over share their work. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MOVE_TURN_MS, MOVES_MAX } from '@synod/coordination/postgres/limits.ts';
import { TraitReadings } from '../../../src/capabilities/postgres/moving/database-traits.ts';
import { MoveTurns } from '../../../src/capabilities/postgres/moving/move-turns.ts';
import { PrimaryRouter } from '../../../src/capabilities/postgres/proxy/router.ts';

/** Sessions of databases with an unlogged table, whose reading is one request. */
function sessions() {
  const readings = new TraitReadings();
  const readers: string[] = [];
  const ask = (session: string, database: string, idleSinceMs: number) => {
    const exchange = async () => {
      readers.push(session);
      if (session === 'broken') throw new Error('the connection has ended');
      return [[], []];
    };
    return readings.of(database, { exchange } as never, idleSinceMs);
  };
  return { ask, readers };
}

test('PG8 idle sessions share a reading of their database, unless it began before they were idle', async () => {
  const { ask, readers } = sessions();
  await Promise.all([ask('a', 'shop', 0), ask('b', 'shop', 0), ask('c', 'blog', 0)]);
  const nowMs = performance.now();
  await Promise.all([ask('d', 'shop', 0), ask('e', 'shop', nowMs), ask('f', 'shop', nowMs)]);
  assert.deepEqual(readers, ['a', 'c', 'e']);
});

test('a session that fails in the reading ends alone', async () => {
  const { ask, readers } = sessions();
  const outcomes = await Promise.allSettled(['broken', 'a', 'b'].map((name) => ask(name, 'shop', 0)));
  assert.deepEqual(
    outcomes.map(({ status }) => status),
    ['rejected', 'fulfilled', 'fulfilled'],
  );
  assert.deepEqual(readers, ['broken', 'a']);
});

test('a few sessions move at a time, and those that hang make way', async ({ mock }) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  const turns = new MoveTurns();
  for (let count = 0; count < MOVES_MAX; count++) void turns.run(() => new Promise(() => {}));
  const next = turns.run(async () => 'moved');
  assert.equal(await Promise.race([next, nextTurn('waits')]), 'waits');
  mock.timers.tick(MOVE_TURN_MS);
  assert.equal(await next, 'moved');
});

test('a session that has reached a replaced primary goes on to the next', async () => {
  const archive = { state: { reign: 1, phase: 'serving' } };
  const streams: PassThrough[] = [];
  const openSession = async () => {
    archive.state = { reign: 2, phase: 'serving' };
    streams.push(new PassThrough());
    return streams.at(-1);
  };
  const parts = { archive, self: 'self', changes: { next: nextTurn } };
  const router = new PrimaryRouter({ parts, primary: { openSession }, patienceMs: 60_000 } as never);
  const { stream, reign } = await router.toPrimary(new PassThrough(), {} as never, {} as never);
  assert.deepEqual([reign, streams.indexOf(stream as PassThrough), streams[0]?.writable], [2, 1, false]);
});
