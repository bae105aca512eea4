/** When the proxy takes a session for idle, and which sessions it refuses to move. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SessionTracker } from '../../../src/capabilities/postgres/moving/session-tracker.ts';
import {
  executeMessages,
  message,
  parseMessage,
  READY,
  SYNC,
} from '../../../src/capabilities/postgres/wire/messages.ts';

test('a session is idle only between transactions, wherever its bytes are split', () => {
  const tracker = new SessionTracker();
  tracker.answers.scan(READY);
  assert.equal(tracker.isIdle, true);
  const requests = [parseMessage('', 'select 1'), executeMessages('', []), SYNC, message('Q', 'begin')];
  const answers = [message('D', READY), READY, message('Z', Buffer.from('T'))];
  for (const [scanner, messages] of [
    [tracker.requests, requests],
    [tracker.answers, answers],
    [tracker.requests, [message('Q', 'commit')]],
  ] as const)
    for (const byte of Buffer.concat(messages)) {
      scanner.scan(Buffer.of(byte));
      assert.equal(tracker.isIdle, false);
    }
  tracker.answers.scan(READY);
  assert.equal(tracker.isIdle, true);
});

test('a Sync that PostgreSQL ignores during COPY is not waited for', () => {
  const copying = (): SessionTracker => {
    const tracker = new SessionTracker();
    tracker.answers.scan(READY);
    tracker.requests.scan(
      Buffer.concat([parseMessage('', 'copy t from stdin'), executeMessages('', []), SYNC]),
    );
    tracker.answers.scan(message('G'));
    return tracker;
  };
  const tracker = copying();
  tracker.requests.scan(Buffer.concat([message('d', '1'), message('c')]));
  tracker.answers.scan(message('C', 'COPY 1'));
  assert.equal(tracker.isIdle, false, 'the commit comes with the next Sync');
  tracker.requests.scan(SYNC);
  tracker.answers.scan(READY);
  assert.equal(tracker.isIdle, true);

  // A COPY that fails before it reads anything leaves the Sync to be answered.
  const failed = copying();
  failed.answers.scan(Buffer.concat([message('E'), READY]));
  failed.requests.scan(Buffer.concat([message('c'), SYNC, message('Q', 'select')]));
  failed.answers.scan(Buffer.concat([READY, message('C', 'SELECT 1')]));
  assert.equal(failed.isIdle, false);
});

function namesAfter(...requests: readonly (string | Buffer)[]): string[] {
  const tracker = new SessionTracker();
  for (const one of requests) tracker.requests.scan(typeof one === 'string' ? parseMessage('s', one) : one);
  tracker.belongings();
  return [...tracker.trail.names];
}

const BOUND = 'select set_config($2::text, $1, false)';

test('PG8 the names of custom parameters are found in SQL and in bound values', () => {
  for (const sql of [
    'SET App.id = 1',
    'set session "app.id" to 1',
    'set /* why */ "app"."id" = 1',
    "select set_config('jit', 'off', false), pg_catalog.set_config('app.id', $1, $2)",
    "do 'begin perform set_config(''app.id'', ''1'', false); end'",
  ])
    assert.deepEqual(namesAfter(sql), ['app.id'], sql);
  for (const sql of ['set local app.id = 1', "select set_config(f(x), ')', true)", 'update t set a = t.b'])
    assert.deepEqual(namesAfter(sql), [], sql);
  const binds = ['a.b', 'TimeZone', 'c.d'].map((name) => executeMessages('s', ['x.y', name]));
  assert.deepEqual(namesAfter(BOUND, ...binds), ['a.b', 'c.d']);
  const unnamed = (sql: string, name: string) => [parseMessage('', sql), executeMessages('', ['', name])];
  assert.deepEqual(namesAfter(...unnamed(BOUND, 'a.b'), ...unnamed('select $1, $2', 'c.d')), ['a.b']);
});

test('PG8 a session that may have set what cannot be read is not moved', () => {
  for (const requests of [
    ["select set_config('app.' || x, '1', false)"],
    ['select set_config(x, f(1, true), false)'],
    ["do $$ begin execute 'set app.x' || y || ' = 1'; end $$"],
    ["do $$ begin execute format('set %s = 1', x); end $$"],
    [`prepare p as ${BOUND}`],
    [BOUND, message('Q', "execute s('1', 'app.id')")],
    [BOUND, message('B', '', 's', Buffer.of(0))],
    [BOUND, ...Array.from({ length: 1_001 }, (_, at) => executeMessages('s', ['', `a.b${at}`]))],
  ])
    assert.throws(() => namesAfter(...requests), /custom parameter/, String(requests[0]));
  assert.throws(() => namesAfter(BOUND, executeMessages('s', ['0.5', 'Seed'])), /random seed/);
});
