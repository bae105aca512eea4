/**
 * `npm run test:package`: packs the repository and installs it into an empty directory, like a user, from the tarball and from a
 * git URL. Then starts a cluster and runs a program in strict TypeScript against it.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { freeBasePort } from '../packages/server/test/cli/synod-process.ts';
import { CORE_EXAMPLES, tryBareCores } from './bare-cores.ts';
import { application, bin, cluster, repository, root, run, tarball } from './installed-package.ts';
import { tryProjectKinds } from './project-kinds.ts';

const PROGRAM = `import { connect, op, when } from 'synod';
import { replicate } from 'synod/consensus';
import { createRaft, type LogEffect } from 'synod/cores';
import { openMember } from 'synod/embedded';
import { type SimulatedCluster, simulateCluster, simulateMachine } from 'synod/testing';

const synod = await connect(process.argv[2]!);
await synod.put('greeting', 'hello');
const { succeeded, results } = await synod.transaction({
  if: [when('greeting').value('hello')],
  do: [op.get('greeting'), op.put('greeting', 'hello again')],
});
const first: string | undefined = succeeded ? results[0]?.value : undefined;
const fence: number = await synod.withLock('deploy', async (lock) => lock.fence);
console.log(first, (await synod.get('greeting'))?.value, fence > 0);
await synod.close();
const member = await openMember({ dataDirectory: 'embedded' });
await member.synod.put('inside', 'yes');
console.log((await member.synod.get('inside'))?.value);
await member.close();
const cluster: SimulatedCluster = await simulateCluster({ members: 3, seed: 7 });
const lock = await (await cluster.connect()).lock('deploy');
cluster.kill('m2');
cluster.kill('m3');
await cluster.pass(30_000);
console.log(lock.signal.aborted);
await cluster.close();
let sum = 0;
const sums = await replicate(
  { apply: (add: number) => (sum += add), read: () => sum, save: () => sum, load: (saved: number) => void (sum = saved) },
  { dataDirectory: 'sums', name: 'a', peers: { a: 'http://127.0.0.1:0' } },
);
console.log((await sums.submit(2)).toFixed());
await sums.close();
await simulateMachine({
  machine() {
    let total = 0;
    return { apply: (add: number) => (total += add), read: () => total, save: () => total, load: (saved: number) => void (total = saved) };
  },
  command: (random) => random.below(9),
  invariant: (machine) => machine.read() >= 0,
  seed: 1,
});
createRaft({ id: 1, founders: [1], stored: [], random: Math.random }).drain() satisfies LogEffect[];
`;

const STRICTEST = {
  compilerOptions: {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    noPropertyAccessFromIndexSignature: true,
    verbatimModuleSyntax: true,
    skipLibCheck: false,
    module: 'nodenext',
    target: 'es2022',
    noEmit: true,
    types: ['node'],
    typeRoots: [join(root, 'node_modules', '@types')],
  },
  files: ['program.ts'],
};

const PROGRAM_OUTPUT = 'hello hello again true\nyes\ntrue\n2\n';

test('installed from the tarball, the package starts a cluster, compiles in strict TypeScript and runs the examples', async (context) => {
  const directory = application(context, tarball(context));
  writeFileSync(join(directory, 'program.ts'), PROGRAM);
  writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify(STRICTEST));
  run(directory, bin('tsc'), '-p', directory);
  const endpoint = await cluster(context, directory);
  assert.equal(run(directory, process.execPath, 'program.ts', endpoint), PROGRAM_OUTPUT);
  await tryExamples(context, directory, endpoint);
  const dashboard = `http://127.0.0.1:${Number(new URL(endpoint).port) + 5}/`;
  const [script] = /assets\/.*\.js/.exec(await (await fetch(dashboard)).text())!;
  assert.match(await (await fetch(dashboard + script)).text(), /Sign in to Synod/);
  const synod = join(directory, 'node_modules', '.bin', 'synod');
  assert.equal(run(directory, synod, '--endpoints', endpoint, 'get', 'greeting'), 'greeting\nhello again\n');
  await tryScheduledBackup(context, directory);
  await tryProjectKinds(context, directory, endpoint);
});

/** The member loads a module of Node on demand for it, and starts a thread from another file. */
async function tryScheduledBackup(context: TestContext, directory: string): Promise<void> {
  const port = await freeBasePort(1);
  const urls = [
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--advertise-client-urls=http://127.0.0.1:${port}`,
    `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
  ];
  const member = spawn(
    join(directory, 'node_modules', '.bin', 'synod'),
    ['start', '--data-dir=scheduled', '--backup-target=backups', ...urls],
    { cwd: directory, stdio: ['ignore', 'ignore', 'pipe'] },
  );
  context.after(() => member.kill('SIGKILL'));
  for await (const line of createInterface(member.stderr))
    if (line.includes('backup')) return assert.match(line, /a backup is complete/);
  assert.fail('the member has ended');
}

interface ExampleOptions {
  readonly directory: string;
  readonly endpoint: string;
  readonly name: string;
  readonly args: readonly string[];
}

/** Runs one of the examples as a process, and kills it at the end of the test if it still runs. */
class Example {
  private readonly child: ChildProcess;
  private readonly ended: Promise<unknown>;
  private output = '';
  private heard: () => void = () => undefined;

  constructor(context: TestContext, { directory, endpoint, name, args }: ExampleOptions) {
    context.after(() => this.child.kill('SIGKILL'));
    this.child = spawn(process.execPath, [`${name}.ts`, ...args], {
      cwd: directory,
      env: { ...process.env, SYNOD_ENDPOINTS: endpoint },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.ended = new Promise((resolve) => this.child.once('exit', resolve));
    this.child.stdout!.on('data', (chunk) => {
      this.output += chunk;
      this.heard();
    });
  }

  /** Resolves with the output so far once it matches. */
  async says(expected: RegExp): Promise<string> {
    while (!expected.test(this.output)) await new Promise<void>((resolve) => (this.heard = resolve));
    return this.output;
  }

  /** Every example ends by itself on SIGTERM. */
  async stop(): Promise<void> {
    this.child.kill('SIGTERM');
    assert.equal(await this.ended, 0);
  }
}

async function tryExamples(context: TestContext, directory: string, endpoint: string): Promise<void> {
  cpSync(join(root, 'examples'), directory, { recursive: true, filter: (path) => !path.endsWith('.json') });
  const example = (name: string, ...args: string[]) =>
    new Example(context, { directory, endpoint, name, args });

  assert.match(run(directory, process.execPath, '--test', 'worker.test.ts'), /pass 2\n/);

  tryBareCores(join(directory, 'node_modules', 'synod', 'dist', 'cores.js'));
  for (const [name, printed] of Object.entries(CORE_EXAMPLES))
    assert.equal(run(directory, process.execPath, join('cores', name)), printed);

  const fleet = [1, 2, 3].map(() => example('nightly-job', '* * * * * *'));
  await Promise.race(fleet.map((process) => process.says(/(cleaning up for .*\n){3}/)));
  const runs = (await Promise.all(fleet.map((process) => process.says(/^/)))).join('').trim().split('\n');
  assert.equal(new Set(runs).size, runs.length, 'each run happens only once');

  const workers = [example('leading-worker'), example('leading-worker')];
  const leading = workers.map((worker) => worker.says(/leading/));
  const first = await Promise.race(leading.map((one, at) => one.then(() => at)));
  await workers[first]!.stop();
  await leading[1 - first];

  const flags = example('feature-flags');
  await flags.says(/checkout is off/);
  run(
    directory,
    join(directory, 'node_modules', '.bin', 'synod'),
    '--endpoints',
    endpoint,
    'put',
    'features/newCheckout',
    'true',
  );
  await flags.says(/checkout is on/);

  const greeters = [example('services'), example('services')];
  await Promise.all(greeters.map((greeter) => greeter.says(/2 greeters\n(.*\n)*hello from/)));

  const base = String(await freeBasePort(3));
  const members = ['a', 'b', 'c'].map((name) => example('embedded', name, base));
  const counters = ['a', 'b', 'c'].map((name) =>
    example('replicated-counter', name, String(Number(base) + 10)),
  );
  const votes = await Promise.all(counters.map((process) => process.says(/tea has \d votes/)));
  assert.deepEqual(votes.map((text) => /\d/.exec(text)![0]).sort(), ['1', '2', '3']);
  const said = await Promise.all(members.map((member) => member.says(/: .*\n/)));
  assert.equal(said.filter((text) => text.includes('migrated the database')).length, 1);
  await Promise.all([...fleet, workers[1 - first]!, flags, ...greeters].map((process) => process.stop()));
  // Stop them one after the other. The last member has no majority left to hand over to.
  for (const member of [...members, ...counters]) await member.stop();
}

test('installed from a git URL, npm builds the package, which starts a cluster and serves a program', async (context) => {
  const directory = application(context, `git+file://${repository(context)}`);
  const installed = readdirSync(join(directory, 'node_modules', 'synod')).sort();
  assert.deepEqual(
    installed.filter((name) => !name.endsWith('.md')),
    ['LICENSE', 'deploy', 'dist', 'docs', 'package.json'],
  );
  assert.match(
    run(directory, join(directory, 'node_modules', '.bin', 'synod'), 'version'),
    /^synod \d.*\ncommit [\da-f]{8}/s,
  );
  writeFileSync(join(directory, 'program.ts'), PROGRAM);
  const endpoint = await cluster(context, directory);
  assert.equal(run(directory, process.execPath, 'program.ts', endpoint), PROGRAM_OUTPUT);
});
