/** The long form of corruption-checks.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./corruption-checks.test.ts');
