/** What the suites of the files need, and when they run. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { installChromium } from '../../harness/chromium.ts';
import {
  downloadGoModule,
  installDebianPackages,
  installWithPip,
  isOnPath,
  runGo,
} from '../../harness/install.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { CACHE, pythonPackages } from '../../harness/paths.ts';
import type { SuiteFolder } from '../suite-list.ts';

const RCLONE = 'github.com/rclone/rclone@v1.76.0';

export const SUITES: SuiteFolder = {
  hasAwsClients: true,
  suites: {
    clients: { name: 'doors-clients', isSample: true, install: installClients },
    events: { name: 'file-events' },
    faults: { name: 'file-faults', isSample: true },
    rclone: { name: 'doors-rclone', isLong: true, install: buildRcloneTests },
  },
};

function installClients(): void {
  installChromium();
  installDebianPackages([
    ...['litmus', 'restic', 's3fs'].map((name) => [isOnPath(name), name] as const),
    [existsSync('/usr/sbin/mount.davfs'), 'davfs2'],
  ]);
  installNpmClients('@aws-sdk/client-s3', '@aws-sdk/lib-storage', '@aws-sdk/s3-request-presigner');
  installWithPip(pythonPackages('files'), [
    'django-storages==1.14.6',
    'awscrt==0.38.3',
    'boto3==1.45.8',
    'django==5.2.20',
    'requests==2.34.2',
  ]);
}

/** rclone's suites for its S3 and WebDAV backends, as the programs `s3.test` and `webdav.test`. */
function buildRcloneTests(): void {
  const directory = join(CACHE, 'rclone');
  if (['s3.test', 'webdav.test'].every((name) => existsSync(join(directory, name)))) return;
  process.stderr.write("Building rclone's tests (once, some minutes) …\n");
  runGo(
    ['test', '-vet=off', '-c', '-o', `${directory}/`, './backend/s3', './backend/webdav'],
    downloadGoModule(RCLONE),
  );
}
