/** The long form of world.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./world.test.ts');
