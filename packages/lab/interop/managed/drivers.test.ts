/** Runs `drivers.ts` in namespaces of its own. */
import { test } from 'node:test';
import { AS_SCRIPT, runScript } from './script-test.ts';

test(
  'the usual drivers connect with each way to load a credentials file, and survive a member',
  AS_SCRIPT,
  (t) => runScript(t, 'drivers.ts'),
);
