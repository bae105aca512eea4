/** ZooKeeper in a namespace. It has the member's limits and timeouts, and none of its logins. */
import type { ServeNamespace } from '../../host/contract/namespace.ts';
import { defaultSettings } from './flags.ts';
import type { ZooKeeperSettings } from './settings/settings.ts';
import { ZooKeeper } from './zookeeper.ts';

export function serveNamespace(ofMember: ZooKeeperSettings | undefined): ServeNamespace {
  return (host, listenUrls) => {
    const { admin: _, ...shared } = ofMember ?? defaultSettings(host.config);
    return new ZooKeeper(host, {
      ...shared,
      listenUrls,
      skipsAcl: false,
      superDigest: undefined,
      x509SuperUser: undefined,
      requiredSchemes: [],
      saslPasswords: new Map(),
      saslSuperUsers: [],
      allowsFailedLogins: false,
      get requiresLogin() {
        return host.service.authEnabled;
      },
    });
  };
}
