/**
 * The consensus protocols that a test of whole clusters runs on. Such tests take most of the time, so `npm test` gives each file one
 * protocol, and `npm test -- --long` the other. A run that selects files has both.
 */
const BOTH = ['raft', 'paxos'] as const;
const chosen = process.env['SYNOD_TEST_PROTOCOL'];

export const PROTOCOLS = BOTH.filter((protocol) => !chosen || protocol === chosen);
