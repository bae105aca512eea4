/** What the suites of the member need, and when they run. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { installKubernetes } from '../../drill/chart/control-plane.ts';
import { buildEtcdPrograms } from '../../harness/etcd-releases.ts';
import { installDebianPackages, isOnPath, unpackDebianProgram } from '../../harness/install.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { CACHE } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';

export const SUITES: SuiteFolder = {
  install: () => buildEtcdPrograms('etcd', 'etcdctl'),
  suites: {
    'bad-disk': { isSample: true },
    chart: { isLong: true, install: installKubernetes },
    deploy: {
      install: () =>
        void unpackDebianProgram(join(CACHE, 'prometheus'), { name: 'promtool', from: 'prometheus' }),
    },
    'library-booking': { isSample: true },
    'library-mixed': { isSample: true },
    'library-moves': {},
    'library-way-back': { isSample: true },
    revocations: { isConfirmedOnEtcd: true },
    snapshot: { isSample: true },
    systemd: {
      isConfirmedOnEtcd: true,
      install: () =>
        installDebianPackages([
          [isOnPath('systemd-notify'), 'systemd'],
          [existsSync('/usr/bin/python3'), 'python3'],
        ]),
    },
    tls: { isSample: true, isConfirmedOnEtcd: true, install: () => installNpmClients('etcd3') },
    upgrade: { isSample: true },
  },
};
