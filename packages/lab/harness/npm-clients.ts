/** The clients from npm that suites, benchmarks and the nemesis use. They live in the cache, outside the lock file. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { installWithNpm } from './install.ts';
import { CACHE } from './paths.ts';

const VERSIONS = {
  etcd3: '1.1.2',
  consul: '2.0.1',
  'node-zookeeper-client': '1.1.3',
  '@aws-sdk/client-s3': '3.1194.0',
  '@aws-sdk/lib-storage': '3.1193.0',
  '@aws-sdk/s3-request-presigner': '3.1184.0',
  '@aws-sdk/client-sqs': '3.1193.0',
  '@aws-sdk/client-sns': '3.1183.0',
  'sqs-consumer': '15.0.3',
  'sqs-producer': '8.0.4',
  // A release that still speaks the XML form of SQS.
  'aws-sdk': '2.1490.0',
};

export function installNpmClients(...names: (keyof typeof VERSIONS)[]): void {
  installWithNpm(CACHE, Object.fromEntries(names.map((name) => [name, VERSIONS[name]])));
}

/** Loads an installed client, or a file of it. */
export const requireClient: NodeJS.Require = createRequire(join(CACHE, 'package.json'));
