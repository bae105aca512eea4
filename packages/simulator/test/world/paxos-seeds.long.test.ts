/** The long form of paxos-seeds.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./paxos-seeds.test.ts');
