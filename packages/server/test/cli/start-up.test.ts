/** What a start must not load or compile. `npm run cost -- start.rows` counts how much it loads and runs. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { ready } from './ready-member.ts';
import { run } from './synod-process.ts';

interface StartReport {
  /** URLs of files and names of built-in modules, in loading order. */
  readonly modules: readonly string[];
}

const ROOT = new URL('../../../../', import.meta.url).href;
const PRELOAD = import.meta.resolve('./start-report.mjs');

/** Makes processes of `synod` report at exit what they loaded. */
class Reports {
  readonly environment: Readonly<Record<string, string>>;
  private readonly file: string;
  private readonly cache: string;

  constructor(context: TestContext) {
    const directory = scratchDirectory(context);
    this.file = join(directory, 'report.json');
    this.cache = join(directory, 'compile-cache');
    this.environment = {
      NODE_OPTIONS: `--import=${PRELOAD}`,
      START_REPORT: this.file,
      NODE_COMPILE_CACHE: this.cache,
    };
  }

  /** The files of the compile cache, with their times. Node writes one again if it could not use it. */
  compiled(): string[] {
    return readdirSync(this.cache, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => `${name} ${statSync(join(parentPath, name)).mtimeMs}`);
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

test('a member loads only what it needs, and a later start does not compile it again', {
  skip: 'NODE_DISABLE_COMPILE_CACHE' in process.env && 'the compile cache is off, as for coverage',
}, async (context) => {
  const reports = new Reports(context);
  const start = async (): Promise<StartReport> => {
    const { member } = await ready(context, reports.environment);
    member.child.kill('SIGTERM');
    assert.equal((await member.ended).code, 0);
    return reports.last();
  };
  await start();
  const compiled = reports.compiled();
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
  assert.ok(compiled.length > ownFiles(second), `${compiled.length} files in the cache`);
  const kept = new Set(reports.compiled());
  assert.deepEqual(
    compiled.filter((file) => !kept.has(file)),
    [],
  );
});

test('a client command loads no library', async (context) => {
  const { port } = await ready(context);
  const reports = new Reports(context);
  const line = ['get', 'key', `--endpoints=127.0.0.1:${port}`];
  const { code, stderr } = await run(context, line, reports.environment);
  assert.equal(code, 0, stderr);
  assert.deepEqual(libraries(reports.last()), []);
});
