/** Types the commands of docs/tutorial.md into one shell, and compares their output with the page. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { eventually } from '@synod/network/test/until.ts';
import { MAIN_FILE } from '../cli/synod-process.ts';

const PAGE = readFileSync(new URL('../../../../docs/tutorial.md', import.meta.url), 'utf8');
const FIRST_PORT = 4379;

test('every command of the tutorial prints what the page shows', { timeout: 300_000 }, async (t) => {
  const firstPort = await freePortsFrom([...Array(30).keys()]);
  const steps = PAGE.replace(/\b4[34]\d\d\b/g, (port) => String(Number(port) - FIRST_PORT + firstPort))
    .match(/(?<=^```console\n).*?(?=^```)/gms)!
    .flatMap((block) => block.split(/^\$ /m).slice(1));
  assert.equal(steps.length, PAGE.match(/^\$ /gm)!.length);
  const type = openShell(t);
  for (const step of steps) {
    const [command, ...shown] = step.trimEnd().split('\n') as [string, ...string[]];
    const compare = ({ code, output }: Awaited<ReturnType<typeof type>>): true => {
      assert.match(
        output(),
        patternOf(shown),
        `The page shows:\n$ ${step}\nThe command printed:\n${output()}`,
      );
      assert.equal(code, shown[0]?.startsWith('Degraded') ? 1 : 0, command);
      return true;
    };
    // A reader is slower than an election, and waits for a member in the background.
    if (command === 'synod health') await eventually(command, async () => compare(await type(command)));
    else {
      const result = await type(command);
      if (command.endsWith('&')) await eventually(command, async () => compare(result));
      else compare(result);
    }
  }
});

/** `…` matches any lines if it stands alone, and otherwise a part of its line. */
function patternOf(shown: readonly string[]): RegExp {
  const lines = shown.map((line) =>
    line === '…' ? '(.*\n)*' : `${line.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.+')}\n`,
  );
  return new RegExp(`^\n*${lines.join('')}$`);
}

function openShell(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  writeFileSync(join(directory, 'synod'), `#!/bin/sh\nexec '${process.execPath}' '${MAIN_FILE}' "$@"\n`, {
    mode: 0o755,
  });
  const env = { ...process.env, PATH: `${directory}:${process.env['PATH']}` };
  const shell = spawn('bash', ['--norc'], { cwd: directory, env, stdio: ['pipe', 'pipe', 'ignore'] });
  shell.stdin.write("trap 'kill -9 $(jobs -p); wait' EXIT\n");
  t.after(async () => {
    if (shell.kill()) await once(shell, 'exit');
    rmSync(directory, { recursive: true, force: true });
  });
  let count = 0;
  return async (command: string) => {
    const file = join(directory, `output-${count++}`);
    shell.stdin.write(`{ ${command}\n} </dev/null >'${file}' 2>&1; echo $?\n`);
    const code = Number(await once(shell.stdout, 'data'));
    // Bash reports a killed job whenever it notices.
    return { code, output: () => readFileSync(file, 'utf8').replace(/^bash: .* synod init .*\n/m, '') };
  };
}
