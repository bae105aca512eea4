/** A user's credentials file: the environment variables of every client. */

import { isPlainLearner, type MemberFacts } from '@synod/coordination';
import type { ClusterSetup } from '@synod/coordination/setup/setup-module.ts';
import { hostOf, portOf } from '@synod/network/sockets/socket-url.ts';
import type { Capability } from '../../host/contract/capability.ts';
import type { ClientCredentials } from '../../host/contract/managed.ts';
import { lastingPassphrase, lastingSecret } from '../../services/access-keys/lasting-secret.ts';
import { shellWord } from '../../terminal/process/help-layout.ts';
import { capabilitiesIn } from './cluster-settings.ts';
import { hostAndPort } from './managed-config.ts';
import { keepFormerTrust, NOTE_FORMER_TRUST } from './shell-trust.ts';

const AGENT_CLIENT_PORT = 2379;

export interface CredentialsOrder
  extends Pick<ClientCredentials, 'format' | 'user' | 'keyId' | 'secret' | 'authorityFile'> {
  readonly capabilities: readonly Capability[];
  readonly setup: ClusterSetup;
  /** Clients that take only one address get the first. */
  readonly clientUrls: readonly string[];
  readonly passphrases: readonly string[];
  /** `agent`, or the host of a load balancer. Default: clients connect to the members. */
  readonly via?: string | undefined;
  /** Each number above 0 gives the user another lasting secret. */
  readonly generation?: number;
}

/** Those of the voters and spares, with this member's first. */
export function clientUrlsOf(members: readonly MemberFacts[], self: string): string[] {
  return members
    .filter((member) => !isPlainLearner(member))
    .sort((one, other) => Number(other.id === self) - Number(one.id === self))
    .flatMap(({ clientUrls }) => clientUrls.slice(0, 1));
}

export function credentialsText(order: CredentialsOrder): string {
  const { keyId, authorityFile, setup } = order;
  const capabilities = capabilitiesIn(order.capabilities, setup.settings);
  const variables = Object.entries(variablesOf(order, capabilities));
  const title = `# Credentials for a Synod cluster. Keep them secret. To revoke them: synod access-key delete ${keyId}
# Revoking a database password takes further steps: see docs/use/connect.md.`;
  if (order.format === 'plain')
    return `${title}
# For Docker, systemd and dotenv. A shell cannot source this format.
${variables.map(([name, value]) => `${name}=${value}\n`).join('')}`;
  const paths = variables.filter(([, value]) => value === authorityFile).map(([name]) => name);
  return `${title}
# Source this file in a shell. For Docker, systemd and dotenv: synod user credentials NAME --format plain
${NOTE_FORMER_TRUST}
${variables.map(([name, value]) => `export ${name}=${shellWord(value)}\n`).join('')}
# Clients skip the text around a certificate, so a copy of this file can be its own CA file.
SYNOD_AUTHORITY='
${setup.clients.trusted.join('')}'
case $SYNOD_USER in *[[:cntrl:]]) echo 'Save this credentials file with Unix line endings.' >&2; return 1; esac # This comment hides a CR.
[ -r "$SYNOD_CACERT" ] || if [ -n "\${BASH_SOURCE-}\${ZSH_VERSION-}" ]; then
  for synod_variable in ${paths.join(' ')}; do
    export "$synod_variable=$(realpath -- "\${BASH_SOURCE:-$0}")"
  done
else
  echo "The CA file $SYNOD_CACERT is missing. Copy this credentials file there, or source it in bash or zsh." >&2
fi
# A role at Amazon needs Amazon's STS.
[ -z "\${AWS_ROLE_ARN-}" ] || unset AWS_ENDPOINT_URL_STS
${keepFormerTrust(paths.includes('AWS_CA_BUNDLE'))}${capabilities.map(({ managed }) => managed?.shellLines ?? '').join('')}`;
}

function variablesOf(order: CredentialsOrder, capabilities: readonly Capability[]): Record<string, string> {
  const { user, secret, authorityFile, clientUrls, via, generation = 0 } = order;
  const isViaAgent = via === 'agent';
  const addressesAt = (offset: number, agentPort?: number): string[] => {
    if (isViaAgent && agentPort !== undefined) return [`127.0.0.1:${agentPort}`];
    if (via && !isViaAgent) return [hostAndPort(via, portOf(clientUrls[0]!) + offset)];
    return clientUrls.map((url) => hostAndPort(hostOf(url), portOf(url) + offset));
  };
  const clientAddresses = addressesAt(0, AGENT_CLIENT_PORT);
  const passphrase = lastingPassphrase(order.passphrases, order.setup);
  const ofCapabilities = capabilities.map(({ name, managed, dev }) =>
    managed?.variables({
      ...order,
      isViaAgent,
      addresses(portName, agentPort) {
        const port = dev.ports.find(({ name }) => name === portName);
        return port === undefined ? clientAddresses : addressesAt(port.offset, agentPort);
      },
      settings: order.setup.settings,
      lastingSecret: lastingSecret(passphrase, { capability: name, user, generation }),
    }),
  );
  const own = {
    SYNOD_ENDPOINTS: clientAddresses.map((address) => `https://${address}`).join(),
    SYNOD_USER: user,
    SYNOD_PASSWORD: secret,
    SYNOD_CACERT: authorityFile,
    NODE_EXTRA_CA_CERTS: authorityFile,
  };
  return Object.assign(own, ...ofCapabilities);
}
