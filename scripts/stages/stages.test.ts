/** The tiers leave out no test, and a run of stages reports failures and goes on after an interruption. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { selectedFiles } from '../test-selection.ts';
import { type FileKind, isLong, kindOf, ROOT, testFiles } from '../test-tiers.ts';
import { PassedSteps, sourceIn } from './passed-steps.ts';
import { STAGES } from './stage-list.ts';
import { runStages, type Stage, type StageParts } from './stage-run.ts';

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

/** The tests of the examples, each with the file that runs it. */
const EXAMPLES = {
  'examples/worker.test.ts': 'scripts/package.test.ts',
  'examples/booking/hall.test.ts': 'packages/lab/interop/member/library-booking.test.ts',
  'examples/orders/shop.test.ts': 'packages/lab/test/examples/orders.test.ts',
  'examples/sqlite/sqlite-machine.test.ts': 'packages/lab/test/examples/sqlite.test.ts',
  'examples/sqlite/simulation.test.ts': 'packages/lab/test/examples/sqlite-simulation.long.test.ts',
};

function filesOf(command: string): string[] {
  if (command.endsWith('test:package'))
    return JSON.parse(read('package.json')).scripts['test:package'].split(' ');
  if (command.includes('test:interop')) return [`packages/lab/${command.split(' ').at(-1)}`];
  if (command.startsWith('node --test ')) return command.split(' ').slice(2);
  if (command === 'npm test') return selectedFiles({ words: [], kind: 'quick' });
  const [isTest, kind = 'long', noPure, words = ''] =
    /npm test -- --(?:kind (\w+)|long)( --no-pure)?(?: --one-protocol)?(.*)/.exec(command) ?? [];
  if (!isTest) return [];
  return selectedFiles({
    words: words.match(/\S+/g) ?? [],
    kind: kind as FileKind,
    pure: noPure ? false : undefined,
  });
}

function leftOut(files: readonly string[], stages: readonly Stage[]): string[] {
  const run = new Set(stages.flatMap(({ steps }) => steps.flatMap(({ command }) => filesOf(command))));
  for (const [example, runner] of Object.entries(EXAMPLES))
    if (run.has(runner) && read(runner).includes(basename(example))) run.add(example);
  return files.filter((file) => !run.has(file));
}

test('every test file of the repository is in a tier', () => {
  const files = globSync('**/*.{test,spec}.{ts,tsx,mts,js,mjs,cjs}', {
    cwd: ROOT,
    exclude: ['**/node_modules', 'dist'],
  });
  assert.ok(files.length > testFiles().length);
  const missing = leftOut(files, STAGES.all);
  assert.deepEqual(
    missing,
    [],
    `No tier runs ${missing}. Name it packages/*/test/**/*.test.ts, or give it a step in stage-list.ts.`,
  );
});

test('of the files that need only Node, CI leaves out only long ones and searches of the simulator', () => {
  for (const file of leftOut(testFiles(), STAGES.ci))
    assert.ok(isLong(file) || (kindOf(file) === 'searches' && file.startsWith('packages/simulator/')), file);
});

test('no background stage has installs, since they would not run', () => {
  for (const { name, isBackground, installs } of Object.values(STAGES).flat())
    assert.ok(!(isBackground && installs), name);
});

function scratch(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-stages-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

function parts(t: TestContext): StageParts {
  return { logDirectory: scratch(t), passedSteps: undefined, interruption: t.signal, say() {} };
}

function stageOf(commands: string[], more: Partial<Stage> = {}): Stage {
  return { name: 'stage', steps: commands.map((command) => ({ command })), ...more };
}

async function run(t: TestContext, commands: string[], more: Partial<StageParts & Stage> = {}) {
  const [result] = await runStages([stageOf(commands, more)], { ...parts(t), ...more });
  return result!.steps;
}

test('the exit code decides a step, its closing line counts its tests, and a failure stops no other step', async (t) => {
  const progress = 'echo 1 of 2 files: 3 passed, 0 failed, 1 skipped';
  const results = await run(t, ['false', 'no-such-program', progress, 'echo 7 passed, 0 failed, 2 skipped']);
  assert.deepEqual(
    results.map(({ passed, failed, skipped }) => `${passed} ${failed} ${skipped}`),
    ['0 1 0', '0 1 0', '1 0 0', '7 0 2'],
  );
});

test('a failed step keeps the names of its failed tests, and its last lines without those of progress', async (t) => {
  const script = join(scratch(t), 'fail');
  const progress = 'for n in $(seq 200); do echo "  $n s  1 of 2 files: 3 passed, 1 failed, 0 skipped"; done';
  writeFileSync(script, `echo "✖ a test"; echo "  its cause"; ${progress}; exit 1`);
  const [result] = await run(t, [`sh ${script}`]);
  assert.deepEqual(result!.failure, { tests: ['✖ a test'], lastLines: '✖ a test\n  its cause\n' });
});

test('a failed install fails its stage', async (t) => {
  const results = await run(t, ['true'], { installs: ['false'] });
  assert.deepEqual(
    results.map(({ command, failed }) => [command, failed]),
    [['false', 1]],
  );
});

test('a background stage waits for the installs of the next stage, and runs although they fail', async (t) => {
  const made = join(scratch(t), 'made');
  const stages = [
    stageOf([`ls ${made}`], { isBackground: true }),
    stageOf(['true'], { installs: ['sleep 0.1', `touch ${made}`, 'false'] }),
  ];
  const results = await runStages(stages, parts(t));
  assert.deepEqual(
    results.map(({ steps }) => steps.map(({ failed }) => failed)),
    [[0], [1]],
  );
});

test('a background stage, the next stage and the installs of the stage after that run at once', async (t) => {
  const directory = scratch(t);
  const names = ['background', 'next', 'install'];
  // Each program ends only when all three have begun.
  writeFileSync(
    join(directory, 'meet'),
    `touch "$1"; until ls ${names.join(' ')}; do sleep 0.01; done; touch "$1-ended"`,
  );
  const former = process.cwd();
  process.chdir(directory);
  const stages = [
    stageOf(['sh meet background'], { isBackground: true }),
    stageOf(['sh meet next']),
    stageOf(['ls next-ended install-ended'], { installs: ['sh meet install'] }),
  ];
  const results = await runStages(stages, parts(t)).finally(() => process.chdir(former));
  assert.deepEqual(
    results.map(({ steps }) => steps.map(({ passed }) => passed)),
    [[1], [1], [1]],
  );
});

test('after an interruption, only the steps that passed on the same source are skipped', async (t) => {
  const file = join(scratch(t), 'passed');
  const commands = ['true', 'false', 'echo interrupted', 'echo last'];
  const on = (source: string, acceptsOtherSources = false) => ({
    passedSteps: new PassedSteps({ file, source, acceptsOtherSources }),
  });
  const ran = async (more: Partial<StageParts>) =>
    (await run(t, commands, more)).filter(({ source }) => source === undefined).map(({ command }) => command);
  const interrupter = new AbortController();
  const say = (text: string) => text.includes('interrupted') && interrupter.abort();
  await ran({ ...on('old'), interruption: interrupter.signal, say });
  appendFileSync(file, '\n{"command":"cut sh');
  assert.deepEqual(await ran(on('old')), commands.slice(1));
  assert.deepEqual(await ran(on('new', true)), ['false']);
  assert.deepEqual(await ran(on('new')), commands);
});

const NEEDS_GIT = { skip: spawnSync('git', ['--version']).status !== 0 && 'needs git' };

test('a commit, an edit and a new file each make another source', NEEDS_GIT, (t) => {
  const cwd = scratch(t);
  const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' };
  const git = (words: string) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test', ...words.split(' ')], {
      cwd,
      env,
      stdio: 'pipe',
    });
  const write = (text: string) => () => writeFileSync(join(cwd, 'a file'), text);
  const commit = () => ['add .', 'commit --allow-empty -m change'].map((words) => git(words));
  git('init');
  const sources = [commit, write('1'), write('2'), commit, write('3')].map((change) => {
    change();
    return sourceIn(cwd);
  });
  assert.equal(new Set(sources).size, 5);
  assert.equal(sourceIn(cwd), sources.at(-1));
});
