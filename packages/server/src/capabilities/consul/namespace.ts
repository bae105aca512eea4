/** Consul's HTTP API in a namespace. It has the member's limits, and its clients run no programs on the member's machine. */
import type { ServeNamespace } from '../../host/contract/namespace.ts';
import { Consul, type ConsulSettings } from './consul.ts';
import { defaultHttpSettings } from './flags.ts';

export function serveNamespace(ofMember: ConsulSettings | undefined): ServeNamespace {
  return (host, listenUrls) =>
    new Consul(host, {
      http: {
        ...(ofMember?.http ?? defaultHttpSettings()),
        listenUrls,
        kvPrefix: '',
        hasNodesForClients: true,
        allowsScriptChecks: false,
      },
      dns: undefined,
    });
}
