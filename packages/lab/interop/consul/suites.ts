/** What the suites of Consul need, and when they run. */
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { buildEtcdPrograms } from '../../harness/etcd-releases.ts';
import {
  buildGoProgram,
  downloadGoModule,
  fail,
  installDebianPackages,
  installFromConda,
  installWithPip,
  isOnPath,
  runGo,
  succeeds,
  unpackDebianProgram,
  unpackPythonSource,
} from '../../harness/install.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { CACHE, GO_PROGRAMS, HASHICORP_PROGRAMS, pythonPackages } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';

/** Later ones need a newer Go. */
const CONSUL_API = 'github.com/hashicorp/consul/api@v1.34.5';

export const SUITES: SuiteFolder = {
  prefix: 'consul-',
  install: () => installNpmClients('consul'),
  suites: {
    agents: { isLong: true, install: installHashicorpPrograms },
    failover: { isSample: true, install: () => buildEtcdPrograms('etcdctl') },
    go: { install: buildGoTests },
    npm: { isSample: true },
    prometheus: {
      install() {
        installDig();
        unpackDebianProgram(join(CACHE, 'prometheus'), { name: 'prometheus', from: 'prometheus' });
      },
    },
    python: { install: installPyConsul },
    services: {
      install() {
        installDig();
        installPyConsul();
      },
    },
  },
};

function installHashicorpPrograms(): void {
  installDig();
  installDebianPackages([
    [isOnPath('ip'), 'iproute2'],
    [isOnPath('curl'), 'curl'],
    [isOnPath('etcdctl'), 'etcd-client'],
    [isOnPath('psql'), 'postgresql'],
  ]);
  installFromConda(join(HASHICORP_PROGRAMS, 'vault'), ['consul=1.7.3', 'vault=2.0.1']);
  const template = join(HASHICORP_PROGRAMS, 'consul-template');
  if (!existsSync(template))
    runGo(['build', '-o', template, '.'], downloadGoModule('github.com/hashicorp/consul-template@v0.41.3'));
}

function installDig(): void {
  installDebianPackages([[isOnPath('dig'), 'bind9-dnsutils']]);
}

function installPyConsul(): void {
  installWithPip(pythonPackages('consul'), ['pytest==9.2.0', 'requests', 'packaging']);
  unpackPythonSource(join(CACHE, 'py-consul'), 'py-consul==1.8.0');
}

/** The tests of HashiCorp's Go client, and the `consul` that they start. Only a copy of their module can build them. */
function buildGoTests(): void {
  buildGoProgram(join(GO_PROGRAMS, 'consul'), { module: join(import.meta.dirname, 'agent') });
  const program = join(GO_PROGRAMS, 'consul-api-tests');
  if (existsSync(program)) return;
  process.stderr.write("Building the tests of Consul's Go client (once, some minutes) …\n");
  const source = join(GO_PROGRAMS, 'consul-api');
  cpSync(downloadGoModule(CONSUL_API), source, { recursive: true });
  // Go keeps its modules read-only.
  if (!succeeds(['chmod', '-R', 'u+w', source])) fail(`${source} is not writable.`);
  runGo(['test', '-vet=off', '-c', '-o', program, '.'], source);
}
