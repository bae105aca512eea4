/** Installs programs into the cache or the system: with apt-get, micromamba, Go, npm and pip. Ends the process if it cannot. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { ROOT } from './paths.ts';

const PIP = ['python3', '-m', 'pip', '--quiet', '--disable-pip-version-check'];

export function isOnPath(command: string): boolean {
  const directories = (process.env['PATH'] ?? '').split(delimiter);
  return directories.some((directory) => existsSync(join(directory, command)));
}

export function installDebianPackages(
  packages: readonly (readonly [isThere: boolean, name: string])[],
): void {
  const missing = packages.filter(([isThere]) => !isThere).map(([, name]) => name);
  if (missing.length === 0) return;
  if (!isOnPath('apt-get'))
    fail(`Not installed: ${missing.join(', ')}. There is no apt-get here, so install them yourself.`);
  if (asRoot().length > 0 && !isOnPath('sudo'))
    fail(
      `Not installed: ${missing.join(', ')}. Run this as root, or install them: apt-get install ${missing.join(' ')}`,
    );
  process.stderr.write(`Installing ${missing.join(' and ')} with apt-get …\n`);
  const install = ['apt-get', 'install', '--yes', '--no-install-recommends', ...missing];
  // The package lists of a new machine may be missing or old, so update them if the first attempt fails.
  if (succeeds([...asRoot(), ...install])) return;
  succeeds([...asRoot(), 'apt-get', 'update']);
  if (!succeeds([...asRoot(), ...install], 'show'))
    fail(`apt-get could not install ${missing.join(' and ')}: see its output above.`);
}

/** Installs them from conda-forge, unless this program of theirs exists. Its path is `PREFIX/bin/NAME`. */
export function installFromConda(program: string, packages: readonly string[]): void {
  const create = [
    'micromamba',
    'create',
    '--yes',
    '--channel=conda-forge',
    `--prefix=${dirname(dirname(program))}`,
  ];
  if (!existsSync(program) && !succeeds([...create, ...packages], 'show'))
    fail(`Could not install ${packages.join(' and ')} from conda-forge. Is micromamba installed?`);
}

/** Builds the package `source` of the Go module in this folder, unless the program is newer than the module. */
export function buildGoProgram(program: string, { module, source = '.' }: GoPackage): void {
  const changedMs = Math.max(
    ...globSync(join(module, '**/*.{go,mod}')).map((file) => statSync(file).mtimeMs),
  );
  if (existsSync(program) && statSync(program).mtimeMs > changedMs) return;
  process.stderr.write(`Building ${basename(program)} with Go (once) …
`);
  runGo(['build', '-mod=readonly', '-o', program, source], module);
}

interface GoPackage {
  readonly module: string;
  readonly source?: string;
}

export function runGo(words: readonly string[], directory: string): void {
  requireGo();
  if (!succeeds(['go', ...words], 'show', directory))
    fail(`go ${words.join(' ')} failed: see its output above.`);
}

function requireGo(): void {
  if (!isOnPath('go')) fail('Go is not installed: install Go 1.26 or later.');
}

/** Unpacks the package of a server, which installing would start. Returns the path of the program. */
export function unpackDebianProgram(
  directory: string,
  { name, from }: { readonly name: string; readonly from: string },
): string {
  const program = join(directory, 'usr', 'bin', name);
  if (existsSync(program)) return program;
  mkdirSync(directory, { recursive: true });
  if (!isOnPath('apt-get')) fail(`${name} comes from a package of Debian, and there is no apt-get here.`);
  const download = ['apt-get', 'download', from];
  if (!succeeds(download, 'hide', directory)) {
    succeeds([...asRoot(), 'apt-get', 'update']);
    if (!succeeds(download, 'show', directory)) fail(`apt-get could not download ${from}.`);
  }
  const [file] = globSync(`${from}_*.deb`, { cwd: directory });
  if (!succeeds(['dpkg-deb', '--extract', file!, '.'], 'show', directory)) fail(`${file} is damaged.`);
  return program;
}

/** Installs them into their own directory, so that the workspaces and the lock file do not contain them. */
export function installWithNpm(directory: string, clients: Readonly<Record<string, string>>): void {
  const missing = Object.entries(clients).filter(
    ([name]) => !existsSync(join(directory, 'node_modules', name, 'package.json')),
  );
  if (missing.length === 0) return;
  mkdirSync(directory, { recursive: true });
  if (!existsSync(join(directory, 'package.json')))
    writeFileSync(join(directory, 'package.json'), '{ "private": true }\n');
  const packages = missing.map(([name, version]) => `${name}@${version}`);
  process.stderr.write(`Installing npm's ${packages.join(' and ')} …\n`);
  const install = ['npm', 'install', '--no-fund', '--no-audit', '--loglevel=error', '--ignore-scripts'];
  if (!succeeds([...install, ...packages], 'show', directory))
    fail(`npm could not install ${packages.join(' and ')}: see its output above.`);
}

/** Installs them into their own directory, unless it has the first one. That one needs a version: `name==1.2`. */
export function installWithPip(directory: string, packages: readonly [string, ...string[]]): void {
  const [name, version] = packages[0].replace(/\[.*\]/, '').split('==');
  if (existsSync(join(directory, `${name!.replaceAll('-', '_')}-${version}.dist-info`))) return;
  process.stderr.write(`Installing Python's ${packages.join(' and ')} …
`);
  runPip(['install', '--target', directory, ...packages]);
}

/** Unpacks the source package of a Python client, for its tests. `only` names one folder of it. */
export function unpackPythonSource(directory: string, release: string, only = ''): void {
  if (existsSync(join(directory, 'tests'))) return;
  runPip(['download', '--no-deps', '--no-binary', release.split('==')[0]!, '--dest', directory, release]);
  const archive = globSync('*.tar.gz', { cwd: directory })[0]!;
  const unpack = ['tar', '-xzf', archive, '--strip-components=1', join(basename(archive, '.tar.gz'), only)];
  if (!succeeds(unpack, 'show', directory)) fail(`${archive} could not be unpacked: see the output above.`);
}

function runPip(words: readonly string[]): void {
  installDebianPackages([[succeeds([...PIP, '--version']), 'python3-pip']]);
  if (!succeeds([...PIP, ...words], 'show')) fail(`pip ${words.join(' ')} failed: see its output above.`);
}

/** Returns the folder of its source. */
export function downloadGoModule(module: string): string {
  requireGo();
  const { stdout } = spawnSync('go', ['mod', 'download', '-json', module], { encoding: 'utf8' });
  const { Dir, Error: problem } = JSON.parse(stdout || '{}') as { Dir?: string; Error?: string };
  if (Dir === undefined) fail(`Go could not download ${module}: ${problem ?? 'no answer'}`);
  return Dir;
}

function asRoot(): readonly string[] {
  return process.getuid?.() === 0 ? [] : ['sudo', '--non-interactive'];
}

export function succeeds(
  command: readonly string[],
  output: 'show' | 'hide' = 'hide',
  cwd: string = ROOT,
): boolean {
  const [name, ...args] = command;
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  return (
    spawnSync(name!, args, {
      cwd,
      env,
      stdio: ['ignore', 'ignore', output === 'show' ? 'inherit' : 'ignore'],
    }).status === 0
  );
}

export function fail(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

/** Builds the package, which is what users run. @returns its command `synod` */
export function buildPackage(): string {
  execFileSync(process.execPath, [join(ROOT, 'scripts/build.ts')], { stdio: ['ignore', 2, 2] });
  return join(ROOT, 'dist/synod.js');
}
