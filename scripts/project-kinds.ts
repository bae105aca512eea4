/** Tests of the packages in other kinds of project: CommonJS, older TypeScript, a bundle, and applications with one small package. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { buildSync, type Format } from 'esbuild';
import { application, bin, emptyDirectory, install, root, run, tarball } from './installed-package.ts';

const client = (name: string): string => `import { connect, InvalidError } from '${name}';
void connect(process.argv[2]!).then(async (synod) => {
  await synod.put('greeting', 'hello');
  const refusal = await synod.put('', 'no key').catch((error: unknown) => error);
  console.log((await synod.get('greeting'))?.value, refusal instanceof InvalidError);
  await synod.close();
});
`;

const EMBEDDED = `import { openMember } from 'synod/embedded';
void openMember({ dataDirectory: 'member-' + process.pid }).then(async (member) => {
  await member.synod.put('inside', 'yes');
  console.log((await member.synod.get('inside'))?.value);
  await member.close();
});
`;

const consensus = (name: string): string => `import { byType, InvalidError, replicate } from '${name}';
let sum = 0;
void replicate(
  {
    apply: byType({ add: ({ amount }: { amount: number }) => (sum += amount), text: () => String(sum) }),
    read: () => sum,
    save: () => sum,
    load: (saved: number) => void (sum = saved),
  },
  { dataDirectory: 'sums-' + process.pid, name: 'a', peers: { a: 'http://127.0.0.1:0' } },
).then(async (sums) => {
  const refusal = await sums.addMember('no address').catch((error: unknown) => error);
  console.log((await sums.submit({ type: 'add', amount: 2 })).toFixed(), refusal instanceof InvalidError);
  if (!(await sums.metrics()).includes('synod_consensus_is_leader')) throw new Error('no metrics');
  await sums.close();
});
`;

/** The other entry points of `synod-consensus`. */
const SIMULATION = `import { InvalidError } from 'synod-consensus';
import { createRaft, type LogEffect } from 'synod-consensus/cores';
import { MachineSimulationError, simulateMachine } from 'synod-consensus/testing';
createRaft({ id: 1, founders: [1], stored: [], random: Math.random }).drain() satisfies LogEffect[];
const outcome = (noise: () => number, members = 3) =>
  simulateMachine({
    machine() {
      let sum = 0;
      return { apply: (add: number) => (sum += add + noise()), read: () => sum, save: () => sum, load: (saved: number) => void (sum = saved) };
    },
    command: (random) => random.below(9),
    seed: 1,
    protocol: 'raft',
    members,
  }).then((reports) => reports.length, (error: unknown) => error);
void Promise.all([outcome(() => 0), outcome(() => Math.random()), outcome(() => 0, 1)]).then(([sound, faulty, refused]) =>
  console.log(sound, faulty instanceof MachineSimulationError, refused instanceof InvalidError),
);
`;

/** All three packages in one program have the same error classes, and types that fit each other. */
const TOGETHER = `import * as whole from 'synod';
import * as inWhole from 'synod/consensus';
import * as client from 'synod-client';
import * as library from 'synod-consensus';
export const replicate: typeof inWhole.replicate = library.replicate;
console.log(new Set([whole, inWhole, client, library].map((entry) => entry.OutcomeUnknownError)).size);
`;

/** The application's code has the small client, and its test has the whole package. Errors pass in both directions. */
const TESTING = `import { simulateCluster } from 'synod/testing';
import { DoNotRetryError, JobFailedError, op, type Synod, SynodError, when } from 'synod-client';
async function order(synod: Synod): Promise<void> {
  const { succeeded } = await synod.transaction({ if: [when('order').revision(0)], do: [op.put('order', 'new')] });
  const queue = synod.queue<string>('orders');
  await queue.work(() => Promise.reject(new DoNotRetryError('no such article')));
  const error = await queue.result(await queue.send('tea', { id: 'first' })).catch((error: unknown) => error);
  console.log(succeeded, error instanceof SynodError, error instanceof JobFailedError && error.job.attempts);
}
void simulateCluster({ members: 3, seed: 7 }).then(async (cluster) => {
  await order(await cluster.connect());
  await cluster.close();
});
// @ts-expect-error The types are not \`any\`.
export const wrong: Synod = {};
`;

/** File → its source and its output. */
const PROGRAMS = {
  client: [client('synod'), 'hello true\n'],
  small: [client('synod-client'), 'hello true\n'],
  embedded: [EMBEDDED, 'yes\n'],
  consensus: [consensus('synod/consensus'), '2 true\n'],
  library: [consensus('synod-consensus'), '2 true\n'],
  simulation: [SIMULATION, '1 true true\n'],
  together: [TOGETHER, '1\n'],
  testing: [TESTING, 'true true 1\n'],
} as const;

type Program = keyof typeof PROGRAMS;

const NAMES = Object.keys(PROGRAMS) as Program[];

interface Project {
  readonly directory: string;
  readonly endpoint: string;
}

/** @param parent an application that has `synod`, which the project below it finds there */
export async function tryProjectKinds(context: TestContext, parent: string, endpoint: string): Promise<void> {
  const small = tarball(context, ['run', 'pack:client', '--']);
  const library = tarball(context, ['run', 'pack:consensus', '--']);
  const directory = join(parent, 'project');
  mkdirSync(directory);
  writeFileSync(join(directory, 'package.json'), '{ "type": "commonjs" }');
  install(directory, small, library, 'typescript@5.9.3');
  for (const name of NAMES) writeFileSync(join(directory, `${name}.ts`), PROGRAMS[name][0]);
  const project = { directory, endpoint };

  await context.test('a project in CommonJS', () => tryCommonJs(project));
  for (const format of ['esm', 'cjs'] as const)
    await context.test(`a bundle as ${format}`, (inner) => tryBundles(inner, project, format));

  await context.test('an application that installs only the client', (inner) => {
    const alone = application(inner, small);
    const installed = readdirSync(join(alone, 'node_modules')).filter((name) => !name.startsWith('.'));
    assert.deepEqual(installed, ['@standard-schema', 'croner', 'synod-client']);
    writeFileSync(join(alone, 'small.ts'), PROGRAMS.small[0]);
    compile(alone, bin('tsc'), { module: 'nodenext' });
    assertRuns({ ...project, directory: alone }, 'small', 'out/small.js');
  });

  await context.test('an application that installs only the consensus library', (inner) =>
    tryLibraryAlone({ ...project, directory: application(inner, library) }),
  );

  await context.test('no built file loads a package of the workspace', () => {
    for (const path of globSync('node_modules/synod/dist/*.js', { cwd: parent }))
      assert.ok(!readFileSync(join(parent, path), 'utf8').includes('"@synod/'), path);
  });
}

function tryLibraryAlone(project: Project): void {
  const modules = join(project.directory, 'node_modules');
  assert.deepEqual(globSync('*', { cwd: modules }), ['synod-consensus']);
  const files = globSync('**', { cwd: modules }).filter((path) => statSync(join(modules, path)).isFile());
  assert.deepEqual(
    files.filter((path) => !/(\.(js|map|d\.c?ts|json)|LICENSE|README\.md)$/.test(path)),
    [],
  );
  // Each file takes whole blocks of the disk.
  const blocks = files.reduce((sum, path) => sum + Math.ceil(statSync(join(modules, path)).size / 4096), 0);
  assert.ok(blocks * 4096 < 3_000_000, `synod-consensus takes ${blocks * 4096} bytes`);
  const names = ['library', 'simulation'] as const;
  for (const name of names) writeFileSync(join(project.directory, `${name}.ts`), PROGRAMS[name][0]);
  compile(project.directory, bin('tsc'), { module: 'nodenext' });
  for (const name of names) assertRuns(project, name, `out/${name}.js`);
}

function assertRuns({ directory, endpoint }: Project, name: Program, file: string): void {
  assert.equal(run(directory, process.execPath, file, endpoint), PROGRAMS[name][1], file);
}

function compile(directory: string, compiler: string, options: object): void {
  const compilerOptions = {
    strict: true,
    skipLibCheck: false,
    target: 'es2020',
    outDir: 'out',
    types: ['node'],
    typeRoots: [join(root, 'node_modules', '@types')],
    ...options,
  };
  rmSync(join(directory, 'out'), { recursive: true, force: true });
  writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['*.ts'] }));
  run(directory, compiler, '-p', directory);
}

/** With `module: commonjs`, TypeScript 5 resolves as `node10`, which knows no `exports`. TypeScript 7 resolves as `bundler`. */
function tryCommonJs(project: Project): void {
  const { directory } = project;
  for (const compiler of [bin('tsc'), join(directory, 'node_modules', '.bin', 'tsc')]) {
    for (const module of ['nodenext', 'node16', 'commonjs']) compile(directory, compiler, { module });
    assert.match(readFileSync(join(directory, 'out', 'client.js'), 'utf8'), /require\("synod"\)/);
    for (const name of NAMES) assertRuns(project, name, `out/${name}.js`);
  }
}

function tryBundles(context: TestContext, project: Project, format: Format): void {
  const bundle = (name: Program, directory: string, external: string[] = []): string => {
    const outfile = join(directory, `${name}.${format === 'esm' ? 'mjs' : 'cjs'}`);
    const entryPoints = [join(project.directory, `${name}.ts`)];
    buildSync({ entryPoints, outfile, format, external, bundle: true, platform: 'node', logLevel: 'error' });
    return outfile;
  };
  const elsewhere = emptyDirectory(context);
  for (const name of ['client', 'small', 'consensus', 'library', 'simulation', 'together'] as const)
    assertRuns(project, name, bundle(name, elsewhere));
  for (const name of ['embedded', 'testing'] as const) {
    const { status, stderr } = spawnSync(process.execPath, [bundle(name, elsewhere)], {
      cwd: elsewhere,
      encoding: 'utf8',
    });
    assert.equal(status, 1);
    assert.match(
      stderr,
      new RegExp(`^Error: synod/${name} cannot be part of a bundle.*--external:synod`, 'm'),
    );
    assertRuns(project, name, bundle(name, project.directory, ['synod']));
  }
}
