/** An action is reached only as its declaration allows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ownService } from '@synod/client/own-calls.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { answered, OwnCalls, requireRights } from '../../src/host/own-calls.ts';

const SERVICE = ownService<{ open(input: object): object; closed(input: { name: string }): object }>({
  name: 'toy',
  actions: {
    open: { access: 'user', audit: 'none' },
    closed: { access: 'root', quorumRound: 'always', needs: { name: 'text' }, audit: ['name'] },
  },
});

/** The user has lost the root role, which the member learns only by a quorum round. */
function callsOf(isRootNow: boolean) {
  let isRoot = true;
  const rights = {
    hasLeader: true,
    accessRefusal: () => (isRoot ? undefined : { code: 'permissionDenied' }),
    ask(_module: unknown, quorumRound: boolean, look: () => void) {
      if (quorumRound) isRoot = isRootNow;
      look();
    },
  };
  const calls = new OwnCalls(() => rights as never);
  calls.serve(SERVICE, () => ({ open: () => ({}), closed: (input) => input }));
  return (action: string, input: unknown) => calls.call({ service: 'toy', action, input, caller: undefined });
}

test('rights are checked after the declared read, and before the input', async () => {
  const call = callsOf(false);
  await assert.rejects(call('closed', {}), /needs the root role/);
  assert.deepEqual(await call('open', {}), {});
});

test('an undeclared action and an input without its fields reach no handler', async () => {
  const call = callsOf(true);
  await assert.rejects(call('constructor', {}), /the actions of toy are open, closed/);
  await assert.rejects(call('closed', { name: 1 }), /needs a text as `name`/);
  await assert.rejects(call('closed', null), /needs a text as `name`/);
  assert.deepEqual(await call('closed', { name: 'n' }), { name: 'n' });
});

test('A5 a caller that was signed out is told to sign in again, not that it lacks a right', () => {
  const reason = { code: 'authRevisionOld' } as const;
  const signInAgain = { status: STATUS.unauthenticated, message: /sign in again/ };
  assert.throws(() => requireRights(reason, 'a right'), signInAgain);
  assert.throws(() => answered({ kind: 'failure', reason }), signInAgain);
});
