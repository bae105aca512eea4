/** Builds a release twice, and uses its files as a stranger would. It needs Debian 12, root, and Linux 6.7 or later. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { Section } from '../../packages/lab/drill/manual.ts';
import { EARLIER_RELEASES, earlierRelease } from '../../packages/lab/harness/earlier-release.ts';
import { installDebianPackages, isOnPath } from '../../packages/lab/harness/install.ts';
import { CACHE } from '../../packages/lab/harness/paths.ts';
import { spawnProgram } from '../../packages/lab/harness/program-process.ts';
import { releaseVersion } from '../../packages/server/src/base/release/release-version.ts';
import { application, cluster, emptyDirectory, repository, run } from '../installed-package.ts';

const ARM_LIBRARIES = '/usr/aarch64-linux-gnu/lib';
const QEMU = '/usr/lib/binfmt.d/qemu-aarch64.conf';
const version = releaseVersion();

test('a release', async (context) => {
  const out = join(emptyDirectory(context), 'out');
  const clone = repository(context);
  run(clone, 'npm', 'run', 'release', '--', '--out', out);

  await context.test('has the same bytes when another user builds it elsewhere', (inner) => {
    const other = emptyDirectory(inner);
    const build = `umask 077; git clone --quiet ${clone} .; node scripts/install-if-missing.mjs
      TZ=Asia/Tokyo NODE_ENV=production npm_config_ignore_scripts=true npm run release -- --out out`;
    run(other, 'sh', '-ec', build);
    run(other, 'diff', '--recursive', 'out', out);
    assert.equal(run(out, 'sha256sum', '--check', 'SHA256SUMS').match(/: OK$/gm)?.length, 8);
  });
  await context.test('is refused while a change is not committed', () => {
    writeFileSync(join(clone, 'README.md'), 'changed');
    const { status, stderr } = spawnSync('npm', ['run', 'release', '--', '--out=new'], { cwd: clone });
    assert.match(`${status} ${stderr}`, /^1 .*Commit or stash them:\n M README.md/);
    assert.ok(!existsSync(join(clone, 'new')));
  });
  await context.test('names what it contains, and no tool of its build', () => {
    const { components } = JSON.parse(readFileSync(join(out, `synod-${version}.cdx.json`), 'utf8'));
    const names = components.map(({ name }: { name: string }) => name);
    for (const name of ['node', 'lmdb', '@lmdb/lmdb-linux-arm64', 'preact'])
      assert.ok(names.includes(name), name);
    assert.ok(!names.includes('typescript'));
    const licences = readFileSync(join(out, 'THIRD-PARTY-LICENSES'), 'utf8');
    for (const name of names) assert.ok(licences.includes(`=== ${name}@`), name);
    assert.match(licences, /OpenLDAP Public License/);
    assert.match(run(out, 'tar', '-xzOf', `synod-chart-${version}.tgz`, 'synod/files/alerts.yaml'), /alert:/);
  });
  await context.test('has packages that run the examples of their READMEs', (inner) =>
    tryPackages(inner, out),
  );
  await context.test('founds a cluster on Debian 12 without Node', (inner) => tryFounding(inner, out));
  await context.test('upgrades a cluster of 0.11', (inner) => tryUpgrade(inner, out));
  await context.test('serves on arm64', (inner) => tryArm(inner, out));
});

async function tryPackages(context: TestContext, out: string): Promise<void> {
  const names = ['synod', 'synod-client', 'synod-consensus'];
  const homes = names.map((name) => application(context, join(out, `${name}-${version}.tgz`)));
  const endpoint = new URL(await cluster(context, homes[0]!)).host;
  for (const [at, home] of homes.entries()) {
    const readme = readFileSync(join(home, 'node_modules', names[at]!, 'README.md'), 'utf8');
    const examples = readme.match(/(?<=^```js\n).*?(?=^```)/gms)!;
    for (const [number, example] of examples.entries()) {
      const base = await freePortsFrom([1, 2, 3]);
      const file = join(home, `example-${number}.js`);
      const program = example
        .replace(/127\.0\.0\.1:23\d9/g, endpoint)
        .replace(/(?<=:)700(\d)/g, (_, member) => `${base + Number(member)}`);
      // Some examples keep running, so the last line tells that they have come to their end.
      writeFileSync(file, `process.chdir(import.meta.dirname);\n${program}\nconsole.log('the end');`);
      const runs = (example.includes('process.argv') ? ['a', 'b', 'c'] : ['one']).map((name) =>
        spawnProgram(name, `${file}-${name}.log`, [process.execPath, file, name]),
      );
      await Promise.all(runs.map((one) => one.untilLogged('the end'))).finally(() =>
        Promise.all(runs.map((one) => one.kill())),
      );
    }
  }
}

/** A minimal Debian 12, in which the archive is installed as the manual says. */
class Debian {
  /** It has the same path inside and outside. */
  readonly shared: string;
  readonly root: string;
  private readonly context: TestContext;
  private readonly running: { kill(): Promise<unknown> }[] = [];

  constructor(context: TestContext, out: string, architecture: string) {
    context.after(() => Promise.all(this.running.map((member) => member.kill())));
    this.context = context;
    this.root = emptyDirectory(context);
    run('/', 'cp', '--archive', `${pristineDebian()}/.`, this.root);
    this.shared = join(this.root, 'srv');
    mkdirSync(dirname(join(this.root, this.shared)), { recursive: true });
    symlinkSync('/srv', join(this.root, this.shared));
    for (const name of ['SHA256SUMS', `synod-${version}-linux-${architecture}.tar.gz`])
      cpSync(join(out, name), join(this.root, name));
    const steps = new Section('install', 'From the archive').block('tar ');
    this.run(`! command -v node; ${steps.join('\n').replaceAll('x64', architecture)}`);
  }

  /** The mounts, and the rule that hands programs for arm64 to qemu, exist only in the new namespaces. */
  command(script: string): [string, ...string[]] {
    const enter = `mount --rbind /dev dev; mount --rbind /proc proc
      mount -t binfmt_misc none proc/sys/fs/binfmt_misc; cat ${QEMU} >proc/sys/fs/binfmt_misc/register
      exec chroot . env -i PATH=/usr/local/bin:/usr/bin sh -ec "$0"`;
    return ['unshare', '--map-root-user', '--mount', `--wd=${this.root}`, 'sh', '-ec', enter, script];
  }

  run(script: string): string {
    return run('/', ...this.command(script));
  }

  /** Resolves when the managed member serves. `program` is a `synod` outside. */
  async start(name: string, words: string, program?: readonly string[]) {
    const line = `${words} --data-dir=${this.shared}/${name}`;
    const command = program ? [...program, ...line.split(' ')] : this.command(`exec synod ${line}`);
    const member = spawnProgram(name, join(this.shared, `${name}-${this.running.length}.log`), command);
    this.running.push(member);
    await member.until('the member serves', () => member.log().includes('synod service install'), 300_000);
    return member;
  }

  async found(size: number, program?: readonly string[]) {
    const members: Awaited<ReturnType<Debian['start']>>[] = [];
    for (let at = 0; at < size; at++) {
      const port = await freePortsFrom([...Array(11).keys()]);
      const first = members[0] ? /synod (join \S+)/.exec(members[0].log())![1] : 'init --with=queues,files';
      members.push(
        await this.start(`m${at}`, `${first} --name=m${at} --address=127.0.0.1 --base-port=${port}`, program),
      );
    }
    this.context.diagnostic(this.run('synod version'));
    return members;
  }

  synod(words: string): string {
    return this.run(`. ${this.shared}/m0/admin.env; synod ${words}`);
  }

  etcdctl(words: string): string {
    return run('/', 'sh', '-ec', `. ${this.shared}/m0/admin.env; etcdctl ${words}`);
  }
}

function pristineDebian(): string {
  installDebianPackages([
    [isOnPath('debootstrap'), 'debootstrap'],
    [isOnPath('etcdctl'), 'etcd-client'],
    [existsSync(QEMU), 'qemu-user-static'],
    [existsSync(`${ARM_LIBRARIES}/libstdc++.so.6`), 'libstdc++6-arm64-cross'],
  ]);
  const root = join(CACHE, 'debian-12');
  if (existsSync(root)) return root;
  rmSync(`${root}.new`, { recursive: true, force: true });
  run('/', 'debootstrap', '--variant=minbase', 'bookworm', `${root}.new`);
  renameSync(`${root}.new`, root);
  return root;
}

async function tryFounding(context: TestContext, out: string): Promise<void> {
  const debian = new Debian(context, out, 'x64');
  const needed = debian.run(
    `grep -rhoa 'GLIBC_2[.0-9]*' /opt/synod/ --include=node --include='*.node' | sort -V | tail -1`,
  );
  assert.match(
    debian.run('cat /opt/synod/docs/operate/install.md'),
    RegExp(`glibc ${needed.trim().slice('GLIBC_'.length)} or later`),
  );
  await debian.found(3);
  assert.match(debian.synod('health --wait'), /^Healthy/);
  debian.etcdctl('put greeting hello');
  assert.equal(debian.etcdctl('get greeting'), 'greeting\nhello\n');
  const manual = /The manual: (.*)/.exec(debian.run('synod --help'))![1];
  assert.match(debian.run(`cat ${manual}/operate/upgrade.md`), /^# Upgrades/);
  assert.throws(
    () => debian.run('synod postgres install /opt/postgres'),
    /has no npm.*apt-get install postgresql/,
  );
}

async function tryUpgrade(context: TestContext, out: string): Promise<void> {
  const debian = new Debian(context, out, 'x64');
  const { directory } = earlierRelease(EARLIER_RELEASES[11]);
  context.after(() => rmSync(directory, { recursive: true }));
  const members = await debian.found(3, [process.execPath, join(directory, 'packages/server/src/synod.js')]);
  for (const [at, old] of members.entries()) {
    debian.synod(`health --without m${at} --wait`);
    debian.etcdctl(`put key/${at} value`);
    await old.stop();
    await debian.start(`m${at}`, 'join');
    debian.synod('health --wait');
  }
  debian.synod('upgrade finish');
  assert.equal(`${JSON.parse(debian.synod('upgrade status -w json')).clusterVersion}`, version.split('.')[1]);
  assert.equal(debian.etcdctl('get --prefix key/ --print-value-only'), 'value\n'.repeat(3));
}

async function tryArm(context: TestContext, out: string): Promise<void> {
  const debian = new Debian(context, out, 'arm64');
  assert.throws(() => debian.run('synod version'), /is for Linux on arm64 with glibc/);
  run('/', 'cp', '--archive', ARM_LIBRARIES, join(debian.root, 'usr/lib/aarch64-linux-gnu'));
  debian.run('ln -s aarch64-linux-gnu/ld-linux-aarch64.so.1 /lib');
  assert.equal(debian.run('/opt/synod/node/bin/node --print process.arch'), 'arm64\n');
  await debian.found(1);
  debian.synod('put greeting hello --command-timeout=60s');
  assert.equal(debian.etcdctl('get greeting --command-timeout=60s'), 'greeting\nhello\n');
}
