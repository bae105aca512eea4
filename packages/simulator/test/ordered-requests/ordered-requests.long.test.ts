/** The long form of ordered-requests.test.ts. */
import { searchLong } from '../effort.ts';

searchLong();
await import('./ordered-requests.test.ts');
