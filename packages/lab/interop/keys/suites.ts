/** What the suites of the keys need, and when they run. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { buildEtcdPrograms } from '../../harness/etcd-releases.ts';
import { buildGoProgram, installDebianPackages } from '../../harness/install.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { GO_PROGRAMS } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';
import { buildStorageTests } from './kubernetes/build.ts';

export const SUITES: SuiteFolder = {
  install() {
    buildEtcdPrograms('etcd', 'etcdctl');
    installNpmClients('etcd3');
  },
  suites: {
    'etcd-bugs/alone': { isSample: true },
    'etcd-bugs/cluster': { isSample: true },
    'etcd3/auth': { isSample: true },
    'etcd3/calls': { name: 'etcd3', isSample: true },
    'etcdctl/cluster': { isConfirmedOnEtcd: true },
    'etcdctl/kv': { isSample: true },
    'etcdctl/lease': { isSample: true },
    'etcdctl/watch': { isSample: true },
    gateway: { isSample: true },
    'go-client': {
      isSample: true,
      isConfirmedOnEtcd: true,
      install: () =>
        buildGoProgram(join(GO_PROGRAMS, 'go-client'), { module: join(import.meta.dirname, 'go-client') }),
    },
    'kubernetes/storage': { isLong: true, install: buildStorageTests },
    'million-keys': { isLong: true },
    'python-etcd3': {
      isSample: true,
      // Debian's packages work only with Debian's Python, which may not be the first in PATH.
      install: () =>
        installDebianPackages([[existsSync('/usr/lib/python3/dist-packages/etcd3'), 'python3-etcd3']]),
    },
    'same-as-etcd/gateway': { isLong: true },
    'same-as-etcd/kv': { name: 'same-as-etcd', isSample: true },
    'same-as-etcd/range-stream': { isLong: true },
    'same-as-etcd/watch': { isSample: true },
    'synod-sign-in': { isConfirmedOnEtcd: true },
  },
};
