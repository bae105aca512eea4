/** Files with three copies, for clients of Amazon S3 and WebDAV. */

import { counted } from '@synod/dashboard/text/quantities.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { identityVariables, signingVariables } from '../../host/contract/managed.ts';
import { commandsOf } from '../../terminal/commands/client-command.ts';
import type { FileSettings } from './doors/door-config.ts';
import { configureFiles, FILE_FLAGS } from './flags.ts';

export const files: Capability<FileSettings> = {
  name: 'files',
  inWorker: 'only',
  hasOwnThread: true,
  flags: FILE_FLAGS,
  clientCertificates: { s3: 'unusual', webdav: 'unusual' },
  configure: configureFiles,
  commands: {
    ...commandsOf(() => import('./commands/files.ts'), {
      'files ls': ['filesLs', 'list buckets, files or the trash'],
      'files rm': ['filesRm', 'move a file or folder to the trash'],
      'files bucket': ['filesBucket', 'create a bucket, or set its quota and trash'],
      'files snapshot': ['filesSnapshot', 'create, list or delete snapshots of a bucket'],
      'files empty-trash': ['filesEmptyTrash', 'delete the trash of a bucket for good'],
      'files purge': ['filesPurge', 'delete one file for good, with its versions and its past'],
      'files health': ['filesHealth', 'show the copies of files, and who may be switched off'],
    }),
    ...commandsOf(() => import('./commands/files-copy.ts'), {
      'files cp': ['filesCp', 'copy files into, out of or within the file store'],
      'files restore': ['filesRestore', 'bring back a file, folder or bucket as it was'],
    }),
  },
  helpLines: [['files', 'copy, list and restore files; manage buckets']],
  undo: {
    name: 'files',
    summary: 'take a bucket, folder or file back to an earlier time',
    load: async () => (await import('./commands/undo-files.ts')).undoFiles,
  },
  dev: {
    usesAccessKeys: true,
    ports: [
      {
        name: 's3',
        flag: 'listen-s3-urls',
        offset: 8,
        isOptional: true,
        tryIt: ([endpoint]) => `curl -X PUT http://${endpoint}/photos`,
      },
      {
        name: 'webdav',
        flag: 'listen-webdav-urls',
        offset: 9,
        isOptional: true,
        tryIt: ([endpoint]) => `curl -X MKCOL http://${endpoint}/team`,
      },
    ],
  },
  managed: {
    isPermanent: true,
    browserPorts: ['s3', 'webdav'],
    async survey({ synod }) {
      const list: { files: number }[] = JSON.parse(await synod('files', 'ls', '-w', 'json')).buckets;
      const count = list.reduce((sum, { files }) => sum + files, 0);
      return `${counted(count, 'file')} in ${counted(list.length, 'bucket')}`;
    },
    variables: (given) => ({
      ...signingVariables(given, given.settings['s3-region'] || FILE_FLAGS['s3-region'].default),
      AWS_ENDPOINT_URL_S3: `https://${given.addresses('s3', 8587)[0]}`,
      ...identityVariables(given, given.addresses('s3', 8587)),
      WEBDAV_URL: `https://${given.addresses('webdav', 8588)[0]}`,
    }),
  },
  dashboard: async (host, settings) =>
    (await import('./dashboard-calls.ts')).dashboardPart(host, settings !== undefined),
  restore: async (parts, site) => (await import('./backup/restore-files.ts')).restoreFiles(parts, site),
  async loadForWitness() {
    const { FileWitness } = await import('./witness.ts');
    return (host) => new FileWitness(host);
  },
  async load(settings) {
    const { FileStoreServer } = await import('./file-store.ts');
    return (host) => new FileStoreServer(host, settings);
  },
};
