/** A real member whose disk hangs: health says so, and the member can be stopped. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { SynodProcess } from '../cli/synod-process.ts';

test('HE1: health reports a store and a journal that hang, and SIGTERM ends the member', async (t) => {
  const directory = scratchDirectory(t);
  const [clients, peers] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const member = new SynodProcess(
    t,
    [
      'start',
      `--data-dir=${directory}/data`,
      `--listen-client-urls=${clients}`,
      `--advertise-client-urls=${clients}`,
      `--listen-peer-urls=${peers}`,
    ],
    { NODE_OPTIONS: `--import=${import.meta.resolve('./hang-disk.ts')}`, HANG_DIRECTORY: directory },
  );
  const synod = (line: string) => run([`--endpoints=${clients}`, ...line.split(' ')]);
  const says = (text: RegExp) =>
    until(async () => text.test((await synod('health --command-timeout=30s')).stdout), { everyMs: 1_000 });
  await member.line(/ready to serve/);
  await says(/^Healthy/);

  writeFileSync(join(directory, 'store'), '');
  assert.equal((await synod('put a 1')).code, 0);
  await says(/^Degraded[\s\S]*has not finished a write to the store of group 0/);

  writeFileSync(join(directory, 'journal'), '');
  assert.notEqual((await synod('put a 2 --command-timeout=7s')).code, 0);
  assert.equal((await fetch(`${clients}/health`)).status, 503);
  await says(/^Failing/);

  member.child.kill('SIGTERM');
  await member.ended;
  assert.match(member.said, /has not stopped within 45 s/);
});
