/** Queues and topics on placed groups: what `placed.test.ts` leaves out. */
import { LOSS, REQUESTS, testScenes, UPKEEP } from './placed-scenes.ts';

testScenes('raft', { ...UPKEEP, ...LOSS });
testScenes('paxos', { ...REQUESTS, ...LOSS });
