/** The flags of `synod start` for TLS. `tls-flags.ts` reads them. */

import { flag } from '../../base/flags/flag-table.ts';

export const FLAGS_OF_TLS = {
  'cert-file': flag({
    kind: 'string',
    scope: 'remembered',
    help: 'server certificate for clients (PEM file); https:// addresses need it. In a managed cluster: a list of your own certificates',
  }),
  'key-file': flag({ kind: 'string', scope: 'remembered', help: 'private key of cert-file (PEM file)' }),
  'client-cert-auth': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'reserved',
    help: 'require client certificates; the common name is the user',
  }),
  'client-cert-ports': flag({
    kind: 'list',
    scope: 'member',
    help: 'ports that ask for client certificates, as NAME or NAME:optional; empty: all',
  }),
  'client-crl-file': flag({
    kind: 'string',
    scope: 'member',
    help: 'revocation list for client certificates (PEM or DER file)',
  }),
  'client-cert-allowed-hostname': flag({
    kind: 'list',
    scope: 'member',
    help: 'client certificates must be valid for one of these host names',
  }),
  'client-cert-allowed-cn': flag({
    kind: 'list',
    scope: 'member',
    help: 'client certificates must have one of these common names',
  }),
  'trusted-ca-file': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'CA certificates to trust for clients (PEM file)',
  }),
  'auto-tls': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'reserved',
    help: 'serve clients with a self-signed certificate, created at the first start',
  }),
  'peer-cert-file': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'certificate for connections between members (PEM file)',
  }),
  'peer-key-file': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'private key of peer-cert-file (PEM file)',
  }),
  'peer-client-cert-auth': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'reserved',
    help: 'require certificates from other members',
  }),
  'peer-client-cert-file': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'separate certificate for connecting to other members (PEM file)',
  }),
  'peer-client-key-file': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'private key of peer-client-cert-file (PEM file)',
  }),
  'peer-trusted-ca-file': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'CA certificates to trust for other members (PEM file)',
  }),
  'peer-cert-allowed-cn': flag({
    kind: 'list',
    scope: 'member',
    help: 'certificates of members must have one of these common names',
  }),
  'peer-cert-allowed-hostname': flag({
    kind: 'list',
    scope: 'member',
    help: 'certificates of members must be valid for one of these host names',
  }),
  'peer-skip-client-san-verification': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'member',
    help: 'accept members from addresses that their certificates are not valid for',
  }),
  'peer-auto-tls': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'reserved',
    help: 'encrypt connections between members with self-signed certificates, created at the first start',
  }),
  'self-signed-cert-validity': flag({
    kind: 'count',
    default: '1',
    scope: 'cluster',
    help: 'how many years self-signed certificates are valid',
  }),
  'peer-crl-file': flag({
    kind: 'string',
    scope: 'member',
    help: 'revocation list for certificates of members (PEM or DER file)',
  }),
  'cipher-suites': flag({
    kind: 'list',
    scope: 'cluster',
    help: 'allowed cipher suites for TLS 1.2, with Go’s names',
  }),
  'tls-min-version': flag({ kind: 'string', default: 'TLS1.2', scope: 'cluster', help: 'TLS1.2 or TLS1.3' }),
  'tls-max-version': flag({ kind: 'string', scope: 'cluster', help: 'TLS1.2 or TLS1.3; empty: the newest' }),
};
