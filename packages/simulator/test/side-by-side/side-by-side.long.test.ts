/** The long form of side-by-side.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./side-by-side.test.ts');
