/** What the suites of the playground need, and when they run. */
import { installChromium } from '../../harness/chromium.ts';
import type { SuiteFolder } from '../suite-list.ts';

export const SUITES: SuiteFolder = { install: installChromium };
