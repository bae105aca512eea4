/** Identifies callers by token or by certificate. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '@synod/coordination';
import { type Identity, identify } from '../../../src/capabilities/keys/calls/identity.ts';
import type { CallMetadata } from '../../../src/capabilities/keys/calls/rpc.ts';
import type { Tokens } from '../../../src/host/tokens/tokens.ts';

function called(headers: Readonly<Record<string, string>>, peerCommonName?: string): CallMetadata {
  return { metadata: (name) => headers[name], peerCommonName };
}

const TOKENS: Tokens = {
  identify: (token, done) =>
    done(
      token === 'good' || token === 'ahead'
        ? { caller: () => ({ kind: 'user', name: 'u', authRevision: token === 'good' ? 3 : 9 }) }
        : token === 'over'
          ? { caller: () => undefined }
          : undefined,
    ),
  issue: () => {},
};

function whoIs(call: CallMetadata): {
  caller?: Caller | undefined | 'invalidAuthToken';
  barriers: (() => void)[];
} {
  const seen: { caller?: ReturnType<Identity['caller']>; barriers: (() => void)[] } = { barriers: [] };
  const service = {
    authRevision: 3,
    auth: (completion: { complete(result: { kind: 'serviceFailure'; code: 'timeout' }): void }) =>
      void seen.barriers.push(() => completion.complete({ kind: 'serviceFailure', code: 'timeout' })),
  };
  identify(call, TOKENS, service, (identity) => {
    seen.caller = identity.caller();
  });
  return seen;
}

const U: Caller = { kind: 'user', name: 'u', authRevision: 3 };

test('A4 a token may be in each header that etcd reads', () => {
  assert.deepEqual(whoIs(called({ token: 'good' })).caller, U);
  assert.deepEqual(whoIs(called({ authorization: 'good' })).caller, U);
  assert.deepEqual(whoIs(called({ authorization: 'Bearer good' })).caller, U);
  assert.equal(whoIs(called({ token: 'bad', authorization: 'good' })).caller, 'invalidAuthToken');
  assert.equal(whoIs(called({ token: '' })).caller, 'invalidAuthToken');
  assert.equal(whoIs(called({ token: 'over' })).caller, 'invalidAuthToken');
  assert.equal(whoIs(called({})).caller, undefined);
});

test('A4 without a token, the certificate’s common name is the user, but not for calls through a gateway', () => {
  assert.deepEqual(whoIs(called({}, 'ann')).caller, { kind: 'user', name: 'ann', authRevision: 3 });
  assert.deepEqual(whoIs(called({ token: 'good' }, 'ann')).caller, U);
  assert.equal(whoIs(called({ token: 'bad' }, 'ann')).caller, 'invalidAuthToken');
  assert.equal(whoIs(called({ 'grpcgateway-accept': '*/*' }, 'ann')).caller, undefined);
  assert.equal(whoIs(called({}, '')).caller, undefined);
});

test('A5 a token from a later auth revision waits until this member has applied it', () => {
  const seen = whoIs(called({ token: 'ahead' }));
  assert.equal(seen.caller, undefined);
  assert.equal(seen.barriers.length, 1);
  seen.barriers[0]!();
  assert.deepEqual(seen.caller, { kind: 'user', name: 'u', authRevision: 9 });
});
