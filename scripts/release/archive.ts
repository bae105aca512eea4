/** The files of the archive: the package `synod`, its dependencies for one processor, and the pinned Node. */
import { createHash } from 'node:crypto';
import { copyFileSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from './programs.ts';

interface Platform {
  /** glibc's dynamic loader, which Node needs. */
  readonly loader: string;
  /** Of the npm package with the pinned Node. The lock file lacks it, because the package `node` downloads it by a script. */
  readonly nodeIntegrity: string;
}

const PLATFORMS: Readonly<Record<string, Platform>> = {
  x64: {
    loader: '/lib64/ld-linux-x86-64.so.2',
    nodeIntegrity:
      'sha512-3nULszZ5X0fciYpG0t6TrdApJzAn8+FlINP6OiMX7V8HrvpATPN936U1LlReOJriLRa4e8yEqQBYCnLyPNAs7Q==',
  },
  arm64: {
    loader: '/lib/ld-linux-aarch64.so.1',
    nodeIntegrity:
      'sha512-FpJRPEz2OvvTLfjIOlNGFY9JLPMKgl5m+d4oGYBLg24kJ1mmvN1Zl/HPJgF4HDaJ51ISev1l1cRZ/DM+keXW5g==',
  },
};
export const ARCHITECTURES = Object.keys(PLATFORMS);

const UNUSED = [
  'package-lock.json',
  'dist/{types,*.map,*.d.ts,*.d.cts}',
  'node_modules/{.bin,.package-lock.json}',
  // Node 24 with glibc loads node.napi.glibc.node.
  'node_modules/@{lmdb,msgpackr-extract}/*/{node.abi*,*.musl}.node',
];

interface ArchiveParts {
  readonly architecture: string;
  /** The directory with the files of the commit. */
  readonly source: string;
  /** Of the package `synod`. */
  readonly tarball: string;
}

export function fillArchive(home: string, { architecture, source, tarball }: ArchiveParts): void {
  for (const folder of ['bin', 'node']) mkdirSync(join(home, folder), { recursive: true });
  run(home, 'tar', '--extract', '--strip-components=1', '--file', tarball);
  // The manual links to these. The package lacks most, because a working copy may have keys and data there.
  run(source, 'cp', '--recursive', 'deploy', 'examples', home);
  copyFileSync(join(source, 'package-lock.json'), join(home, 'package-lock.json'));
  const platform = ['--os=linux', `--cpu=${architecture}`, '--libc=glibc'];
  run(home, 'npm', 'ci', '--omit=dev', '--workspaces=false', '--ignore-scripts', ...platform);
  // npm goes on without an optional package that it could not download.
  if (globSync(`node_modules/@lmdb/*-${architecture}/*.node`, { cwd: home }).length === 0)
    throw new Error(
      `npm has not installed lmdb's binary for ${architecture}. Check that the registry has it.`,
    );
  for (const path of globSync(UNUSED, { cwd: home })) rmSync(join(home, path), { recursive: true });
  const wanted = ['bin/node', 'LICENSE', 'package.json'].map((path) => `package/${path}`);
  const node = downloadNode(dirname(home), architecture);
  run(join(home, 'node'), 'tar', '--extract', '--strip-components=1', '--file', node, ...wanted);
  writeFileSync(join(home, 'bin/synod'), launcher(architecture), { mode: 0o755 });
}

/** Returns the path of the tarball. */
function downloadNode(directory: string, architecture: string): string {
  const name = `node-linux-${architecture}`;
  run(directory, 'npm', 'pack', `${name}@${process.versions.node}`);
  const file = join(directory, `${name}-${process.versions.node}.tgz`);
  const integrity = `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`;
  if (integrity === PLATFORMS[architecture]!.nodeIntegrity) return file;
  throw new Error(
    `${name} has the unexpected hash ${integrity}. If you have pinned another Node, see "Update Node" in docs/releases.md.`,
  );
}

/** `synod upgrade` knows these paths too. Without the test, the shell would only say that Node is "not found". */
function launcher(architecture: string): string {
  return `#!/bin/sh
# Runs Synod with the Node of this archive. A link to this file works too.
if [ ! -e ${PLATFORMS[architecture]!.loader} ]; then
  echo "This archive of synod is for Linux on ${architecture} with glibc. Take the archive for your processor, or the npm package." >&2
  exit 1
fi
file=$(readlink -f "$0")
exec "\${file%/*/*}/node/bin/node" "\${file%/*/*}/dist/synod.js" "$@"
`;
}
