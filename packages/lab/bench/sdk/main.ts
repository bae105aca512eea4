/**
 * Compares the client library with npm's `etcd3` on one cluster: `node packages/lab/bench/sdk/main.ts http://127.0.0.1:2379`. Each
 * client runs in a process of its own, in turns, and the medians are printed.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from '@synod/sdk';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { connect as connectEtcd3 } from '../../interop/keys/etcd3/client.ts';

const IN_FLIGHT = 100;
const WARM_UP_SECONDS = 1;
const SECONDS = 3;
const ROUNDS = 3;
const KEYS = 10_000;
const VALUE = 'x'.repeat(256);

interface Client {
  put(key: string): PromiseLike<unknown>;
  get(key: string): PromiseLike<unknown>;
  close(): unknown;
}

const CLIENTS: Readonly<Record<string, (endpoint: string) => Promise<Client>>> = {
  async synod(endpoint) {
    const synod = await connect(endpoint);
    return {
      put: (key) => synod.put(key, VALUE),
      get: async (key) => (await synod.get(key))?.value,
      close: () => synod.close(),
    };
  },
  async etcd3(endpoint) {
    const client = connectEtcd3([{ endpoint }]);
    return {
      put: (key) => client.put(key).value(VALUE),
      get: (key) => client.get(key).string(),
      close: () => client.close(),
    };
  },
};

interface Measured {
  readonly putsPerSecond: number;
  readonly rangesPerSecond: number;
  /** Processor time of the client. */
  readonly microsecondsPerPut: number;
  readonly microsecondsPerRange: number;
  /** Resident memory of the client's process at its end. */
  readonly mebibytes: number;
}

async function measure(name: string, endpoint: string): Promise<Measured> {
  const client = await CLIENTS[name]!(endpoint);
  const load = async (
    request: (key: string) => PromiseLike<unknown>,
  ): Promise<{ readonly perSecond: number; readonly microseconds: number }> => {
    const run = async (seconds: number): Promise<number> => {
      const endsAt = performance.now() + seconds * 1000;
      let count = 0;
      const work = async (): Promise<void> => {
        for (; performance.now() < endsAt; count++)
          await request(`bench/${Math.floor(Math.random() * KEYS)}`);
      };
      await Promise.all(Array.from({ length: IN_FLIGHT }, work));
      return count;
    };
    await run(WARM_UP_SECONDS);
    const before = process.cpuUsage();
    const count = await run(SECONDS);
    const { user, system } = process.cpuUsage(before);
    return { perSecond: count / SECONDS, microseconds: (user + system) / count };
  };
  const puts = await load((key) => client.put(key));
  const ranges = await load((key) => client.get(key));
  const mebibytes = process.memoryUsage.rss() / 2 ** 20;
  await client.close();
  return {
    putsPerSecond: puts.perSecond,
    rangesPerSecond: ranges.perSecond,
    microsecondsPerPut: puts.microseconds,
    microsecondsPerRange: ranges.microseconds,
    mebibytes,
  };
}

const TITLES: Readonly<Record<keyof Measured, string>> = {
  putsPerSecond: 'puts per second',
  rangesPerSecond: 'ranges per second',
  microsecondsPerPut: 'processor µs per put',
  microsecondsPerRange: 'processor µs per range',
  mebibytes: 'memory in MiB',
};

/** Applications run the library as JavaScript. To run TypeScript, Node needs about 30 MiB more. */
async function compileTo(file: string): Promise<void> {
  const { build } = await import('esbuild');
  await build({
    entryPoints: [fileURLToPath(import.meta.url)],
    outfile: file,
    bundle: true,
    platform: 'node',
    format: 'esm',
    external: ['esbuild'],
    // The harness finds the installed clients from its own folder.
    define: { 'import.meta.dirname': JSON.stringify(join(import.meta.dirname, '../../harness')) },
  });
}

function measureAlone(program: string, endpoint: string, name: string): Measured {
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, endpoint, name], {
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`${name}: ${stderr}`);
  return JSON.parse(stdout) as Measured;
}

const [endpoint, only] = process.argv.slice(2);
if (endpoint === undefined)
  throw new Error('Give the endpoint of a cluster whose keys below bench/ may change.');
if (only !== undefined) process.stdout.write(JSON.stringify(await measure(only, endpoint)));
else {
  installNpmClients('etcd3');
  const directory = mkdtempSync(join(tmpdir(), 'synod-bench-'));
  const program = join(directory, 'sdk.mjs');
  const all: Record<string, Measured[]> = { synod: [], etcd3: [] };
  try {
    await compileTo(program);
    for (let round = 0; round < ROUNDS; round++)
      for (const [name, measured] of Object.entries(all))
        measured.push(measureAlone(program, endpoint, name));
  } finally {
    rmSync(directory, { recursive: true });
  }
  const median = (name: string, field: keyof Measured): number =>
    all[name]!.map((one) => one[field]).sort((a, b) => a - b)[Math.floor(ROUNDS / 2)]!;
  const line = (...cells: readonly string[]): void =>
    console.log(
      cells[0]!.padEnd(24) +
        cells
          .slice(1)
          .map((cell) => cell.padStart(10))
          .join(''),
    );
  line('', 'SDK', 'etcd3', 'ratio');
  for (const [field, title] of Object.entries(TITLES) as [keyof Measured, string][]) {
    const [ours, theirs] = [median('synod', field), median('etcd3', field)];
    line(title, ours.toFixed(0), theirs.toFixed(0), (ours / theirs).toFixed(2));
  }
}
