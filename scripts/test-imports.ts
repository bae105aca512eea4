/** Runs the test files that are its arguments in one process. Each becomes a suite, so its hooks apply only to its own tests. */
import { suite, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

// Some tests wait for timers that do not keep a process alive. The parent ends a process that hangs.
const keepAlive = setInterval(() => {}, 60_000);
for (const file of process.argv.slice(2)) {
  void suite(file, () => import(pathToFileURL(file).href));
  // A suite cannot be awaited. This empty test runs after it, and tells test-process.ts that the file has ended.
  await test(file);
  // Results leave the process only between turns of the event loop, and tests that only compute need no turn.
  await nextTurn();
}
clearInterval(keepAlive);
