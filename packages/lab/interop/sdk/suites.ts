/** What the suites of the SDK need, and when they run. */
import { installNpmClients } from '../../harness/npm-clients.ts';
import type { SuiteFolder } from '../suite-list.ts';
import { installExamplePackages } from './orders/example-imports.ts';

export const SUITES: SuiteFolder = {
  suites: {
    'orders/typing': { isSample: true, install: installExamplePackages },
    'watch-restarts': { install: () => installNpmClients('etcd3') },
  },
};
