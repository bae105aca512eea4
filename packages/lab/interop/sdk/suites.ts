/** What the suites of the SDK need, and when they run. */
import { installNpmClients } from '../../harness/npm-clients.ts';
import type { SuiteFolder } from '../suite-list.ts';

export const SUITES: SuiteFolder = {
  suites: {
    'embedded-quorum': { isSample: true },
    'watch-restarts': { install: () => installNpmClients('etcd3') },
  },
};
