/** Installs the programs that `npm run test:interop` needs: with Go, apt-get and npm. Ends the process if it cannot. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
/** Clients from npm. */
const NPM_CLIENTS = {
  etcd3: '1.1.2',
  consul: '2.0.1',
  'node-zookeeper-client': '1.1.3',
  '@aws-sdk/client-s3': '3.1194.0',
  '@aws-sdk/lib-storage': '3.1193.0',
  '@aws-sdk/s3-request-presigner': '3.1184.0',
  '@aws-sdk/client-sqs': '3.1193.0',
  'sqs-consumer': '15.0.3',
  'sqs-producer': '8.0.4',
  // A release that still speaks the XML form of SQS.
  'aws-sdk': '2.1490.0',
};
/** kazoo with its own tests, and what runs them and those of py-consul, which are only in its source package. */
const PYTHON_CLIENTS = ['pytest==9.2.0', 'requests', 'packaging', 'kazoo==2.11.0'];
const PYTHON_QUEUE_CLIENTS = ['boto3==1.45.8', 'celery[sqs]==5.7.0', 'kombu==5.7.0'];
const PY_CONSUL = 'py-consul==1.8.0';
const RCLONE = 'github.com/rclone/rclone@v1.76.0';
/** Later ones need a newer Go. */
const CONSUL_API = 'github.com/hashicorp/consul/api@v1.34.5';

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

/** A program's name, the folder of its Go module below `packages/lab/interop`, and its package. */
export type GoProgram = readonly [name: string, module: string, source: string];

/** Builds programs with Go into this directory, except those that are newer than their module. */
export function buildGoPrograms(directory: string, programs: readonly GoProgram[]): string {
  const interop = join(root, 'packages', 'server', 'interop');
  const changedMs = (module: string): number =>
    Math.max(...globSync(join(interop, module, '*.{go,mod}')).map((file) => statSync(file).mtimeMs));
  const missing = programs.filter(([name, module]) => {
    const program = join(directory, name);
    return !existsSync(program) || statSync(program).mtimeMs <= changedMs(module);
  });
  if (missing.length === 0) return directory;
  if (!isOnPath('go'))
    fail('Go is not installed. The suites need it to build etcd: install Go 1.26 or later.');
  process.stderr.write(
    `Building ${missing.map(([name]) => name).join(', ')} with Go (once, about a minute) …\n`,
  );
  for (const [name, module, source] of missing) {
    const build = ['go', 'build', '-mod=readonly', '-o', join(directory, name), source];
    if (!succeeds(build, 'show', join(interop, module)))
      fail(`Go could not build ${name}: see its output above.`);
  }
  return directory;
}

/**
 * Unpacks the etcd server of Debian 12, which is release 3.4. Does not install the package, because that would start the server.
 * Returns undefined if this Debian has another release.
 */
export function unpackDebianEtcd(directory: string): string | undefined {
  const program = unpackDebianProgram(directory, { name: 'etcd', from: 'etcd-server' });
  const version = spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout;
  return version.includes('etcd Version: 3.4.') ? program : undefined;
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
export function installNpmClients(
  directory: string,
  clients: Readonly<Record<string, string>> = NPM_CLIENTS,
): void {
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

export function installPythonClients(directory: string): void {
  if (!['pytest', 'kazoo'].every((name) => existsSync(join(directory, name))))
    installWithPip(directory, PYTHON_CLIENTS);
}

export function installPythonQueueClients(directory: string): void {
  if (!existsSync(join(directory, 'celery'))) installWithPip(directory, PYTHON_QUEUE_CLIENTS);
}

function installWithPip(directory: string, packages: readonly string[]): void {
  const hasPip = succeeds(['python3', '-m', 'pip', '--version']);
  if (!hasPip) installDebianPackages([[false, 'python3-pip']]);
  process.stderr.write(`Installing Python's ${packages.join(' and ')} …\n`);
  const install = ['python3', '-m', 'pip', 'install', '--quiet', '--disable-pip-version-check'];
  if (!succeeds([...install, '--target', directory, ...packages], 'show'))
    fail(`pip could not install ${packages.join(' and ')}: see its output above.`);
}

export function unpackPyConsul(directory: string): void {
  if (existsSync(join(directory, 'tests'))) return;
  mkdirSync(directory, { recursive: true });
  const download = ['python3', '-m', 'pip', 'download', '--quiet', '--no-deps', '--no-binary', ':all:'];
  if (!succeeds([...download, '--dest', directory, PY_CONSUL], 'show'))
    fail(`pip could not download ${PY_CONSUL}: see its output above.`);
  const [archive] = globSync('*.tar.gz', { cwd: directory });
  if (!succeeds(['tar', '-xzf', archive!, '--strip-components=1'], 'show', directory))
    fail(`${archive} could not be unpacked: see the output above.`);
}

/** The tests of HashiCorp's Go client as a program. They are in the module, but only its own folder can build them. */
export function buildConsulTests(directory: string): void {
  const program = join(directory, 'consul-api-tests');
  if (existsSync(program)) return;
  process.stderr.write("Building the tests of Consul's Go client (once, some minutes) …\n");
  const source = join(directory, 'consul-api');
  cpSync(downloadGoModule(CONSUL_API), source, { recursive: true });
  // Go keeps its modules read-only.
  if (!succeeds(['chmod', '-R', 'u+w', source])) fail(`${source} is not writable.`);
  if (!succeeds(['go', 'test', '-c', '-o', program, '.'], 'show', source))
    fail("Go could not build the tests of Consul's client: see its output above.");
}

/** rclone's suites for its S3 and WebDAV backends, as the programs `s3.test` and `webdav.test`. */
export function buildRcloneTests(directory: string): void {
  if (['s3.test', 'webdav.test'].every((name) => existsSync(join(directory, name)))) return;
  process.stderr.write("Building rclone's tests (once, some minutes) …\n");
  const build = ['go', 'test', '-vet=off', '-c', '-o', `${directory}/`, './backend/s3', './backend/webdav'];
  if (!succeeds(build, 'show', downloadGoModule(RCLONE)))
    fail("Go could not build rclone's tests: see its output above.");
}

/** Returns the folder of its source. */
function downloadGoModule(module: string): string {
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
  cwd: string = root,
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
