/** `npm run release`: builds the files of a release from the last commit, and publishes nothing. See docs/releases.md. */
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { releaseCommit } from '../../packages/server/src/base/release/release-commit.ts';
import { releaseVersion } from '../../packages/server/src/base/release/release-version.ts';
import { ARCHITECTURES, fillArchive } from './archive.ts';
import { billOfMaterials, licenceTexts, shippedPackages } from './dependencies.ts';
import { packDirectory, run } from './programs.ts';

const root = join(import.meta.dirname, '../..');
/** Its version decides the bytes of the packages and of the SBOM. */
const NPM = 'npm@11.19.1';
const LICENCES = 'THIRD-PARTY-LICENSES';

const command = new Command('npm run release --')
  .description('Builds the packages, the chart and the archives of the last commit. It publishes nothing.')
  .requiredOption('--out <directory>', 'a new or empty directory for the files')
  .parse();
// npm runs a script in the root, wherever the user is.
const out = resolve(process.env['INIT_CWD'] ?? '.', command.opts<{ out: string }>().out);
const version = releaseVersion();
const work = mkdtempSync(join(tmpdir(), 'synod-release-'));
process.once('exit', () => rmSync(work, { recursive: true, force: true }));
process.once('SIGINT', () => process.exit(130));

try {
  checkReady();
  const files = await buildFiles();
  cpSync(files, out, { recursive: true });
  console.log(`\n${readFileSync(join(out, 'SHA256SUMS'))}\nThe files are in ${out}.`);
} catch (error) {
  command.error(`error: ${(error as Error).message}`);
}

function checkReady(): void {
  const pinned = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).devDependencies.node;
  if (process.platform !== 'linux' || process.versions.node !== pinned)
    throw new Error(
      `a release needs Linux with glibc and Node ${pinned}. Use "npm run release" on such a system.`,
    );
  if (!existsSync(join(root, '.git')))
    throw new Error('a release is built from a commit. Use a clone of the repository.');
  if (existsSync(out) && readdirSync(out).length > 0)
    throw new Error(`${out} is not empty. Give --out a new directory.`);
  const changes = run(root, 'git', 'status', '--porcelain', '--untracked-files=no');
  if (changes !== '')
    throw new Error(`the release would lack these changes. Commit or stash them:\n${changes}`);
  mkdirSync(out, { recursive: true });
}

/** Returns the directory that has them. */
async function buildFiles(): Promise<string> {
  // The modes of the files must not depend on who builds them.
  process.umask(0o022);
  process.env['SYNOD_COMMIT'] = releaseCommit();
  const time = new Date(run(root, 'git', 'log', '-1', '--no-show-signature', '--format=%cI').trim());
  const [source, files] = [join(work, 'source'), join(work, 'files')];
  for (const directory of [source, files]) mkdirSync(directory);

  console.log(`Building the packages of ${version} from commit ${process.env['SYNOD_COMMIT']} …`);
  run(work, 'npm', 'install', '--prefix', join(work, 'npm'), '--ignore-scripts', NPM);
  process.env['PATH'] = `${join(work, 'npm/node_modules/.bin')}:${process.env['PATH']}`;
  // In a copy of the commit, no ignored file and no altered package can get into the release.
  run(root, 'git', '-c', 'core.autocrlf=false', 'archive', '--output', `${source}.tar`, 'HEAD');
  run(source, 'tar', '--extract', '--no-same-permissions', '--file', `${source}.tar`);
  run(source, 'npm', 'ci', '--include=dev', '--ignore-scripts');
  run(source, process.execPath, 'scripts/build.ts');
  // This mark keeps a working copy from being published by mistake.
  run(source, 'npm', 'pkg', 'delete', 'private');
  run(source, 'npm', 'pack', '--ignore-scripts', '--pack-destination', files);
  for (const part of ['client', 'consensus'])
    run(source, process.execPath, 'scripts/pack.ts', part, '--pack-destination', files);

  await packDirectory(join(source, 'deploy/helm/synod'), join(files, `synod-chart-${version}.tgz`), time);

  const homeOf = (architecture: string): string => join(work, architecture, `synod-${version}`);
  for (const architecture of ARCHITECTURES) {
    console.log(`Collecting the files for ${architecture} …`);
    fillArchive(homeOf(architecture), { architecture, source, tarball: join(files, `synod-${version}.tgz`) });
  }
  const packages = shippedPackages(source, ARCHITECTURES.map(homeOf));
  const licences = licenceTexts(packages);
  writeFileSync(join(files, LICENCES), licences);
  writeFileSync(join(files, `synod-${version}.cdx.json`), billOfMaterials(source, packages, time));

  console.log('Compressing the archives …');
  await Promise.all(
    ARCHITECTURES.map((architecture) => {
      writeFileSync(join(homeOf(architecture), LICENCES), licences);
      return packDirectory(
        homeOf(architecture),
        join(files, `synod-${version}-linux-${architecture}.tar.gz`),
        time,
      );
    }),
  );
  const sumOf = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(files, name)))
      .digest('hex');
  const sums = readdirSync(files)
    .sort()
    .map((name) => `${sumOf(name)}  ${name}\n`);
  writeFileSync(join(files, 'SHA256SUMS'), sums.join(''));
  return files;
}
