/** Which sessions a member opens to try the needs of a database, over a fake server and a fake clock. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { NeedTrials } from '../../../src/capabilities/postgres/checks/need-trials.ts';
import { SqlFailure } from '../../../src/capabilities/postgres/wire/messages.ts';
import { SqlConnection } from '../../../src/capabilities/postgres/wire/sql-connection.ts';

const SERVER = { checkRunning() {}, memberStartup() {}, directory: { programs: {}, connect() {} } } as never;
const TRIAL_MS = 100;

/** Each letter is a need, and each capital a library. `fail` gives the error of a trial. */
async function tryAll(t: TestContext, letters: string, fail: (letter: string) => Error | undefined) {
  let nowMs = 1;
  t.mock.method(performance, 'now', () => nowMs);
  const rows = [...letters].map((letter) => {
    const library = /[A-Z]/.test(letter) ? letter : '';
    return [letter, 'package', letter, library, Buffer.from(letter).toString('hex')];
  });
  const sessions: string[] = [];
  t.mock.method(SqlConnection, 'open', async () => {
    sessions.push('');
    return {
      query: async () => rows,
      row: async () => ['/nowhere', '/nowhere'],
      async exchange(request: Buffer) {
        const letter = request.toString('latin1', 5, 6);
        sessions.push(sessions.pop() + letter);
        nowMs += TRIAL_MS;
        const error = fail(letter);
        if (error !== undefined) throw error;
        return [];
      },
      close() {},
    };
  });
  const trials = new NeedTrials(() => ({}) as never);
  trials.know([{ oid: '5', name: 'shop', startupName: 'shop', locale: 'C C' }]);
  await trials.step(SERVER, 'primary');
  return { sessions: sessions.filter(Boolean), lacks: trials.lacks.map(({ key }) => key) };
}

test('needs share a session for half a second, and each library has its own', async (t) => {
  const missing = (letter: string) =>
    letter === 'c' ? new SqlFailure('22023', 'no such locale') : undefined;
  assert.deepEqual(await tryAll(t, 'abXcdYefgh', missing), {
    sessions: ['abcdef', 'X', 'Y', 'gh'],
    lacks: ['c'],
  });
});

for (const error of [new Error('the connection has closed'), new SqlFailure('57P01', 'terminating')])
  test(`no further need is tried in a session after "${error.message}"`, async (t) => {
    assert.deepEqual(await tryAll(t, 'abcd', (letter) => (letter === 'b' ? error : undefined)), {
      sessions: ['ab', 'cd'],
      lacks: [],
    });
  });
