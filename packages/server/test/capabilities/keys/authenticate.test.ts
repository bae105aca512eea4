/** A sign-in whose user is signed out while the password is compared. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { AUTHENTICATION_TRIES_MAX } from '../../../src/capabilities/keys/calls/limits.ts';
import { etcdCalls, type IdentityChecks } from '../../../src/capabilities/keys/etcd-calls.ts';
import { call, OPTIONS } from './fake-calls.ts';
import { FakeService } from './fake-service.ts';

/** Signs in with the password `old`. During each comparison, the user gets the next of `passwords`. Here a password is its own hash. */
async function signIn(...passwords: string[]) {
  const seen = { comparisons: 0, tokens: 0 };
  let passwordHash = 'old';
  const facts = {
    isEnabled: true,
    revision: 1,
    user: () => ({ passwordHash }),
    rights: {
      isOutdated: ({ authRevision }: { authRevision: number }): boolean => authRevision < facts.revision,
    },
  };
  const verify = async ({ password }: { password: string }, hash: string) => {
    const next = passwords[seen.comparisons++];
    if (next !== undefined) {
      passwordHash = next;
      facts.revision++;
    }
    return password === hash;
  };
  const tokens: Pick<IdentityChecks['tokens'], 'issue'> = {
    issue: (_user, _revision, done) => done({ kind: 'issued', token: `token ${++seen.tokens}` }),
  };
  const service = new FakeService();
  service.auth = (completion) => completion.complete({ kind: 'authKnown', facts: facts as never });
  const protocol = etcdCalls(service, OPTIONS, {
    passwords: { verify },
    tokens,
  } as unknown as IdentityChecks);
  const request = ['etcdserverpb.AuthenticateRequest', { name: 'ann', password: 'old' }] as const;
  const made = call({ service, protocol }, 'Auth/Authenticate', request);
  while (made.answers.length === 0) await setImmediate();
  return { ...seen, answer: made.answer };
}

test('A7 a password that is replaced while it is compared gets no token', async () => {
  const { comparisons, tokens, answer } = await signIn('new');
  assert.deepEqual([comparisons, tokens], [2, 0]);
  assert.match(answer, /authentication failed/);
});

test('A7 a password that is still right is compared again, a limited number of times', async () => {
  const once = await signIn('old');
  assert.deepEqual([once.comparisons, once.tokens], [2, 1]);
  const always = await signIn(...Array<string>(AUTHENTICATION_TRIES_MAX).fill('old'));
  assert.deepEqual([always.comparisons, always.tokens], [AUTHENTICATION_TRIES_MAX, 0]);
  assert.match(always.answer, /revision of auth store is old/);
});
