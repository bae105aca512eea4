/** Runs `trust.ts` in namespaces of its own. */
import { test } from 'node:test';
import { AS_SCRIPT, runScript } from './script-test.ts';

test(
  'S3 programs and a browser trust the cluster by the manual, also while its certificate is renewed',
  AS_SCRIPT,
  (t) => runScript(t, 'trust.ts'),
);
