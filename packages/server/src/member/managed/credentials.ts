/** A user's file of credentials: variables for every client, for a shell to source. A copy of it needs no other file. */

import { isPlainLearner, type MemberFacts } from '@synod/coordination';
import type { ClusterSetup } from '@synod/coordination/setup/setup-module.ts';
import { hostOf, portOf } from '@synod/network/sockets/socket-url.ts';
import type { Capability } from '../../host/contract/capability.ts';
import type { ClientCredentials } from '../../host/contract/managed.ts';
import { capabilitiesIn } from './cluster-settings.ts';
import { hostAndPort, lastingSecret } from './managed-config.ts';

export interface CredentialsOrder
  extends Pick<ClientCredentials, 'user' | 'keyId' | 'secret' | 'authorityFile'> {
  readonly capabilities: readonly Capability[];
  readonly setup: ClusterSetup;
  /** Clients that take only one address get the first. */
  readonly clientUrls: readonly string[];
  readonly passphrases: readonly string[];
}

/** Those of the voters and spares, with this member's first. */
export function clientUrlsOf(members: readonly MemberFacts[], self: string): string[] {
  return members
    .filter((member) => !isPlainLearner(member))
    .sort((one, other) => Number(other.id === self) - Number(one.id === self))
    .flatMap(({ clientUrls }) => clientUrls.slice(0, 1));
}

export function credentialsText(order: CredentialsOrder): string {
  const { user, keyId, secret, authorityFile, clientUrls, setup } = order;
  const variables: Record<string, string> = {
    SYNOD_ENDPOINTS: clientUrls.join(),
    SYNOD_USER: user,
    SYNOD_PASSWORD: secret,
    SYNOD_CACERT: authorityFile,
    NODE_EXTRA_CA_CERTS: authorityFile,
  };
  for (const { name, managed, dev } of capabilitiesIn(order.capabilities, setup.settings)) {
    const addresses = (port?: string): string[] => {
      const offset = dev.ports.find((one) => one.name === port)?.offset ?? 0;
      return clientUrls.map((url) => hostAndPort(hostOf(url), portOf(url) + offset));
    };
    Object.assign(
      variables,
      managed?.variables({
        ...order,
        addresses,
        settings: setup.settings,
        lastingSecret: lastingSecret(order.passphrases, name, user),
      }),
    );
  }
  const paths = Object.keys(variables).filter((name) => variables[name] === authorityFile);
  return `# Credentials for a Synod cluster. Keep them secret. To end them: synod access-key delete ${keyId}
${Object.entries(variables)
  .map(([name, value]) => `export ${name}=${shellWord(value)}`)
  .join('\n')}

# Clients skip the text around a certificate. So in bash and zsh, a copy on another machine names itself as the authority's file.
SYNOD_AUTHORITY='
${setup.clients.trusted.join('')}'
[ -r "$SYNOD_CACERT" ] || for synod_variable in ${paths.join(' ')}; do
  export "$synod_variable=$(realpath -- "\${BASH_SOURCE:-$0}")"
done
`;
}

export function shellWord(text: string): string {
  return /^[\w.,:/@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
