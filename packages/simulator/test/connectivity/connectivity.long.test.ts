/** The long form of connectivity.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./connectivity.test.ts');
