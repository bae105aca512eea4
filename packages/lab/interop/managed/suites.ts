/** What the suites of managed clusters need. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { installChromium } from '../../harness/chromium.ts';
import { buildEtcdPrograms } from '../../harness/etcd-releases.ts';
import {
  buildGoProgram,
  fail,
  installDebianPackages,
  installFromConda,
  installWithNpm,
  installWithPip,
  isOnPath,
  succeeds,
  unpackDebianProgram,
} from '../../harness/install.ts';
import { installJavaLibrary } from '../../harness/java-programs.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { CACHE, pythonPackages } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';

export const CONSUL_PROGRAMS = join(CACHE, 'consul/bin');
export const DRIVERS = join(CACHE, 'drivers');
export const S3_PROGRAMS = join(CACHE, 's3-programs/bin');
export const SYSTEMD_PARSER =
  '/usr/lib/systemd/user-environment-generators/30-systemd-environment-d-generator';

export const SUITES: SuiteFolder = {
  prefix: 'managed-',
  suites: {
    readme: { isLong: true, install: installCommands },
    drivers: { isLong: true, install: installDrivers },
    trust: { isLong: true, install: installS3Programs },
  },
  install() {
    installDebianPackages([
      [isOnPath('ip'), 'iproute2'],
      [isOnPath('curl'), 'curl'],
      [isOnPath('psql'), 'postgresql-client'],
    ]);
    installNpmClients('@aws-sdk/client-s3', '@aws-sdk/client-sqs', '@aws-sdk/client-sns');
    installWithNpm(CACHE, { pg: '8.23.1' });
    installWithPip(pythonPackages('managed'), ['boto3==1.45.8', 'kazoo==2.11.0']);
  },
};

function installCommands(): void {
  buildEtcdPrograms('etcdctl');
  installFromConda(join(CONSUL_PROGRAMS, 'consul'), ['consul=1.7.3']);
}

function installS3Programs(): void {
  installChromium();
  installDebianPackages([
    [isOnPath('certutil'), 'libnss3-tools'],
    [isOnPath('openssl'), 'openssl'],
  ]);
  installFromConda(join(S3_PROGRAMS, 'mc'), ['minio-client=2025.08.13.08.35.41', 'litestream=0.5.10']);
  installWithPip(pythonPackages('s3-programs'), ['deltalake==1.8.0']);
}

function installDrivers(): void {
  installDebianPackages([[existsSync(SYSTEMD_PARSER), 'systemd']]);
  if (!isOnPath('docker')) unpackDebianProgram(DRIVERS, { name: 'docker', from: 'docker.io' });
  installWithNpm(CACHE, { postgres: '4.4.0', postgres3: 'npm:postgres@3.4.7', dotenv: '18.0.10' });
  installWithPip(pythonPackages('drivers'), [
    'celery[sqs]==5.7.0',
    'kombu==5.7.0',
    'asyncpg==0.32.0',
    'psycopg[binary]==3.3.11',
    'psycopg2-binary==2.9.13',
    'sqlalchemy[asyncio]==2.1.10',
    'python-dotenv==1.2.5',
  ]);
  buildGoProgram(join(DRIVERS, 'go-clients'), { module: join(import.meta.dirname, 'go') });
  const libraries = join(installJavaLibrary('drivers'), '*');
  if (
    !succeeds(
      ['javac', '-cp', libraries, '-d', DRIVERS, join(import.meta.dirname, 'JavaClients.java')],
      'show',
    )
  )
    fail('javac failed: see its output above.');
}
