/**
 * Runs the Containerfile's stage `system` in a chroot. Debian's testing release stands in for the base image, because with the
 * suite `experimental` it has two major versions of PostgreSQL. So only Debian's archive is needed.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { installDebianPackages, isOnPath } from '../../harness/install.ts';
import { readStages, SYSTEM_STAGE, stepsOf, variablesOf } from './containerfile.ts';

/** Not in the clone, where tools would search through it. */
const SYSTEMS = '/var/cache/synod/image-systems';
const ARCHIVE = 'http://deb.debian.org/debian';
const ADDED_FILES = {
  'etc/apt/sources.list.d/experimental.list': `deb ${ARCHIVE} experimental main\n`,
  'etc/apt/preferences.d/postgresql':
    'Package: src:postgresql-*\nPin: release a=experimental\nPin-Priority: 500\n',
  // As in Debian's container images, a package starts no service.
  'usr/sbin/policy-rc.d': '#!/bin/sh\nexit 101\n',
};
const IN_ROOT = 'mount -t proc proc "$0/proc" && mount --bind /dev "$0/dev" && exec chroot "$0" sh -c "$1"';

/** Needs the network, unless the cache has the result. Returns its root directory. */
export function buildSystem(buildArguments: Readonly<Record<string, string>>): string {
  const stage = readStages().find(({ name }) => name === SYSTEM_STAGE)!;
  const variables = { ...variablesOf(stage, 'ARG'), ...buildArguments };
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', ...variables };
  const scripts = stepsOf(stage, 'RUN');
  const hash = createHash('sha256').update(JSON.stringify([scripts, variables]));
  return cached(hash.digest('hex').slice(0, 16), (root) => {
    run('cp', ['--archive', cached('base', bootstrap), root]);
    for (const script of scripts)
      run('unshare', ['--mount', '--pid', '--fork', 'sh', '-c', IN_ROOT, root, script], env);
  });
}

function bootstrap(root: string): void {
  installDebianPackages([[isOnPath('debootstrap'), 'debootstrap']]);
  run('debootstrap', ['--variant=minbase', 'testing', root, ARCHIVE]);
  for (const [path, text] of Object.entries(ADDED_FILES))
    writeFileSync(join(root, path), text, { mode: 0o755 });
  // This machine's settings say how its way to the archive works.
  const settings = execFileSync('apt-config', ['dump'], { encoding: 'utf8' }).match(
    /^Acquire::(Check-|http::Proxy).*\n/gm,
  );
  writeFileSync(join(root, 'etc/apt/apt.conf.d/machine'), settings?.join('') ?? '');
}

/** An interrupted build must not look complete. */
function cached(name: string, build: (root: string) => void): string {
  const [root, aside] = [join(SYSTEMS, name), join(SYSTEMS, `${name}.part`)];
  if (existsSync(root)) return root;
  process.stderr.write(`Building ${root} (once) …\n`);
  rmSync(aside, { recursive: true, force: true });
  build(aside);
  renameSync(aside, root);
  return root;
}

function run(program: string, args: readonly string[], env = process.env): void {
  execFileSync(program, args, { env, maxBuffer: Number.POSITIVE_INFINITY, stdio: 'pipe', encoding: 'utf8' });
}
