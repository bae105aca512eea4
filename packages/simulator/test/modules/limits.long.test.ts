/** The long form of limits.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./limits.test.ts');
