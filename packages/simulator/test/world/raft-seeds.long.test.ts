/** The long form of raft-seeds.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./raft-seeds.test.ts');
