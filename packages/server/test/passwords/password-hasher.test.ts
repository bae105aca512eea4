/** Passwords are hashed and verified outside the main loop (A14). */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  PasswordHasher,
  type PasswordHasherOptions,
  type PasswordTry,
} from '../../src/base/passwords/password-hasher.ts';
import { SignInPace } from '../../src/base/passwords/sign-in-pace.ts';

const LIMIT = { timeout: 300_000 };

function hasherOf(t: TestContext, options: Partial<PasswordHasherOptions> = {}): PasswordHasher {
  const hasher = new PasswordHasher({ cost: 4, ...options });
  t.after(() => hasher.stop());
  return hasher;
}

const hash = (hasher: PasswordHasher, password: string): Promise<string | undefined> =>
  new Promise((resolve) => hasher.hash(password, resolve));
const matches = (
  hasher: PasswordHasher,
  password: string,
  of: string | undefined,
): Promise<boolean | undefined> => hasher.verify({ user: 'u', password, address: '10.0.0.1' }, of);

test('only the password matches its hash', LIMIT, async (t) => {
  const hasher = hasherOf(t);
  const made = await hash(hasher, 'pässword');
  assert.match(made!, /^\$2[aby]\$04\$/);
  assert.equal(await matches(hasher, 'pässword', made), true);
  assert.equal(await matches(hasher, 'password', made), false);
  assert.equal(await matches(hasher, '', made), false);
  // Made by a real etcd for the password "x": hashes can be moved between the two.
  const foreign = '$2a$10$cEYUKMwkAubxNa.BMewmHOmOdg.bhGj0.E4DUIVGIADsn2RUtTEgu';
  assert.equal(await matches(hasher, 'x', foreign), true);
});

test('a right password is not compared again, and counts only with its own hash', LIMIT, async (t) => {
  const hasher = hasherOf(t);
  const [old, changed] = [await hash(hasher, 'old'), await hash(hasher, 'new')];
  assert.equal(await matches(hasher, 'old', old), true);
  assert.equal(await matches(hasher, 'old', changed), false);
  await hasher.stop();
  assert.equal(await matches(hasher, 'old', old), true, 'it needs no worker');
  assert.equal(await matches(hasher, 'old', changed), false, 'nor does a wrong one');
  assert.equal(await matches(hasher, 'other', changed), undefined);
});

test(
  'A7 for an unknown user no password matches, after the same time as a wrong password',
  LIMIT,
  async (t) => {
    const hasher = hasherOf(t);
    for (const password of ['', 'x', '.'.repeat(53)])
      assert.equal(await matches(hasher, password, undefined), false);
  },
);

test('A14 the main loop keeps running while passwords are hashed', LIMIT, async (t) => {
  // At this cost one hash takes far longer than a turn of the main loop.
  const hasher = hasherOf(t, { cost: 10, workersMax: 1 });
  await hash(hasher, 'first, so that the worker is there');
  let turns = 0;
  let over = false;
  const turn = (): void => {
    turns++;
    if (!over) setImmediate(turn);
  };
  turn();
  await hash(hasher, 'second');
  over = true;
  assert.ok(turns > 100, `${turns} turns`);
});

test('A14 tasks beyond the limit are refused, and the others are answered', LIMIT, async (t) => {
  const hasher = hasherOf(t, { workersMax: 1, waitingMax: 2 });
  const answers = await Promise.all(Array.from({ length: 5 }, (_, i) => hash(hasher, `${i}`)));
  // One is being processed, two wait.
  assert.deepEqual(
    answers.map((answer) => answer !== undefined),
    [true, true, true, false, false],
  );
});

test('waiting tasks fail when the hasher stops', LIMIT, async (t) => {
  const hasher = hasherOf(t, { workersMax: 1 });
  const waiting = [hash(hasher, 'a'), hash(hasher, 'b')];
  await hasher.stop();
  assert.deepEqual(await Promise.all(waiting), [undefined, undefined]);
  assert.equal(await hash(hasher, 'c'), undefined);
});

test('a task that kills its worker fails, and the next one gets a new worker', LIMIT, async (t) => {
  const hasher = hasherOf(t, { workersMax: 1 });
  assert.equal(await matches(hasher, 'x', 7 as unknown as string), undefined);
  assert.match((await hash(hasher, 'x'))!, /^\$2/);
});

/** In the order of their answers. */
function answersOf(hasher: PasswordHasher, tries: readonly (PasswordTry & { of: string | undefined })[]) {
  const answers: string[] = [];
  const done = tries.map(async ({ of, ...tried }) =>
    answers.push(`${tried.user} ${await hasher.verify(tried, of)}`),
  );
  return { answers, done };
}

test('AD9 copies of an application need one comparison, from any number of addresses', LIMIT, async (t) => {
  // A second comparison would be refused.
  const hasher = hasherOf(t, { workersMax: 1, waitingMax: 1 });
  const of = await hash(hasher, 'right');
  const tries = Array.from({ length: 600 }, (_, at) => ({
    user: 'u',
    password: 'right',
    address: `10.0.0.${at % 3}`,
    of,
  }));
  const { answers, done } = answersOf(hasher, tries);
  await Promise.all(done);
  assert.deepEqual(new Set(answers), new Set(['u true']));
});

test(
  'AD9 tries whose clients have left are dropped, and another user does not wait behind the rest',
  LIMIT,
  async (t) => {
    const hasher = hasherOf(t, { workersMax: 1 });
    const of = await hash(hasher, 'right');
    const guess = (at: number) => ({
      user: `guess${at}`,
      password: `${at}`,
      address: '10.0.0.1',
      of: undefined,
      isGone: () => at >= 20,
    });
    const root = { user: 'root', password: 'right', address: '10.0.0.1', of };
    const { answers, done } = answersOf(hasher, [...Array.from({ length: 40 }, (_, at) => guess(at)), root]);
    await Promise.all(done);
    assert.ok(answers.indexOf('root true') <= 2, `${answers}`);
    assert.equal(answers.filter((answer) => answer.endsWith('undefined')).length, 20);
  },
);

test('AD9 a guesser is refused, even with the right password, and nobody else is', LIMIT, async (t) => {
  const hasher = hasherOf(t);
  const of = await hash(hasher, 'right');
  const signIn = (password: string, address: string, user = 'u') =>
    hasher.verify({ user, password, address }, of);
  assert.equal(await signIn('right', '10.0.0.1'), true);
  for (const address of ['10.0.0.1', '10.0.0.2'])
    for (let at = 0; at < 30; at++) void signIn(`${at}`, address);
  assert.equal(await signIn('right', '10.0.0.2'), undefined);
  assert.equal(await signIn('right', '10.0.0.1'), true, 'it has shown the password before');
  assert.equal(await signIn('right', '10.0.0.2', 'other'), true);
  assert.equal(await signIn('right', '10.0.0.3'), true);
});

test('AD9 after a few wrong passwords each answer waits longer, until the sender pauses', () => {
  let nowMs = 0;
  const pace = new SignInPace(() => nowMs);
  const waits = (isRight: boolean, length: number) =>
    Array.from({ length }, () => pace.after('sender', isRight));
  assert.deepEqual(new Set(waits(true, 100)), new Set([0]));
  assert.deepEqual(waits(false, 7), [0, 0, 0, 0, 0, 1_000, 2_000]);
  assert.deepEqual(waits(true, 2), [3_000, 3_000]);
  nowMs += 10_000;
  assert.deepEqual(waits(false, 1), [0]);
});
