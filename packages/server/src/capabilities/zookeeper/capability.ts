/** Znodes, sessions and watches for clients of ZooKeeper. */
import type { Capability } from '../../host/contract/capability.ts';
import { configureZooKeeper, ZOOKEEPER_FLAGS } from './flags.ts';
import type { ZooKeeperSettings } from './settings/settings.ts';

/** The path of the authority's file comes next. */
const JAVA_TLS =
  '-Dzookeeper.client.secure=true -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty -Dzookeeper.ssl.trustStore.type=PEM -Dzookeeper.ssl.trustStore.location=';

export const zookeeper: Capability<ZooKeeperSettings> = {
  name: 'zookeeper',
  isServedByObservers: true,
  flags: ZOOKEEPER_FLAGS,
  clientCertificates: { zookeeper: 'usual' },
  configure: configureZooKeeper,
  tools: { names: ['import-znodes'], load: async () => (await import('./commands/tools.ts')).addTools },
  helpLines: [['import-znodes', 'copy the data of a running ZooKeeper']],
  undo: {
    name: 'znodes',
    summary: 'take a subtree back to an earlier time',
    load: async () => (await import('./undo-znodes.ts')).undoZnodes(),
  },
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
    hasOwnSecrets: true,
    flags: () => ({ 'zookeeper-require-auth': 'true' }),
    survey: async (copy) => (await import('./commands/survey.ts')).survey(copy),
    variables: ({ addresses }) => ({ ZOOKEEPER_HOSTS: addresses('zookeeper').join() }),
  },
  namespace: {
    protocol: 'zookeeper',
    alpn: [],
    checksSecrets: true,
    addressOf: (url) => url.replace(/^https/, 'tls').replace(/^http/, 'tcp'),
    tryIt: ({ urls, hasRoot, authorityFile }) =>
      [
        hasRoot && "printf 'addauth digest root:PASSWORD\\nls /\\n' |",
        authorityFile && `CLIENT_JVMFLAGS='${JAVA_TLS}'${authorityFile}`,
        `zkCli.sh -server ${urls.map((url) => new URL(url).host).join()}`,
      ]
        .filter(Boolean)
        .join(' '),
    load: async (ofMember) => (await import('./namespace.ts')).serveNamespace(ofMember),
  },
  dashboard: async (host, settings) => (await import('./dashboard-calls.ts')).dashboardPart(host, settings),
  async leaveOut(site) {
    const { treeModule } = await import('@synod/coordination/tree/tree-module.ts');
    site.dropFromMain([treeModule]);
  },
  async load(settings) {
    const { ZooKeeper } = await import('./zookeeper.ts');
    return (host) => new ZooKeeper(host, settings);
  },
};
