/** What the suites of ZooKeeper need, and when they run. */

import { installWithPip } from '../../harness/install.ts';
import { installJavaLibrary } from '../../harness/java-programs.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { pythonPackages } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';

/** kazoo's package has its own tests. */
const installKazoo = (): void =>
  installWithPip(pythonPackages('zookeeper'), ['kazoo==2.11.0', 'pytest==9.2.0']);

export const SUITES: SuiteFolder = {
  prefix: 'zookeeper-',
  suites: {
    java: {
      isLong: true,
      install: () => (['zookeeper', 'curator', 'kafka'] as const).forEach(installJavaLibrary),
    },
    kazoo: { isSample: true, install: installKazoo },
    namespace: { install: installKazoo },
    node: { isSample: true, install: () => installNpmClients('node-zookeeper-client') },
    observers: { install: installKazoo },
    sasl: {
      isLong: true,
      install() {
        installKazoo();
        installWithPip(pythonPackages('zookeeper'), ['pure-sasl==0.6.2']);
        (['zookeeper', 'kafka'] as const).forEach(installJavaLibrary);
      },
    },
    wire: { isSample: true, install: installKazoo },
  },
};
