/** The simple tokens of a member: their owners, and when they become invalid. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimpleTokens } from '@synod/coordination';
import { SIMPLE_TOKENS_MAX } from '../../src/limits.ts';

function world() {
  const state = { nowMs: 0, authRevision: 3 };
  const tokens = new SimpleTokens({
    ttlMs: 300_000,
    nowMs: () => state.nowMs,
    authRevision: () => state.authRevision,
  });
  const signedIn = (user: string, token: string): void => tokens.changed({ kind: 'signedIn', user, token });
  return { state, tokens, signedIn };
}

test('A7 a token identifies its user at the current auth revision', () => {
  const { state, tokens, signedIn } = world();
  signedIn('u', 'abc.1');
  assert.deepEqual(tokens.find('abc.1'), { kind: 'user', name: 'u', authRevision: 3 });
  state.authRevision = 5;
  assert.deepEqual(tokens.find('abc.1'), { kind: 'user', name: 'u', authRevision: 5 });
  assert.equal(tokens.find('abc.2'), undefined);
});

test('A7 a token expires if it is not used for its TTL', () => {
  const { state, tokens, signedIn } = world();
  signedIn('u', 'used.1');
  signedIn('u', 'idle.2');
  for (let i = 0; i < 4; i++) {
    state.nowMs += 299_000;
    tokens.tick();
    assert.ok(tokens.find('used.1') !== undefined);
  }
  assert.equal(tokens.count, 1);
  assert.equal(tokens.find('idle.2'), undefined);
  // Even without a tick in between.
  state.nowMs += 300_000;
  assert.equal(tokens.find('used.1'), undefined);
});

test('A7 tokens are invalid after a new password, after auth was disabled, and after a restore', () => {
  const { tokens, signedIn } = world();
  signedIn('u', 'a.1');
  signedIn('v', 'b.2');
  tokens.changed({ kind: 'signedOut', user: 'u' });
  assert.deepEqual([tokens.find('a.1') === undefined, tokens.find('b.2') === undefined], [true, false]);
  tokens.changed({ kind: 'disabled' });
  assert.equal(tokens.find('b.2'), undefined);
  signedIn('v', 'c.3');
  tokens.forgetAll();
  assert.equal(tokens.find('c.3'), undefined);
});

test('at the limit of tokens, a sign-in ends the token that was idle longest', () => {
  const { state, tokens, signedIn } = world();
  for (let at = 0; at < SIMPLE_TOKENS_MAX; at++) signedIn('u', `t.${at}`);
  state.nowMs += 1000;
  tokens.find('t.0');
  signedIn('u', 'new');
  assert.equal(tokens.count, SIMPLE_TOKENS_MAX);
  assert.deepEqual(
    ['t.0', 't.1', 't.2', 'new'].filter((text) => tokens.find(text) === undefined),
    ['t.1'],
  );
});
