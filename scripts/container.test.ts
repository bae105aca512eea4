/**
 * Carries out deploy/containers/Containerfile without a container runtime, as far as that is possible: its stages become
 * directories, and the member of the last one is started. The chart's drill covers the system, its PostgreSQL and the user.
 */
import assert from 'node:assert/strict';
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import { readStages, type Stage, SYSTEM_STAGE } from '../packages/lab/drill/chart/containerfile.ts';
import { root, run } from './installed-package.ts';

const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Copies what the build may see. */
function copyContext(to: string): void {
  const [first, ...allowed] = textOf('deploy/containers/Containerfile.dockerignore').match(/^[^#\n]+/gm)!;
  assert.equal(first, '*');
  for (const pattern of allowed)
    for (const path of globSync(pattern.replace(/^!/, ''), { cwd: root }))
      cpSync(join(root, path), join(to, path), { recursive: true });
}

test('the image gets a member that starts, and no types or source maps', (context) => {
  const parent = mkdtempSync(join(tmpdir(), 'synod-container-'));
  context.after(() => rmSync(parent, { recursive: true, force: true }));
  const build = join(parent, 'context');
  copyContext(build);
  const stages = readStages().filter(({ name }) => name !== SYSTEM_STAGE);
  let image = '';
  for (const { name, steps } of stages) {
    image = join(parent, name ?? 'image');
    let workingDirectory = image;
    for (const [instruction, rest] of steps) {
      if (instruction === 'WORKDIR') workingDirectory = join(image, rest);
      mkdirSync(workingDirectory, { recursive: true });
      // The last stage's commands are for the base image's system.
      if (instruction === 'RUN' && name !== undefined) run(workingDirectory, 'sh', '-c', rest);
      if (instruction === 'COPY') copy(rest, { build, parent, workingDirectory });
    }
  }
  const command = join(image, /ln -s (\S+synod\.js)/.exec(textOf('deploy/containers/Containerfile'))![1]!);
  assert.match(run(parent, command, 'version'), /^synod \d/);
  assert.match(run(parent, command, 'start', '--help'), /--initial-cluster/);
  const home = dirname(dirname(command));
  assert.deepEqual(
    globSync('dist/**', { cwd: home }).filter((path) => !/^dist$|^dist\/dashboard|\.js$/.test(path)),
    [],
  );
  assert.match(readFileSync(join(home, 'dist/dashboard/index.html'), 'utf8'), /assets\/.*\.js/);
  // Programs that only connect must start fast.
  const loading = `await import('${home}/dist/index.js'); console.log(process.moduleLoadList.join('\\n'));`;
  const loaded = run(parent, process.execPath, '--input-type=module', '--eval', loading).split('\n');
  assert.ok(loaded.includes('NativeModule net'));
  for (const unused of ['crypto', 'tls', 'http', 'internal/fs/promises'])
    assert.ok(!loaded.includes(`NativeModule ${unused}`), `the client library loads ${unused}`);
  const script = `const { openMember } = await import('${home}/dist/embedded.js');
    const member = await openMember({ dataDirectory: 'data' });
    await member.synod.put('a', 'b');
    console.log((await member.synod.get('a')).value);
    await member.close();`;
  assert.equal(run(parent, process.execPath, '--input-type=module', '--eval', script), 'b\n');
  assertCacheFits(stages.at(-1)!, image, command);
});

/** Node keeps a cache for each set of V8's flags, and a member has its own flags. */
function assertCacheFits({ steps }: Stage, image: string, command: string): void {
  const cache = join(image, 'cache');
  const cachedBytesAfter = (script: string): number => {
    run(
      image,
      'env',
      `NODE_COMPILE_CACHE=${cache}`,
      'bash',
      '-c',
      script.replaceAll('synod ', `${command} `),
    );
    return globSync(`${cache}/*/*`).reduce((sum, file) => sum + statSync(file).size, 0);
  };
  const [, filling] = steps.findLast(([instruction]) => instruction === 'RUN')!;
  const filled = cachedBytesAfter(filling);
  const urls = '--{listen-client,listen-peer}-urls=http://127.0.0.1:0 --advertise-client-urls=http://a:1';
  const used = cachedBytesAfter(`synod start ${urls} 2>log &
    until grep -q ready log; do sleep 0.1; kill -0 $! || { cat log; exit 1; }; done; kill $!; wait`);
  assert.ok(used < 1.2 * filled, `a member adds ${used - filled} bytes to a cache of ${filled}`);
}

interface Places {
  readonly build: string;
  readonly parent: string;
  readonly workingDirectory: string;
}

function copy(rest: string, { build, parent, workingDirectory }: Places): void {
  const words = rest.split(/ +/);
  const stage = words[0]!.startsWith('--from=') ? words.shift()!.slice('--from='.length) : undefined;
  const from = stage === undefined ? build : join(parent, stage);
  const target = words.pop()!;
  for (const pattern of words) {
    const sources = globSync(relative('/', join('/', pattern)), { cwd: from });
    assert.ok(sources.length > 0, `COPY ${rest}: there is no ${pattern}`);
    for (const source of sources) {
      // A directory's contents go into the target, a file goes below it.
      const name = statSync(join(from, source)).isDirectory() ? '' : basename(source);
      cpSync(join(from, source), join(workingDirectory, target, name), {
        recursive: true,
        verbatimSymlinks: true,
      });
    }
  }
}
