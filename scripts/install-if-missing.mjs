// Runs before every npm script, and installs the packages of the lock file if node_modules lacks one or has another version. Must
// work on Node 20 and later, so it is plain JavaScript: Node 20 cannot run TypeScript.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const installed = join(root, 'node_modules', '.package-lock.json');
const lock = join(root, 'package-lock.json');
const pinnedNode = join(root, 'node_modules', 'node', 'bin', 'node');
/** Whether this Node can take the place of the pinned Node. */
const isSuitable = Boolean(process.features.typescript);

const packagesOf = (file) => JSON.parse(readFileSync(file, 'utf8')).packages;

/** Optional packages may be missing, since they are for other platforms. */
function isCurrent() {
  if (!existsSync(installed) || !(isSuitable || existsSync(pinnedNode))) return false;
  const present = packagesOf(installed);
  return Object.entries(packagesOf(lock))
    .filter(([path, { optional }]) => path.startsWith('node_modules/') && !(optional && !present[path]))
    .every(([path, { version, resolved }]) => {
      const found = present[path];
      return found !== undefined && found.version === version && (version || found.resolved === resolved);
    });
}

/** Returns what npm reported if the install failed. */
function install(...flags) {
  const words = ['ci', '--no-fund', '--no-audit', '--loglevel=error', ...flags];
  const { error, status, stderr } = spawnSync('npm', words, {
    cwd: root,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  return status === 0 ? undefined : String(error?.message ?? stderr);
}

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

if (!isCurrent()) {
  process.stderr.write('Installing the packages of package-lock.json (once, about 15 s) …\n');
  const failure = install();
  // The script of the package `node` fails on a system without a build. The other packages bring their binaries without scripts.
  const isOfPinnedNode = /node_modules[\\/]node$/m.test(failure ?? '');
  const lastFailure = isOfPinnedNode ? install('--ignore-scripts') : failure;
  if (lastFailure !== undefined)
    fail(`${lastFailure}\nThe install failed. Fix what npm reports above, then run the command again.`);
  // The build for Linux installs on Alpine and NixOS too, but does not run there.
  if (spawnSync(pinnedNode, ['--version']).status !== 0) {
    for (const file of [join(root, 'node_modules', '.bin', 'node'), pinnedNode])
      rmSync(file, { force: true });
    const problem = `npm got no build of the pinned Node that runs on this system (${process.platform} ${process.arch}).`;
    if (!isSuitable)
      fail(
        `${problem} Your Node ${process.version} does not run TypeScript. Install Node 24 or later: https://nodejs.org`,
      );
    process.stderr.write(`${problem} Synod uses your Node ${process.version} instead.\n`);
  }
}
