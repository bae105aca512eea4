/** The nemesis fails a run for every exit and error of a member that no fault explains. Short scripts stand in for members. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { target } from '../../harness/target.ts';
import { Life } from '../../nemesis/cluster/life.ts';
import { Watchdog } from '../../nemesis/cluster/watchdog.ts';

const error = (message: string): string => `echo '{"level":"error","msg":"${message}"}'`;

const CASES: readonly (readonly [title: string, script: string, outcome: RegExp])[] = [
  ['an exit after the announced error passes', `${error('no space')}; exit 1`, /^passed$/],
  ['a silent exit fails', 'exit 0', /ended with 0/],
  ['a kill by somebody else fails', 'kill -9 $$', /ended with SIGKILL/],
  ['another error fails', `${error('lost')}; ${error('no space')}`, /logged an error.*lost/],
  ['an uncaught exception always fails', error('ended by a fault of its own: no space'), /logged an error/],
];

for (const [title, script, outcome] of CASES)
  test(`on a full disk, ${title}`, async (context) => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-life-'));
    context.after(() => rmSync(directory, { recursive: true }));
    const watchdog = new Watchdog(60);
    const life = new Life(
      {
        name: 'm1',
        target: { ...target, command: 'sh', leadingArguments: ['-c', script] },
        dataDir: directory,
        logFile: join(directory, 'm1.log'),
        clientPort: 0,
        peerPort: 0,
        clusterToken: '',
        initialMembers: [],
        extraFlags: [],
        commandPrefix: [],
      },
      watchdog,
    );
    life.excuse(/no space/);
    assert.match(
      await Promise.race([watchdog.failed, life.untilEnded()]).then(() => 'passed', String),
      outcome,
    );
  });

test('a wait that never ends fails the run', async () => {
  await assert.rejects(
    new Watchdog(0.01).until('a leader', () => false),
    /gave up after waiting .* for a leader/,
  );
});
