/** Keys, leases and watches for clients of etcd. They are always on, and etcd's flags and commands are the member's own. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { counted } from '@synod/dashboard/text/quantities.ts';
import type { Capability } from '../../host/contract/capability.ts';

export const keys: Capability<object> = {
  name: 'keys',
  isServedByObservers: true,
  flags: {},
  clientCertificates: { etcd: 'usual', metrics: 'usual' },
  configure: () => ({ settings: {}, urls: [] }),
  undo: {
    name: 'keys',
    summary: 'take the keys below a prefix back to an earlier time',
    load: async () => (await import('./undo-keys.ts')).undoKeys,
  },
  dashboard: async (host) => (await import('./dashboard-calls.ts')).dashboardPart(host),
  dev: { ports: [] },
  managed: {
    isOnByDefault: true,
    isPermanent: true,
    survey: async ({ synod }) =>
      counted(JSON.parse(await synod('get', '', '--prefix', '--count-only', '-w', 'json')).count ?? 0, 'key'),
    variables: ({ addresses, authorityFile, user, secret }) => ({
      ETCDCTL_ENDPOINTS: addresses()
        .map((address) => `https://${address}`)
        .join(),
      ETCDCTL_CACERT: authorityFile,
      ETCDCTL_USER: `${user}:${secret}`,
    }),
  },
  namespace: {
    protocol: 'etcd',
    readsHistory: true,
    alpn: ['http/1.1', 'h2'],
    tryIt: ({ urls, hasRoot, authorityFile }) =>
      [
        `ETCDCTL_ENDPOINTS=${urls}`,
        authorityFile && `ETCDCTL_CACERT=${authorityFile}`,
        hasRoot && 'ETCDCTL_USER=root:PASSWORD',
        'synod put greeting hello',
      ]
        .filter(Boolean)
        .join(' '),
    load: () => keys.load({}),
  },
  refuseDirectory: (directory) =>
    existsSync(join(directory, 'member', 'snap'))
      ? `${directory} holds data of etcd, which Synod cannot read. Give another --data-dir; docs/operate/migration-from-etcd.md says how keys are brought over.`
      : undefined,
  async leaveOut(site) {
    const { keyspaceModule } = await import('@synod/coordination/keyspace/keyspace-module.ts');
    const { leasesModule } = await import('@synod/coordination/leases/leases-module.ts');
    const { sessionsModule } = await import('@synod/coordination/sessions/sessions-module.ts');
    // Lock sessions end by their leases.
    site.dropFromMain([keyspaceModule, leasesModule, sessionsModule]);
  },
  async load() {
    const { Etcd } = await import('./etcd.ts');
    return (host) => new Etcd(host);
  },
};
