/** The tests of tenants.test.ts share one cluster, which runs Raft there and Multi-Paxos here. */
process.env['SYNOD_TEST_PROTOCOL'] = 'paxos';
await import('./tenants.test.ts');
