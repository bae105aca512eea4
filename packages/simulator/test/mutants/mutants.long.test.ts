/** The long form of mutants.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./mutants.test.ts');
