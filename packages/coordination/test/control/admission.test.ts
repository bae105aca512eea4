/** A new member's request for its role. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { askForRole } from '../../src/control/managed/admission.ts';

test('a member that the leader cannot reach is told to check its firewall, unless it has been removed meanwhile', async () => {
  const ask = (listed: object | undefined) =>
    askForRole(
      {
        cluster: {
          knownLeader: 'a',
          service: { memberId: 'b' },
          machine: { directory: { member: () => listed } },
        },
        members: { ask: () => Promise.reject(new Error('no answer')) },
      } as never,
      undefined,
    );
  await assert.rejects(ask({ peerUrls: ['https://b:2380'] }), /cannot connect to https:\/\/b:2380.*firewall/);
  await ask(undefined);
});
