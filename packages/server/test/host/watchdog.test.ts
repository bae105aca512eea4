/** PG7, with a process that stands for the member and `sleep` for PostgreSQL. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { spawnWatched } from '../../src/host/watchdog.ts';

const MEMBER = `
  import childProcess from 'node:child_process';
  import { syncBuiltinESMExports } from 'node:module';
  import { spawnWatched } from '${new URL('../../src/host/watchdog.ts', import.meta.url)}';
  const { spawn } = childProcess;
  let spawnsLeft = Number(process.argv[1]);
  childProcess.spawn = (...args) => {
    const child = spawn(...args);
    if (--spawnsLeft === 0) process.kill(process.pid, 'SIGKILL');
    return child;
  };
  syncBuiltinESMExports();
  spawnWatched(['sh', '-c', 'echo runs; exec sleep 100'], 'KILL', { outputs: [1] });`;

/** Resolves when the program has ended too, because it shares the member's output. */
async function killMember(afterSpawns: number): Promise<void> {
  const member = spawn(process.execPath, ['--input-type=module', '--eval', MEMBER, `${afterSpawns}`]);
  member.stdout.on('data', () => member.kill('SIGKILL'));
  await until('the program has ended', () => member.stdout.closed && member.signalCode === 'SIGKILL');
}

describe('a watched program', { skip: process.platform === 'win32' }, () => {
  test('ends if its member is killed before the watchdog starts', () => killMember(1));
  test('ends if its member is killed just after the watchdog has started', () => killMember(2));
  test('ends if its member is killed while it runs', () => killMember(Number.POSITIVE_INFINITY));

  test('keeps its process id, its arguments and its exit code', async () => {
    const child = spawnWatched(['sh', '-c', 'echo "$$ $0"; exit 3', '$HOME *'], 'KILL', {
      outputs: ['pipe'],
    });
    const [output, [code]] = await Promise.all([child.stdout!.toArray(), once(child, 'close')]);
    assert.deepEqual([output.join(''), code], [`${child.pid} $HOME *\n`, 3]);
  });
});
