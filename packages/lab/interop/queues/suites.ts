/** What the suites of the queues need, and when they run. */

import { installWithPip } from '../../harness/install.ts';
import { installJavaLibrary } from '../../harness/java-programs.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { pythonPackages } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';

export const SUITES: SuiteFolder = {
  prefix: 'sqs-',
  hasAwsClients: true,
  suites: {
    clients: {
      isSample: true,
      install() {
        installNpmClients('@aws-sdk/client-sqs', 'aws-sdk', 'sqs-consumer', 'sqs-producer', 'etcd3');
        installPythonClients();
      },
    },
    topics: {
      install() {
        installNpmClients('@aws-sdk/client-sns', '@aws-sdk/client-sqs', 'aws-sdk');
        installPythonClients();
      },
    },
    failover: { isSample: true },
    java: { isLong: true, install: () => installJavaLibrary('awsSdk') },
  },
};

function installPythonClients(): void {
  installWithPip(pythonPackages('queues'), ['celery[sqs]==5.7.0', 'kombu==5.7.0', 'boto3==1.45.8']);
}
