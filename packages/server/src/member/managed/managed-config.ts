/** The configuration of a managed member: what follows from its place, then the cluster's settings, then its own flags. */

import { isIPv4, isIPv6 } from 'node:net';
import { resolve } from 'node:path';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import type { ClusterSettings } from '@synod/coordination/setup/setup-module.ts';
import { counted } from '@synod/dashboard/text/quantities.ts';
import { knownInterfaces } from '@synod/network/sockets/default-host.ts';
import type { CertificatePaths } from '@synod/network/tls/tls-config.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { booleanOf } from '../../base/flags/flag-values.ts';
import { pathWithHome } from '../../base/flags/home-path.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { type HealthFinding, warning } from '../../host/health.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import type { ClientTls } from '../../host/port-tls.ts';
import { lastingPassphrase, lastingSecret } from '../../services/access-keys/lasting-secret.ts';
import { clientHabits } from '../config/certificate-ports.ts';
import type { ConfigSources } from '../config/config-sources.ts';
import { type FlagName, flagNamed, flagsWith, type KnownFlags, scopeOf } from '../config/flags.ts';
import type { GivenFlags } from '../config/given-flags.ts';
import { configOfFlags } from '../config/read-config.ts';
import { Values } from '../config/values.ts';
import { capabilitiesIn, storedSpelling } from './cluster-settings.ts';
import type { MemberHome, MemberPlace } from './member-home.ts';

/** What the operator gave to one start. */
export interface ManagedStart {
  readonly flags: GivenFlags;
  readonly sources: ConfigSources;
  /** It is a start of `synod assemble`. */
  readonly isOfSet?: boolean;
  /** An observer inside an application has none of the usual ports, and adapts its configuration with this. */
  readonly embed?: (config: MemberConfig) => MemberConfig;
}

export const PEER_OFFSET = 1;
export const DASHBOARD_OFFSET = 5;
/** Only the machines of a set have this port. */
export const SET_OFFSET = 10;

/** Reads no file of the home, so it also works before there is one. @throws ConfigFailure */
export function managedConfig(
  home: MemberHome,
  settings: ClusterSettings,
  { flags: givenFlags, sources, embed, isOfSet }: ManagedStart,
  warn: (message: string) => void = () => {},
): MemberConfig {
  const { capabilities } = sources;
  const known = flagsWith(capabilities);
  const own = withoutTakenBack(known, givenFlags);
  const isWitness = booleanOf(new Values(own).of('witness'));
  const { consensus, observes, zone = '', namespacePortOffset = '0' } = home.record;
  if (own.has('observe') && observes === undefined)
    refuse(
      'a managed cluster makes observers by tokens. Leave --observe out, and join with one of `synod token create --role observer`.',
    );
  if (isWitness && observes !== undefined)
    refuse('a witness votes, and an observer does not. Leave --witness out, or join with a voter’s token.');
  if (!isOfSet && (own.get('consensus')?.text ?? consensus) !== consensus)
    refuse(`the cluster runs ${consensus}. Leave --consensus out.`);
  const secrets = new Map([[home.files.clusterKey, home.passphrases.join('\n')]]);
  const flags = new Map<FlagName, GivenValue>();
  const add = (texts: Readonly<Record<string, string>>, prefix = '--'): void => {
    for (const [name, text] of Object.entries(texts))
      if (flagNamed(known, name) === name) flags.set(name as FlagName, { text, origin: prefix + name });
  };
  add({ ...memberFlags(home, capabilities), zone, 'namespace-port-offset': namespacePortOffset });
  if (!embed)
    add({
      'listen-peer-urls': listenUrl(home.record, PEER_OFFSET),
      'initial-advertise-peer-urls': peerUrlOf(home.record),
    });
  if (!isWitness && !embed) add(clientFlags(home, capabilitiesIn(capabilities, settings)));
  const passphrase = lastingPassphrase(home.passphrases, home.record.setup);
  // Also for those that are off, because an own flag may open their ports.
  for (const { name, managed } of capabilities) {
    const secretFile = `${home.files.clusterKey}#${name}`;
    secrets.set(secretFile, lastingSecret(passphrase, { capability: name, user: ROOT, generation: 0 }));
    add(managed?.flags?.(secretFile) ?? {});
  }
  add(isWitness || observes ? { ...settings, 'backup-target': '' } : settings, 'the setting ');
  for (const [name, given] of own) {
    // An observer enrols with its addresses at every start.
    if (observes && name === 'update-peer-urls') continue;
    // A set keeps its command line from the founding on, and only warns of another protocol.
    if (name === 'consensus') continue;
    // The owner's certificates serve beside the cluster's.
    if (name === 'cert-file' || name === 'key-file') continue;
    if (scopeOf(known, name) === 'reserved')
      refuse(
        `${given.origin} conflicts with a managed cluster, which takes care of that itself. Leave it out.`,
      );
    // Agents and files of credentials rely on the usual ports, so these stay open.
    const usual = name.startsWith('listen-') ? flags.get(name)?.text : undefined;
    flags.set(
      name,
      usual === undefined || usual === given.text ? given : { ...given, text: `${usual},${given.text}` },
    );
  }
  if (flags.get('backup-key-file')?.text === 'cluster.key') add({ 'backup-key-file': home.files.clusterKey });
  const readFile = (path: string) => secrets.get(path) ?? sources.readFile(path);
  const config = withHomeFiles(
    configOfFlags({ flags, isFromFile: false }, { ...sources, readFile }, warn),
    home,
    ownerTls(home, { flags: own, sources }),
  );
  return embed?.(config) ?? config;
}

/** @throws ConfigFailure */
export function ownerCertificatesOf({ flags, sources }: ManagedStart): CertificatePaths[] {
  const pathsOf = (name: FlagName): string[] =>
    (flags.get(name)?.text.split(',') ?? []).flatMap((path) =>
      path.trim() === '' ? [] : resolve(sources.workingDirectory, pathWithHome(path.trim())),
    );
  const [certificates, keys] = [pathsOf('cert-file'), pathsOf('key-file')];
  if (certificates.length !== keys.length)
    refuse(
      `--cert-file names ${counted(certificates.length, 'file')}, and --key-file ${keys.length}. Give a key for each certificate, in the same order. --cert-file= --key-file= takes both back.`,
    );
  return certificates.map((certificateFile, at) => ({ certificateFile, keyFile: keys[at]! }));
}

/** An empty value takes a remembered flag back. */
export function withoutTakenBack(known: KnownFlags, flags: GivenFlags): GivenFlags {
  return new Map(
    [...flags].filter(([name, { text }]) => text !== '' || scopeOf(known, name) !== 'remembered'),
  );
}

/** Checks what the capabilities need on this machine, and installs what they can. Rejects with ConfigFailure. */
export async function equipMachine(
  offered: readonly Capability[],
  { capabilities }: MemberConfig,
): Promise<void> {
  for (const { name, managed } of offered)
    if (name in capabilities)
      await managed?.equip?.(capabilities[name]).catch(({ message }: Error) => refuse(message));
}

/** True if the setting has this value, in whatever spelling. */
export function isAsSet(
  { sources }: ManagedStart,
  settings: ClusterSettings,
  name: string,
  text: string,
): boolean {
  const [own, set] = [text, settings[name]].map(
    (one) => one && storedSpelling(sources.capabilities, name, one),
  );
  return own === set;
}

/** The member's own flags that override a setting of the cluster. */
export function conflictsOf(given: ManagedStart, settings: ClusterSettings): HealthFinding[] {
  return [...given.flags]
    .filter(([name, { text }]) => name in settings && !isAsSet(given, settings, name, text))
    .map(([name, { text, origin }]) =>
      warning(
        `It runs with ${origin}=${text}, which conflicts with the cluster’s setting ${settings[name]}.`,
        `Start it without ${origin}, or run \`synod config set ${name} VALUE\`.`,
      ),
    );
}

/** Lets the member follow a rotation of secrets and a renewal of the owner's certificates without a restart. */
function withHomeFiles(config: MemberConfig, home: MemberHome, ofOwner: ClientTls['ofOwner']): MemberConfig {
  const { clientTls, peerTls } = config;
  const { clusterKey, clients, members } = home.files;
  return {
    ...config,
    accessKeyPassphrases: { file: clusterKey, known: home.passphrases },
    ...(clientTls && {
      clientTls: { ...clientTls, noticeFile: clients.notice, ...(ofOwner && { ofOwner }) },
    }),
    ...(peerTls && { peerTls: { ...peerTls, noticeFile: members.notice } }),
  };
}

/**
 * Tokens, agents and credentials files trust only the cluster's CA for the names in its certificate. So only the ports that browsers
 * use give such a name to the owner's certificate. A wildcard may cover the members' addresses by accident.
 */
function ownerTls(home: MemberHome, given: ManagedStart): ClientTls['ofOwner'] {
  const files = ownerCertificatesOf(given).map(home.files.ownerCopy);
  if (files.length === 0) return undefined;
  const ports = given.sources.capabilities.flatMap(({ managed }) => managed?.browserPorts ?? []);
  const sharedNames = Object.fromEntries(ports.map((port) => [port, 'furtherUnlessWildcard' as const]));
  return { files, sharedNames: { ...sharedNames, dashboard: 'further' } };
}

export function peerUrlOf({ address, basePort }: MemberPlace): string {
  return `https://${hostAndPort(address, basePort + PEER_OFFSET)}`;
}

export function hostAndPort(host: string, port: number): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

export function isLoopbackHost(host: string): boolean {
  return /^(localhost|127\.[\d.]+|::1)$/.test(host);
}

function memberFlags(home: MemberHome, offered: readonly Capability[]): Record<string, string> {
  const { files, record } = home;
  return {
    ...(record.observes ? { observe: record.observes.join() } : record.firstStart),
    name: record.name,
    consensus: record.consensus,
    'data-dir': home.directory,
    'access-key-file': files.clusterKey,
    'peer-cert-file': files.members.own,
    'peer-key-file': files.members.own,
    'peer-trusted-ca-file': files.members.authority,
    'peer-client-cert-auth': 'true',
    // Members sign their own certificates, so this check would stop only a member with two networks.
    'peer-skip-client-san-verification': 'true',
    'cert-file': files.clients.own,
    'key-file': files.clients.own,
    'trusted-ca-file': files.clients.authority,
    'client-cert-auth': 'true',
    'client-cert-ports': [...clientHabits(offered)]
      .flatMap(([port, habit]) => (habit === 'usual' ? `${port}:optional` : []))
      .join(),
  };
}

function clientFlags(home: MemberHome, on: readonly Capability[]): Record<string, string> {
  const { address, basePort, observes } = home.record;
  const ports = on
    .filter(({ isServedByObservers }) => isServedByObservers || !observes)
    .flatMap(({ dev }) => dev.ports);
  return {
    'listen-client-urls': listenUrl(home.record, 0),
    'advertise-client-urls': `https://${hostAndPort(address, basePort)}`,
    'listen-dashboard-urls': listenUrl(home.record, DASHBOARD_OFFSET),
    ...Object.fromEntries(
      ports.map(({ flag, offset, scheme }) => [flag, listenUrl(home.record, offset, scheme)]),
    ),
  };
}

/** A host name, or the address of a router in front, may lead to any address of this machine. */
export function listenUrl({ address, basePort }: MemberPlace, offset: number, scheme = 'https'): string {
  const own = Object.values(knownInterfaces()).flatMap((ofInterface) => ofInterface ?? []);
  const isOwn = isLoopbackHost(address) || own.some((one) => one.address === address);
  // A name may lead to an IPv6 address. A socket on :: takes IPv4 too.
  const hasIPv6 = own.some((one) => one.family === 'IPv6' && !one.internal && one.scopeid === 0);
  const any = isIPv6(address) || (hasIPv6 && !isIPv4(address)) ? '::' : '0.0.0.0';
  return `${scheme}://${hostAndPort(isOwn ? address : any, basePort + offset)}`;
}
