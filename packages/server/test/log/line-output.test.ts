/**
 * Output of a process whose reader stops, ends or never existed: the process goes on, and its last lines are written.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';

const MODULE = new URL('../../src/base/log/line-output.ts', import.meta.url).href;
/** More lines than a pipe, a socket and the queue can hold together. */
const LINES = 40_000;
const LINE_BYTES = 100;
const LIMIT = { timeout: 300_000 };

const PROGRAM = `
  import { openLineOutput } from ${JSON.stringify(MODULE)};
  const place = process.argv[1] === '2' ? 2 : process.argv[1];
  const output = openLineOutput(place, {
    noticeOf: (dropped) => 'missing ' + dropped + '\\n',
    onGone: () => process.send?.('gone'),
  });
  const say = (from, to) => {
    for (let at = from; at < to; at++) output.write(String(at).padEnd(${LINE_BYTES - 1}, '.') + '\\n');
  };
`;

/** Runs a program that can call `say(from, to)`, and answers over its channel. */
function run(
  context: TestContext,
  place: string,
  program: string,
  stderr: 'pipe' | number = 'pipe',
): ChildProcess {
  const args = [
    '--disable-warning=ExperimentalWarning',
    '--input-type=module',
    '-e',
    PROGRAM + program,
    place,
  ];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'inherit', stderr, 'ipc'] });
  context.after(() => child.kill('SIGKILL'));
  return child;
}

function directory(context: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'synod-lines-'));
  context.after(() => rmSync(path, { recursive: true }));
  return path;
}

/** The numbers of the lines. A notice is the negative count of missing lines. */
function numbers(said: string): number[] {
  return said
    .trimEnd()
    .split('\n')
    .map((line) => (line.startsWith('missing ') ? -Number(line.slice(8)) : Number.parseInt(line, 10)));
}

/** Checks that all lines from 0 to `count` are there in order, or covered by notices of the right size. */
function assertAccounted(found: readonly number[], count: number): void {
  let next = 0;
  for (const number of found) {
    if (number < 0) next += -number;
    else assert.equal(number, next++);
  }
  assert.equal(next, count);
}

test(
  'a reader that stops does not block the process; a notice marks where lines are missing',
  LIMIT,
  async (context) => {
    const child = run(
      context,
      '2',
      `say(0, ${LINES}); process.send('went on'); process.on('message', () => { say(${LINES}, ${LINES + 1}); process.exit(); });`,
    );
    assert.deepEqual(await once(child, 'message'), ['went on', undefined]);
    const said = text(child.stderr!);
    child.send('end');
    const found = numbers(await said);
    assertAccounted(found, LINES + 1);
    assert.ok(
      found.some((number) => number < 0),
      'nothing was dropped',
    );
    assert.equal(found.at(-1), LINES);
  },
);

test('lines written just before the end arrive through a socket', LIMIT, async (context) => {
  const child = run(context, '2', 'say(0, 5_000); process.exit(3);');
  const [said, [code]] = await Promise.all([text(child.stderr!), once(child, 'exit')]);
  assertAccounted(numbers(said), 5_000);
  assert.equal(code, 3);
});

test('a process ends even if its reader never reads', LIMIT, async (context) => {
  const child = run(context, '2', `say(0, ${LINES}); process.exit(3);`);
  const [code] = await once(child, 'exit');
  assert.equal(code, 3);
});

test('the end of a reader is reported once, and the process goes on', LIMIT, async (context) => {
  const child = run(context, '2', "process.on('message', () => { say(0, 10); process.send('went on'); });");
  child.stderr!.destroy();
  await once(child.stderr!, 'close');
  child.send('write');
  assert.deepEqual(await once(child, 'message'), ['gone', undefined]);
  assert.deepEqual(await once(child, 'message'), ['went on', undefined]);
});

test(
  'a named pipe: the process starts without a reader, continues when the pipe is full, and a reader gets all lines',
  LIMIT,
  async (context) => {
    const path = join(directory(context), 'pipe');
    assert.equal(spawnSync('mkfifo', [path]).status, 0);
    const child = run(
      context,
      path,
      "say(0, 5_000); process.send('went on'); process.on('message', () => process.exit());",
    );
    assert.deepEqual(await once(child, 'message'), ['went on', undefined]);
    const reader = spawn('cat', [path], { stdio: ['ignore', 'pipe', 'inherit'] });
    await once(reader.stdout!, 'readable');
    child.send('end');
    assertAccounted(numbers(await text(reader.stdout!)), 5_000);
  },
);

test(
  'a file gets all lines in order, including the last ones, and is appended to',
  LIMIT,
  async (context) => {
    const path = join(directory(context), 'file');
    for (const program of [
      'say(0, 1); say(1, 300); process.exit();',
      'say(300, 301); say(301, 5_000); process.exit();',
    ])
      await once(run(context, path, program), 'exit');
    assertAccounted(numbers(readFileSync(path, 'utf8')), 5_000);
  },
);

test('standard error in a file: continues where the shell stopped', LIMIT, async (context) => {
  const path = join(directory(context), 'file');
  const descriptor = openSync(path, constants.O_WRONLY | constants.O_CREAT);
  writeSync(descriptor, '0\n');
  await once(run(context, '2', 'say(1, 2); say(2, 3_000); process.exit();', descriptor), 'exit');
  closeSync(descriptor);
  assertAccounted(numbers(readFileSync(path, 'utf8')), 3_000);
});
