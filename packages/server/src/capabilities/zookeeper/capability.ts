/** Znodes, sessions and watches for clients of ZooKeeper. */
import type { Capability } from '../../contract/capability.ts';
import { configureZooKeeper, ZOOKEEPER_FLAGS } from './flags.ts';
import type { ZooKeeperSettings } from './settings/settings.ts';

export const zookeeper: Capability<ZooKeeperSettings> = {
  name: 'zookeeper',
  isServedByObservers: true,
  flags: ZOOKEEPER_FLAGS,
  clientCertificates: { zookeeper: 'usual' },
  configure: configureZooKeeper,
  tools: { names: ['import-znodes'], load: async () => (await import('./commands/tools.ts')).addTools },
  dev: {
    ports: [
      {
        name: 'zookeeper',
        flag: 'listen-zookeeper-urls',
        offset: 2,
        tryIt: (endpoints) => `zkCli.sh -server ${endpoints.join(',')}`,
      },
    ],
  },
  managed: {
    flags: () => ({ 'zookeeper-require-auth': 'true' }),
    variables: ({ addresses }) => ({ ZOOKEEPER_HOSTS: addresses('zookeeper').join() }),
  },
  namespace: {
    protocol: 'zookeeper',
    alpn: [],
    checksSecrets: true,
    tryIt: (urls) => `zkCli.sh -server ${urls.map((url) => new URL(url).host).join()}`,
    load: async (ofMember) => (await import('./namespace.ts')).serveNamespace(ofMember),
  },
  dashboard: async (_, settings) => (await import('./dashboard-calls.ts')).dashboardPart(settings),
  async load(settings) {
    const { ZooKeeper } = await import('./zookeeper.ts');
    return (host) => new ZooKeeper(host, settings);
  },
};
