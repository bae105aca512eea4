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

test('a session that may have a custom parameter is not moved', () => {
  const after = (sql: string) => (): unknown => {
    const tracker = new SessionTracker();
    tracker.requests.scan(parseMessage('name', sql));
    return tracker.belongings();
  };
  for (const sql of [
    'SET app.id = 1',
    'set session "app.id" to 1',
    'set /* why */ app.id = 1',
    'select set_config($1, $2, false)',
  ])
    assert.throws(after(sql), /custom parameter/, sql);
  for (const sql of ['set local app.id = 1', "select set_config('app.id', $1, true)", 'update t set a = t.b'])
    assert.doesNotThrow(after(sql), sql);
});
