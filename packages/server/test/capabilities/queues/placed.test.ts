/** Queues and topics on placed groups. The long test runs each scene with the other protocol. */
import { REQUESTS, testScenes, UPKEEP } from './placed-scenes.ts';

testScenes('raft', REQUESTS);
testScenes('paxos', UPKEEP);
