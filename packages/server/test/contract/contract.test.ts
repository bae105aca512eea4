/** Runs the capabilities that need only Node through the contract. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { CAPABILITY_CLIENTS } from './capability-clients.ts';
import { checkContract } from './contract.ts';

test('every capability has a client for the contract', () => {
  assert.deepEqual(
    [...Object.keys(CAPABILITY_CLIENTS), 'postgres'],
    CAPABILITIES.map(({ name }) => name),
  );
});

test('the contract of capabilities', { concurrency: true }, async (t) => {
  await Promise.all(
    PROTOCOLS.map((protocol) =>
      t.test(protocol, { concurrency: false }, (t) => checkContract(t, protocol, CAPABILITY_CLIENTS)),
    ),
  );
});
