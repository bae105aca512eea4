/** Reads the TLS flags for client ports and peer ports. Error messages are etcd's. */

import { join, resolve } from 'node:path';
import { hostOf, isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import { opensslCiphers } from '@synod/network/tls/cipher-suites.ts';
import type { AllowedNames, TlsConfig, TlsVersion } from '@synod/network/tls/tls-config.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { booleanOf, countOf, listOf } from '../../base/flags/flag-values.ts';
import type { Capability } from '../../host/contract/capability.ts';
import type { ClientTls } from '../../host/port-tls.ts';
import { certificatePorts } from './certificate-ports.ts';
import { FLAGS, type WorkingFlagName } from './flags.ts';

export interface TlsSources {
  readonly capabilities: readonly Capability[];
  readonly flagValue: (name: WorkingFlagName) => GivenValue;
  readonly workingDirectory: string;
  readonly dataDirectory: string;
  readonly listenClientUrls: readonly string[];
  readonly listenClientHttpUrls: readonly string[];
  readonly listenMetricsUrls: readonly string[];
  readonly listenExtraUrls?: readonly string[];
  readonly listenPeerUrls: readonly string[];
  readonly warn: (message: string) => void;
}

export interface TlsConfigs {
  readonly clientTls?: ClientTls;
  readonly peerTls?: TlsConfig;
}

interface Side {
  readonly whom: 'client' | 'peer';
  readonly urls: readonly string[];
  readonly certificate: WorkingFlagName;
  readonly key: WorkingFlagName;
  readonly authorities: WorkingFlagName;
  readonly required: WorkingFlagName;
  readonly revocations: WorkingFlagName;
  readonly hostnames: WorkingFlagName;
  readonly commonNames: WorkingFlagName;
  readonly automatic: WorkingFlagName;
  /** The flag that turns off the comparison of certificates with addresses; undefined if there is no comparison. */
  readonly anyAddress?: WorkingFlagName;
}

const CLIENTS = {
  whom: 'client',
  certificate: 'cert-file',
  key: 'key-file',
  authorities: 'trusted-ca-file',
  required: 'client-cert-auth',
  revocations: 'client-crl-file',
  hostnames: 'client-cert-allowed-hostname',
  commonNames: 'client-cert-allowed-cn',
  automatic: 'auto-tls',
} as const;

const PEERS = {
  whom: 'peer',
  certificate: 'peer-cert-file',
  key: 'peer-key-file',
  authorities: 'peer-trusted-ca-file',
  required: 'peer-client-cert-auth',
  revocations: 'peer-crl-file',
  hostnames: 'peer-cert-allowed-hostname',
  commonNames: 'peer-cert-allowed-cn',
  automatic: 'peer-auto-tls',
  anyAddress: 'peer-skip-client-san-verification',
} as const;

export function tlsConfigs(sources: TlsSources): TlsConfigs {
  const shared = sharedByBoth(sources);
  const clientTls = tlsOf(
    {
      ...CLIENTS,
      urls: [
        ...sources.listenClientUrls,
        ...sources.listenClientHttpUrls,
        ...sources.listenMetricsUrls,
        ...(sources.listenExtraUrls ?? []),
      ],
    },
    sources,
    shared,
  );
  const ports = certificatePorts(clientTls, sources);
  const peerTls = tlsOf({ ...PEERS, urls: sources.listenPeerUrls }, sources, shared);
  if (
    peerTls?.authoritiesFile !== undefined &&
    peerTls.authoritiesFile === clientTls?.authoritiesFile &&
    peerTls.allowedNames === undefined
  )
    sources.warn(
      'clients and members have one certificate authority, so a client can connect as a member: give --peer-trusted-ca-file an authority of its own, or set --peer-cert-allowed-cn',
    );
  return {
    ...(clientTls === undefined ? {} : { clientTls: { ...clientTls, ...ports } }),
    ...(peerTls === undefined ? {} : { peerTls: { ...peerTls, ...outgoing(sources) } }),
  };
}

/** Undefined if this side has no certificate and needs none. */
function tlsOf(
  side: Side,
  sources: TlsSources,
  shared: Pick<TlsConfig, 'versionMin' | 'versionMax' | 'ciphers'>,
): TlsConfig | undefined {
  const path = (name: WorkingFlagName): string | undefined => pathOf(name, sources);
  const certificateFile = path(side.certificate);
  const keyFile = path(side.key);
  const automatic = booleanOf(sources.flagValue(side.automatic));
  const isGiven = certificateFile !== undefined && keyFile !== undefined;
  const secureUrl = side.urls.find(isSecureUrl);
  // As in etcd, half a key pair is an error for peers always, and for clients only if there is an https:// address.
  if (
    !isGiven &&
    (certificateFile ?? keyFile) !== undefined &&
    (secureUrl !== undefined || side.whom === 'peer')
  )
    refuse(
      `KeyFile and CertFile must both be present[key: ${keyFile ?? ''}, cert: ${certificateFile ?? ''}]: give --${side.certificate} and --${side.key}`,
    );
  if (isGiven && automatic)
    sources.warn(`ignoring --${side.automatic}, because --${side.certificate} and --${side.key} are given`);
  if (!isGiven && !automatic) {
    if (secureUrl !== undefined && sources.listenMetricsUrls.includes(secureUrl))
      refuse(
        `client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url ${secureUrl}`,
      );
    if (secureUrl !== undefined)
      refuse(
        `TLS key/cert (--${side.certificate}, --${side.key}) must be provided for ${side.whom} url ${secureUrl} with HTTPS scheme`,
      );
    return undefined;
  }
  warnOfPlaintext(side, sources);
  const allowedNames = allowedNamesOf(side, sources);
  if (!isGiven) return selfMade(side, sources, shared);
  const authoritiesFile = path(side.authorities);
  const requested = booleanOf(sources.flagValue(side.required));
  if (requested && authoritiesFile === undefined)
    sources.warn(
      `--${side.required} accepts certificates of every public authority: give --${side.authorities}`,
    );
  const revocationFile = path(side.revocations);
  return {
    ...shared,
    own: { certificateFile, keyFile },
    ...(authoritiesFile === undefined ? {} : { authoritiesFile }),
    // As in etcd, a CA file alone also requires certificates, but then their common names are not users.
    requiresCertificate: requested || authoritiesFile !== undefined,
    checksAddress: side.anyAddress !== undefined && !booleanOf(sources.flagValue(side.anyAddress)),
    commonNameIsUser: requested && side.whom === 'client',
    ...(revocationFile === undefined ? {} : { revocationFile }),
    ...(allowedNames === undefined ? {} : { allowedNames }),
  };
}

/** As in etcd, a member with a self-signed certificate does not verify other certificates, and ignores the flags about them. */
function selfMade(
  side: Side,
  sources: TlsSources,
  shared: Pick<TlsConfig, 'versionMin' | 'versionMax' | 'ciphers'>,
): TlsConfig {
  const { automatic, authorities, required, revocations, hostnames, commonNames } = side;
  for (const name of [authorities, required, revocations, hostnames, commonNames])
    if (!['', FLAGS[name].default].includes(sources.flagValue(name).text))
      sources.warn(`ignoring --${name}, because --${automatic} turns off the verification of certificates`);
  return {
    ...shared,
    own: automaticPaths(side, sources),
    selfSigning: selfSigningOf(side, sources),
    requiresCertificate: false,
    checksAddress: false,
    commonNameIsUser: false,
  };
}

function warnOfPlaintext(side: Side, { warn, flagValue }: TlsSources): void {
  for (const url of side.urls.filter((one) => !isSecureUrl(one))) {
    const scheme = url.startsWith('unix:') ? 'unix' : 'HTTP';
    warn(`scheme is ${scheme} while key and cert files are present; ignoring key and cert files for ${url}`);
    if (booleanOf(flagValue(side.required)))
      warn(`scheme is ${scheme} while --${side.required} is enabled; ignoring client cert auth for ${url}`);
  }
}

function pathOf(name: WorkingFlagName, { flagValue, workingDirectory }: TlsSources): string | undefined {
  const { text } = flagValue(name);
  return text === '' ? undefined : resolve(workingDirectory, text);
}

function allowedNamesOf(side: Side, { flagValue }: TlsSources): AllowedNames | undefined {
  const names = (name: WorkingFlagName): string[] => listOf(flagValue(name)).filter((one) => one !== '');
  const hostnames = names(side.hostnames);
  const commonNames = names(side.commonNames);
  if (hostnames.length > 0 && commonNames.length > 0)
    refuse(
      `AllowedCNs and AllowedHostnames are mutually exclusive (cns=${JSON.stringify(commonNames)}, hostnames=${JSON.stringify(hostnames)})`,
    );
  if (hostnames.length > 0) return { kind: 'hostname', names: hostnames };
  return commonNames.length > 0 ? { kind: 'commonName', names: commonNames } : undefined;
}

/** The certificate for connections to peers, if it is a separate one. */
function outgoing(sources: TlsSources): Pick<TlsConfig, 'outgoing'> {
  const certificateFile = pathOf('peer-client-cert-file', sources);
  const keyFile = pathOf('peer-client-key-file', sources);
  if (certificateFile !== undefined && keyFile !== undefined)
    return { outgoing: { certificateFile, keyFile } };
  if (certificateFile !== undefined || keyFile !== undefined)
    refuse(
      `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${keyFile ?? ''}, cert: ${certificateFile ?? ''}`,
    );
  return {};
}

function automaticPaths(side: Side, { dataDirectory }: TlsSources): TlsConfig['own'] {
  const directory = join(dataDirectory, 'fixtures', side.whom);
  return { certificateFile: join(directory, 'cert.pem'), keyFile: join(directory, 'key.pem') };
}

function selfSigningOf(side: Side, { flagValue }: TlsSources): NonNullable<TlsConfig['selfSigning']> {
  const validity = flagValue('self-signed-cert-validity');
  const validityYears = countOf(validity, 0);
  if (validityYears === 0) refuse('selfSignedCertValidity is invalid,it should be greater than 0');
  return { hosts: [...new Set(side.urls.map(hostOf))], validityYears };
}

const VERSIONS: Readonly<Record<string, TlsVersion>> = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' };

function sharedByBoth({ flagValue }: TlsSources): Pick<TlsConfig, 'versionMin' | 'versionMax' | 'ciphers'> {
  const minText = flagValue('tls-min-version').text;
  const maxText = flagValue('tls-max-version').text;
  const versionMin = versionOf(minText) ?? 'TLSv1.2';
  const versionMax = versionOf(maxText);
  if (versionMax !== undefined && versionMin > versionMax)
    refuse(`min version (${minText}) is greater than max version (${maxText})`);
  const suites = listOf(flagValue('cipher-suites')).filter((one) => one !== '');
  if (suites.length > 0 && versionMin === 'TLSv1.3')
    refuse('cipher suites cannot be configured when only TLS1.3 is enabled');
  const found = opensslCiphers(suites);
  if (!found.ok) refuse(`unexpected TLS cipher suite "${found.unknown}"`);
  return {
    versionMin,
    ...(versionMax === undefined ? {} : { versionMax }),
    ...(suites.length === 0 ? {} : { ciphers: found.ciphers }),
  };
}

function versionOf(text: string): TlsVersion | undefined {
  if (text === '') return undefined;
  if (!Object.hasOwn(VERSIONS, text))
    refuse(`unexpected TLS version "${text}" (must be one of: TLS1.2, TLS1.3)`);
  return VERSIONS[text];
}
