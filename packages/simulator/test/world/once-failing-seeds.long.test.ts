/** The long form of once-failing-seeds.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./once-failing-seeds.test.ts');
