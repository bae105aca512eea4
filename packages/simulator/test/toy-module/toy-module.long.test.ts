/** The long form of toy-module.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./toy-module.test.ts');
