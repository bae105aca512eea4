/**
 * Locks a data directory, prints the result as a line of JSON, and keeps the lock until the process ends. For
 * directory-lock.test.ts.
 *
 *     node lock-holder-process.ts DIRECTORY
 */
import { lockDataDirectory } from '../../src/storage/node-disk-lock.ts';

const result = lockDataDirectory(process.argv[2]!);
process.stdout.write(`${JSON.stringify(result.ok ? 'held' : result.error)}\n`);
if (result.ok) setInterval(() => result.lock, 60_000);
