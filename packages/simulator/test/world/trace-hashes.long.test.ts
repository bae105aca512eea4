/** The long form of trace-hashes.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./trace-hashes.test.ts');
