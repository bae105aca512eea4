/** What the suite of managed clusters needs. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { buildEtcdPrograms } from '../../harness/etcd-releases.ts';
import {
  fail,
  installDebianPackages,
  installWithNpm,
  installWithPip,
  isOnPath,
  succeeds,
} from '../../harness/install.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { CACHE, pythonPackages } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';

export const CONSUL_PROGRAMS = join(CACHE, 'consul/bin');

export const SUITES: SuiteFolder = {
  prefix: 'managed-',
  suites: { readme: { isLong: true } },
  install() {
    installDebianPackages([
      [isOnPath('ip'), 'iproute2'],
      [isOnPath('curl'), 'curl'],
      [isOnPath('psql'), 'postgresql-client'],
    ]);
    buildEtcdPrograms('etcdctl');
    installNpmClients('@aws-sdk/client-s3', '@aws-sdk/client-sqs', '@aws-sdk/client-sns');
    installWithNpm(CACHE, { pg: '8.23.1' });
    installWithPip(pythonPackages('managed'), ['boto3==1.45.8', 'kazoo==2.11.0']);
    const create = [
      'micromamba',
      'create',
      '--yes',
      '--channel=conda-forge',
      `--prefix=${dirname(CONSUL_PROGRAMS)}`,
    ];
    if (!existsSync(join(CONSUL_PROGRAMS, 'consul')) && !succeeds([...create, 'consul=1.7.3'], 'show'))
      fail('Could not install consul from conda-forge. Is micromamba installed?');
  },
};
