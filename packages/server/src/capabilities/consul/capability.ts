/** KV, sessions, services, health checks and DNS for clients of Consul. */
import { counted } from '@synod/dashboard/text/quantities.ts';
import type { Capability } from '../../host/contract/capability.ts';
import type { ConsulSettings } from './consul.ts';
import { CONSUL_FLAGS, configureConsul } from './flags.ts';

export const consul: Capability<ConsulSettings> = {
  name: 'consul',
  isServedByObservers: true,
  flags: CONSUL_FLAGS,
  clientCertificates: { consul: 'usual' },
  configure: configureConsul,
  tools: {
    names: ['agent', 'import-consul', 'services', 'check-health'],
    load: async () => (await import('./commands/tools.ts')).addTools,
  },
  helpLines: [
    ['services, check-health', 'list Consul’s services, and explain their health'],
    ['agent', 'run a host’s checks, and serve the cluster on its localhost'],
    ['import-consul', 'copy the data of a running Consul'],
  ],
  dev: {
    ports: [
      {
        name: 'consul',
        flag: 'listen-consul-urls',
        offset: 3,
        tryIt: ([endpoint]) => `curl -X PUT -d hello http://${endpoint}/v1/kv/greeting`,
      },
      {
        name: 'dns',
        flag: 'listen-dns-urls',
        scheme: 'dns',
        offset: 4,
        tryIt: ([endpoint]) => `dig @${endpoint.replace(':', ' -p ')} consul.service.consul`,
      },
    ],
    // The services are on this machine too.
    prepare: async () => ['--consul-check-targets=network,127.0.0.0/8,::1'],
  },
  managed: {
    // Agents need it.
    isOnByDefault: true,
    objectToGrace: ({ http }) =>
      http?.allowsScriptChecks ? 'consul-script-checks lets applications run programs on it' : undefined,
    loadTokenTest: async () => (await import('./acl/token-users.ts')).isSecretToken,
    survey: async ({ synod }) =>
      counted((await synod('services')).match(/ healthy$/gm)?.length ?? 0, 'service'),
    variables: ({ addresses, authorityFile, user, secret, isViaAgent }) => ({
      CONSUL_HTTP_ADDR: isViaAgent ? 'http://127.0.0.1:8500' : `https://${addresses('consul')[0]}`,
      CONSUL_HTTP_TOKEN: `${user}:${secret}`,
      CONSUL_CACERT: authorityFile,
    }),
  },
  namespace: {
    protocol: 'consul',
    alpn: ['http/1.1'],
    tryIt: ({ urls, hasRoot, authorityFile }) =>
      [
        `CONSUL_HTTP_ADDR=${urls[0]}`,
        authorityFile && `CONSUL_CACERT=${authorityFile}`,
        hasRoot && 'CONSUL_HTTP_TOKEN=root:PASSWORD',
        'consul kv put greeting hello',
      ]
        .filter(Boolean)
        .join(' '),
    load: async (ofMember) => (await import('./namespace.ts')).serveNamespace(ofMember),
  },
  dashboard: async () => (await import('./dashboard-calls.ts')).DASHBOARD_PART,
  storesIn: ['keys'],
  leaveOut: async (site) => (await import('./leave-out.ts')).leaveOut(site),
  restore: async (_, site) => site.rewriteMain((await import('./restore-nodes.ts')).handOverNodes(site)),
  async load(settings) {
    const { Consul } = await import('./consul.ts');
    return (host) => new Consul(host, settings);
  },
};
