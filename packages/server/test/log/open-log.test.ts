/** Lines of the log: JSON with etcd's field names, text if configured, levels, several outputs. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { LogConfig } from '../../src/base/log/open-log.ts';
import { openLog } from '../../src/base/log/open-log.ts';

function directory(context: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'synod-log-'));
  context.after(() => rmSync(path, { recursive: true }));
  return path;
}

const MODULE = new URL('../../src/base/log/open-log.ts', import.meta.url).href;

/** Runs a program with a log in its own process. When it has ended, all lines are in the files. */
function withLog(config: LogConfig, program: string): void {
  const opened = `import { openLog } from ${JSON.stringify(MODULE)}; const log = openLog(${JSON.stringify(config)});`;
  const args = ['--disable-warning=ExperimentalWarning', '--input-type=module', '-e', opened + program];
  assert.equal(spawnSync(process.execPath, args, { stdio: 'inherit' }).status, 0);
}

/** The lines of a file after one log call of each level. */
function linesAt(context: TestContext, config: Pick<LogConfig, 'level' | 'format'>): string[] {
  const path = join(directory(context), 'log');
  withLog(
    { ...config, outputs: [path] },
    `log.debug('a debug line');
     log.info('an info line', { 'member-id': '8e9e05c52164694d', took: 3 });
     log.warn('a warning');
     log.error('an error');`,
  );
  return readFileSync(path, 'utf8').trimEnd().split('\n');
}

test('json: level, ts and msg, named as in etcd, and the facts', (context) => {
  const lines = linesAt(context, { level: 'info', format: 'json' });
  assert.equal(lines.length, 3);
  const { ts, ...rest } = JSON.parse(lines[0]!) as Record<string, unknown>;
  assert.deepEqual(rest, {
    level: 'info',
    msg: 'an info line',
    'member-id': '8e9e05c52164694d',
    took: 3,
  });
  assert.match(String(ts), /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
});

test('a level logs lines of that level and above', (context) => {
  const levels = (level: LogConfig['level']) =>
    linesAt(context, { level, format: 'json' }).map((line) => (line === '' ? '' : JSON.parse(line).level));
  assert.deepEqual(levels('debug'), ['debug', 'info', 'warn', 'error']);
  assert.deepEqual(levels('warn'), ['warn', 'error']);
  assert.deepEqual(levels('error'), ['error']);
});

test('console: text for people, without colours in a file', (context) => {
  const lines = linesAt(context, { level: 'info', format: 'console' });
  assert.match(
    lines[0]!,
    /^\[\d\d:\d\d:\d\d\.\d{3}\] INFO: an info line \{"member-id":"8e9e05c52164694d","took":3\}$/,
  );
  assert.equal(lines.length, 3);
  assert.doesNotMatch(lines.join('\n'), new RegExp(String.fromCharCode(27)));
});

test('several outputs get the same lines', (context) => {
  const path = directory(context);
  const outputs = [join(path, 'a'), join(path, 'b')];
  withLog({ level: 'info', format: 'json', outputs }, "log.info('both');");
  for (const output of outputs) assert.equal(JSON.parse(readFileSync(output, 'utf8')).msg, 'both');
});

test('appends to an existing file', (context) => {
  const path = join(directory(context), 'log');
  for (const message of ['first life', 'second life'])
    withLog({ level: 'info', format: 'json', outputs: [path] }, `log.info('${message}');`);
  assert.equal(readFileSync(path, 'utf8').trimEnd().split('\n').length, 2);
});

test('a file that cannot be opened is an error at the start', (context) => {
  const path = directory(context);
  assert.throws(() => openLog({ level: 'info', format: 'json', outputs: [path] }), /EISDIR/);
  assert.throws(() => openLog({ level: 'info', format: 'json', outputs: [join(path, 'no', 'x')] }), /ENOENT/);
});

test('no line has the password of a URL or a connection string', (context) => {
  const path = join(directory(context), 'log');
  withLog(
    { level: 'info', format: 'json', outputs: [path] },
    `const url = 'http://ann:s3cret@host'; log.warn(url, { url, urls: [url], check: { url } });
     log.warn("PGPASSWORD=s3cret host=h password=s3cret user=u", { setting: "a.b='password=''my s3cret'' port=1'" });`,
  );
  const text = readFileSync(path, 'utf8');
  assert.equal(text.match(/ann:\*{3}@host/g)?.length, 4);
  assert.match(text, /host=h password=\*{3} user=u/);
  assert.doesNotMatch(text, /s3cret/);
});
