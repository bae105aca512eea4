/** Runs a file's only test in a process with its own mounts, an empty environment, and no network but loopback. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';

export function isolatedTest(
  { filename }: ImportMeta,
  title: string,
  body: (t: TestContext) => Promise<void>,
): void {
  const env = { PATH: process.env['PATH'], SYNOD_TEST_ISOLATED: 'true', AWS_EC2_METADATA_DISABLED: 'true' };
  const failureOf = (...command: string[]) =>
    promisify(execFile)('unshare', ['-rnm', 'sh', '-c', 'ip link set lo up && exec "$@"', '-', ...command], {
      env,
    }).then(
      () => undefined,
      ({ message, stdout }) => new Error(message + stdout),
    );
  test(title, async (t) => {
    if (process.env['SYNOD_TEST_ISOLATED']) return await body(t);
    if (await failureOf('true')) return t.skip('this system lets no test create namespaces');
    assert.ifError(await failureOf(process.execPath, filename));
  });
}
