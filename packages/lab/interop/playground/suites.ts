/** What the suites of the playground need, and when they run. */
import type { SuiteFolder } from '../suite-list.ts';

export const SUITES: SuiteFolder = { suites: { playground: { isSample: true } } };
