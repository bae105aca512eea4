/** What the suites of the dashboard need, and when they run. */
import { installChromium } from '../../harness/chromium.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import type { SuiteFolder } from '../suite-list.ts';

export const SUITES: SuiteFolder = {
  install() {
    installChromium();
    installNpmClients('node-zookeeper-client');
  },
  suites: { dashboard: { isSample: true }, application: { name: 'dashboard-application' } },
};
