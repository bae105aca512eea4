/**
 * Limits on the cost of a start: the files it loads, and its processor time compared with that of an empty Node process, which makes
 * the result independent of the machine. docs/internals/start-up.md has the measured figures.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { ready } from './ready-member.ts';
import { freeBasePort, run, SynodProcess, scratchDirectory } from './synod-process.ts';

interface StartReport {
  /** URLs of files and names of built-in modules, in loading order. */
  readonly modules: readonly string[];
  readonly cpuMs: number;
}

const ROOT = new URL('../../../../', import.meta.url).href;
const PRELOAD = fileURLToPath(new URL('start-report.mjs', import.meta.url));

/** Makes processes of `synod` report at exit what they loaded and how long they ran. */
class Reports {
  readonly environment: Readonly<Record<string, string>>;
  private readonly file: string;

  constructor(context: TestContext) {
    const directory = scratchDirectory(context);
    this.file = join(directory, 'report.json');
    this.environment = {
      NODE_OPTIONS: `--import=${PRELOAD}`,
      START_REPORT: this.file,
      NODE_COMPILE_CACHE: join(directory, 'compile-cache'),
    };
  }

  /** Processor time of an empty Node process. */
  emptyMs(): number {
    execFileSync(process.execPath, ['--eval', '0'], { env: { ...process.env, ...this.environment } });
    return this.last().cpuMs;
  }

  /** The report of the process that ended last. */
  last(): StartReport {
    return JSON.parse(readFileSync(this.file, 'utf8')) as StartReport;
  }
}

/** Names of the loaded third-party packages. */
function libraries({ modules }: StartReport): string[] {
  return [...new Set(modules.map((url) => /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1]))]
    .filter((name) => name !== undefined)
    .sort();
}

const ownFiles = ({ modules }: StartReport): number =>
  modules.filter((url) => url.startsWith(`${ROOT}packages/`)).length;

test('a member loads only what it needs, and later starts are faster than the first', async (context) => {
  const reports = new Reports(context);
  const start = async (): Promise<StartReport> => {
    const { member } = await ready(context, reports.environment);
    member.child.kill('SIGTERM');
    assert.equal((await member.ended).code, 0);
    return reports.last();
  };
  const first = await start();
  const second = await start();
  for (const unwanted of ['@opentelemetry/api', 'commander', 'jose', 'pino-pretty', 'bcryptjs', 'yaml'])
    assert.ok(!libraries(second).includes(unwanted), unwanted);
  assert.ok(!second.modules.some((url) => url.startsWith(`${ROOT}packages/simulator/`)), 'the simulator');
  assert.ok(!second.modules.includes('node:http2'), 'Node’s HTTP/2, which only clients need');
  assert.ok(!second.modules.includes('node:http'), 'importing it loads Node’s fetch');
  assert.deepEqual(
    second.modules.filter((url) => /\/(queue-server|consul|zookeeper)\.ts$/.test(url)),
    [],
  );
  assert.ok(ownFiles(second) <= 720, `${ownFiles(second)} files of ours`);
  const emptyMs = reports.emptyMs();
  assert.ok(second.cpuMs < 0.75 * first.cpuMs, `${second.cpuMs} ms after ${first.cpuMs} ms`);
  assert.ok(second.cpuMs < 30 * emptyMs, `${second.cpuMs} ms, and Node alone takes ${emptyMs} ms`);
});

test('a client command loads only the client, and starts in a few times the time of empty Node', async (context) => {
  const { port } = await ready(context);
  const reports = new Reports(context);
  const get = async (): Promise<StartReport> => {
    const { code, stderr } = await run(
      context,
      ['get', 'key', `--endpoints=127.0.0.1:${port}`],
      reports.environment,
    );
    assert.equal(code, 0, stderr);
    return reports.last();
  };
  await get();
  const report = await get();
  assert.deepEqual(libraries(report), []);
  assert.ok(ownFiles(report) <= 90, `${ownFiles(report)} files of ours`);
  const emptyMs = reports.emptyMs();
  assert.ok(report.cpuMs < 8 * emptyMs, `${report.cpuMs} ms, and Node alone takes ${emptyMs} ms`);
});

test('synod dev loads only a small part of a member’s code', async (context) => {
  const reports = new Reports(context);
  const port = await freeBasePort(1);
  const options = ['--members=1', `--base-port=${port}`, `--data-dir=${scratchDirectory(context)}`];
  const cluster = new SynodProcess(context, ['dev', ...options], reports.environment);
  await cluster.line(/^The cluster is ready/);
  cluster.child.kill('SIGINT');
  assert.equal((await cluster.ended).code, 0);
  const files = ownFiles(reports.last());
  assert.ok(files <= 90, `${files} files of ours`);
});
