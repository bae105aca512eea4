/** The groups of etcd's configuration file, in which flags have other names. */
import { closestWord } from './closest-word.ts';
import type { FlagName } from './flags.ts';

/** Marks a key without effect. */
export const IGNORED = 'ignored';

type Keys = Readonly<Record<string, FlagName | typeof IGNORED>>;

/** Keys of nested groups are joined with dots. */
const GROUPS: Readonly<Record<string, Keys>> = {
  'client-transport-security': {
    'cert-file': 'cert-file',
    'key-file': 'key-file',
    'client-cert-file': 'client-cert-file',
    'client-key-file': 'client-key-file',
    'client-cert-auth': 'client-cert-auth',
    'trusted-ca-file': 'trusted-ca-file',
    'ca-file': 'trusted-ca-file',
    'client-crl-file': 'client-crl-file',
    'client-cert-allowed-hostname': 'client-cert-allowed-hostname',
    'allowed-cn': 'client-cert-allowed-cn',
    'allowed-hostname': 'client-cert-allowed-hostname',
    'auto-tls': 'auto-tls',
    // Client certificates are never compared with addresses.
    'skip-client-san-verification': IGNORED,
  },
  'peer-transport-security': {
    'cert-file': 'peer-cert-file',
    'key-file': 'peer-key-file',
    'client-cert-auth': 'peer-client-cert-auth',
    'client-cert-file': 'peer-client-cert-file',
    'client-key-file': 'peer-client-key-file',
    'trusted-ca-file': 'peer-trusted-ca-file',
    'ca-file': 'peer-trusted-ca-file',
    'crl-file': 'peer-crl-file',
    'allowed-cn': 'peer-cert-allowed-cn',
    'allowed-hostname': 'peer-cert-allowed-hostname',
    'auto-tls': 'peer-auto-tls',
    'skip-client-san-verification': 'peer-skip-client-san-verification',
    // The names in the sample file of etcd 3.0.
    'peer-cert-file': 'peer-cert-file',
    'peer-key-file': 'peer-key-file',
    'peer-client-cert-auth': 'peer-client-cert-auth',
    'peer-trusted-ca-file': 'peer-trusted-ca-file',
  },
  'socket-options': {
    'reuse-port': 'socket-reuse-port',
    'reuse-address': 'socket-reuse-address',
  },
  'discovery-config': {
    token: 'discovery-token',
    'client.endpoints': 'discovery-endpoints',
    'client.dial-timeout': 'discovery-dial-timeout',
    'client.request-timeout': 'discovery-request-timeout',
    'client.keepalive-time': 'discovery-keepalive-time',
    'client.keepalive-timeout': 'discovery-keepalive-timeout',
    'client.secure.insecure-transport': 'discovery-insecure-transport',
    'client.secure.insecure-skip-tls-verify': 'discovery-insecure-skip-tls-verify',
    'client.secure.cert': 'discovery-cert',
    'client.secure.key': 'discovery-key',
    'client.secure.cacert': 'discovery-cacert',
    'client.auth.username': 'discovery-user',
    'client.auth.password': 'discovery-password',
  },
};

export function isGroup(key: string): boolean {
  return Object.hasOwn(GROUPS, key);
}

export function flagInGroup(group: string, key: string): FlagName | typeof IGNORED | undefined {
  const keys = GROUPS[group]!;
  return Object.hasOwn(keys, key) ? keys[key] : undefined;
}

/** Undefined if no key is similar. */
export function closestKey(group: string, key: string): string | undefined {
  return closestWord(key, Object.keys(GROUPS[group]!));
}
