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
    'etcd3/auth': { isSample: true, suitsNamespaces: true },
    'etcd3/calls': { name: 'etcd3', isSample: true, suitsNamespaces: true },
    'etcdctl/cluster': { isConfirmedOnEtcd: true },
    'etcdctl/kv': { isSample: true, suitsNamespaces: true },
    'etcdctl/lease': { suitsNamespaces: true },
    'etcdctl/watch': { isSample: true, suitsNamespaces: true },
    gateway: { isSample: true },
    'go-client': {
      isConfirmedOnEtcd: true,
      suitsNamespaces: true,
      install: () =>
        buildGoProgram(join(GO_PROGRAMS, 'go-client'), { module: join(import.meta.dirname, 'go-client') }),
    },
    'kubernetes/storage': { isLong: true, install: buildStorageTests },
    'million-keys': { isLong: true },
    namespaces: { isSample: true },
    'python-etcd3': {
      isSample: true,
      suitsNamespaces: true,
      // Debian's packages work only with Debian's Python, which may not be the first in PATH.
      install: () =>
        installDebianPackages([[existsSync('/usr/lib/python3/dist-packages/etcd3'), 'python3-etcd3']]),
    },
    'same-as-etcd/gateway': { isLong: true },
    'same-as-etcd/kv': { name: 'same-as-etcd', suitsNamespaces: true },
    'same-as-etcd/range-stream': { isLong: true },
    'same-as-etcd/watch': { suitsNamespaces: true },
    'connection-habits': { suitsNamespaces: true },
    'etcd3/failover': { suitsNamespaces: true },
    'etcdctl/auth': { suitsNamespaces: true },
    'etcdctl/lock-elect': { suitsNamespaces: true },
    'etcdctl/maintenance': { suitsNamespaces: true },
    'etcdctl/txn': { suitsNamespaces: true },
    'lock-election': { suitsNamespaces: true },
    'same-as-etcd/leases': { suitsNamespaces: true },
    'same-as-etcd/watch-delivery': { suitsNamespaces: true },
    'synod-sign-in': { isConfirmedOnEtcd: true },
  },
};
