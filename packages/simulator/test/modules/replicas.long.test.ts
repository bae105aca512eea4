/** The long form of replicas.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./replicas.test.ts');
