/** The consensus protocols that a test of whole clusters runs on: both, unless SYNOD_TEST_PROTOCOL names one. */
import assert from 'node:assert/strict';

const chosen = process.env['SYNOD_TEST_PROTOCOL'];

export const PROTOCOLS = (['raft', 'paxos'] as const).filter((protocol) => !chosen || protocol === chosen);
assert.ok(PROTOCOLS.length > 0, `SYNOD_TEST_PROTOCOL is ${chosen}. Set it to raft or paxos.`);
