/** The long form of shrink.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./shrink.test.ts');
