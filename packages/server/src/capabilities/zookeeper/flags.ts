/** The flags for ZooKeeper's protocol. Its settings have their names in ZooKeeper, and may come from its own file, `zoo.cfg`. */

import { resolve } from 'node:path';
import { SASL_SUPER } from '@synod/coordination/tree/access-lists.ts';
import { textOfFile } from '@synod/network/files/file-text.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { type FlagReader, flag, type GivenValue } from '../../base/flags/flag-table.ts';
import { booleanOf, countOf, invalid, listenUrlsOf } from '../../base/flags/flag-values.ts';
import type { ConfigureContext, Configured } from '../../host/contract/capability.ts';
import type { LoginOptions } from './rights/login-users.ts';
import { jaasPasswords } from './settings/jaas-file.ts';
import { propertiesOf } from './settings/properties.ts';
import type { ZooKeeperSettings } from './settings/settings.ts';
import { shortestSessionMs } from './settings/settings.ts';

export const ZOOKEEPER_FLAGS = {
  'listen-zookeeper-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses to listen on for ZooKeeper clients; empty: none',
  }),
  'zookeeper-config-file': flag({
    kind: 'string',
    scope: 'member',
    help: 'file with settings of ZooKeeper: zoo.cfg',
  }),
  'zookeeper-jaas-file': flag({
    kind: 'string',
    scope: 'member',
    help: 'JAAS file with the users of SASL DIGEST-MD5',
  }),
  'zookeeper-require-auth': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'ZooKeeper clients may do nothing until they have logged in',
  }),
  'zookeeper-settings': flag({
    kind: 'string',
    scope: 'cluster',
    help: 'settings of ZooKeeper, as in zoo.cfg: name=value, separated by semicolons',
  }),
};

type Values = FlagReader<typeof ZOOKEEPER_FLAGS>;

/** ZooKeeper's own values, if its file leaves them out. */
const TICK_MS = 2_000;
const MIN_TIMEOUT_TICKS = 2;
const MAX_TIMEOUT_TICKS = 20;
const FRAME_BYTES = 0xfffff;
const ADMIN_PORT = 8080;
const PORT_MAX = 65_535;
const INT_MAX = 2 ** 31 - 1;

/** Settings that have no meaning in Synod, as beginnings of their names. */
const WITHOUT_MEANING =
  /^(dataDir|dataLogDir|snap|preAllocSize|commitLogCount|txnLogSizeLimitInKb|autopurge\.|forceSync|fsync\.|initLimit|syncLimit|connectToLearnerMasterLimit|server\.|dynamicConfigFile|standaloneEnabled|peerType|group\.|weight\.|election|quorum|oraclePath|leaderServes|syncEnabled|observer|metricsProvider\.|ssl\.|sslQuorum|audit\.|digest\.enabled|localSessions|global|request|max(Response|GetChildrenResponse)CacheSize|connection|clientPortListenBacklog|maxCnxns|authProvider\.|jaasLoginRenew|kerberos\.|fips-mode|serverCnxnFactory|znode\.container\.max)/;

/** Settings, each read at most once. */
class Settings {
  private readonly given: ReadonlyMap<string, GivenValue>;
  private readonly known = new Set<string>();

  constructor(given: ReadonlyMap<string, GivenValue>) {
    this.given = given;
  }

  value(name: string): GivenValue | undefined {
    this.known.add(name);
    const value = this.given.get(name);
    return value?.text === '' ? undefined : value;
  }

  text(name: string): string | undefined {
    return this.value(name)?.text;
  }

  count(name: string, otherwise: number, min = 0, max = INT_MAX): number {
    const value = this.value(name);
    return value === undefined ? otherwise : countOf(value, min, max);
  }

  /** As in ZooKeeper, -1 stands for the default. */
  timeout(name: string, otherwise: number): number {
    return this.text(name) === '-1' ? otherwise : this.count(name, otherwise, 1);
  }

  /** What follows the semicolon in `server.1=zk1:2888:3888;2181`, of all such lines. */
  get serversClientAddresses(): GivenValue[] {
    return [...this.given]
      .filter(([name, { text }]) => name.startsWith('server.') && text.includes(';'))
      .map(([, value]) => ({ ...value, text: value.text.split(';')[1]!.trim() }));
  }

  /** The values of `name` and of every `name.SUFFIX`. */
  texts(name: string): string[] {
    return [...this.given.keys()]
      .filter((one) => `${one}.`.startsWith(`${name}.`))
      .flatMap((one) => this.text(one) ?? []);
  }

  /** As in ZooKeeper, `yes` is true, too. */
  isOn(name: string, otherwise = false): boolean {
    const value = this.value(name);
    if (value === undefined) return otherwise;
    if (/^(true|yes)$/i.test(value.text)) return true;
    if (/^(false|no)$/i.test(value.text)) return false;
    return invalid(value, 'it must be true or false');
  }

  /** Names that nothing has asked for. */
  get unused(): string[] {
    return [...this.given.keys()].filter((name) => !this.known.has(name));
  }
}

export function configureZooKeeper(values: Values, sources: ConfigureContext): Configured<ZooKeeperSettings> {
  const settings = new Settings(givenSettings(values, sources));
  const reapIntervalMs = settings.count('znode.container.checkIntervalMs', 0, 1);
  const zookeeper = {
    listenUrls: listenUrls(values, settings),
    ...zookeeperSettings(settings, sources),
    ...loginOptions(values, settings, sources),
  };
  const file = values.of('zookeeper-config-file').text;
  if (file !== '' && zookeeper.listenUrls.length === 0)
    refuse(`${file} has no clientPort. Add it, or give --listen-zookeeper-urls.`);
  if (zookeeper.frameBytesMax > Math.max(FRAME_BYTES, sources.requestBytesMax))
    sources.warn(
      `writes as large as jute.maxbuffer are refused unless you give --max-request-bytes=${zookeeper.frameBytesMax}`,
    );
  const [idle, unknown] = [true, false].map((isKnown) =>
    settings.unused.filter((name) => WITHOUT_MEANING.test(name) === isKnown).join(', '),
  );
  if (idle !== '') sources.warn(`these settings of ZooKeeper change nothing in Synod: ${idle}`);
  if (unknown !== '') sources.warn(`unknown settings of ZooKeeper are ignored: ${unknown}`);
  return {
    settings: zookeeper.listenUrls.length === 0 ? undefined : zookeeper,
    urls: zookeeper.listenUrls,
    paces: reapIntervalMs === 0 ? {} : { znodeReapIntervalMs: reapIntervalMs },
  };
}

export function defaultSettings({
  electionTimeoutMs,
}: Pick<ConfigureContext, 'electionTimeoutMs'>): ReturnType<typeof zookeeperSettings> {
  return zookeeperSettings(new Settings(new Map()), { electionTimeoutMs, warn: () => {} });
}

/** Those of `--zookeeper-settings` count more than those of the file. */
function givenSettings(
  values: Values,
  { readFile, workingDirectory }: ConfigureContext,
): Map<string, GivenValue> {
  const file = values.of('zookeeper-config-file');
  const inline = values.of('zookeeper-settings');
  const given = new Map<string, GivenValue>();
  const add = (text: string, origin: string): void => {
    for (const [key, value] of propertiesOf(text)) {
      const name = key.replace(/^zookeeper\./, '');
      given.set(name, { text: value, origin: `${name} in ${origin}` });
    }
  };
  if (file.text !== '') {
    const path = resolve(workingDirectory, file.text);
    add(contentOf(path, file, readFile), path);
  }
  const parts = inline.text.split(';').filter((part) => part.trim() !== '');
  const wrong = parts.find((part) => !part.includes('='));
  if (wrong !== undefined)
    invalid(inline, `"${wrong.trim()}" must be name=value; a semicolon separates settings`);
  add(parts.join('\n'), inline.origin);
  return given;
}

function contentOf(path: string, { origin }: GivenValue, readFile: ConfigureContext['readFile']): string {
  let content: string | Uint8Array;
  try {
    content = readFile(path);
  } catch (error) {
    refuse(`cannot read ${origin}: ${(error as Error).message}`);
  }
  if (typeof content === 'string') return content;
  // Java reads these files as Latin-1.
  return textOfFile(content) ?? Buffer.from(content).toString('latin1');
}

/** The flag, or the ports of the file. */
function listenUrls(values: Values, settings: Settings): string[] {
  const port = (name: string): number => settings.count(name, 0, 0, PORT_MAX);
  const address = (name: string): string => hostOfUrl(settings.text(name) ?? '0.0.0.0');
  const [plainPort, securePort] = [port('clientPort'), port('secureClientPort')];
  const ownPlain = `${address('clientPortAddress')}:${plainPort}`;
  const secure = `${address('secureClientPortAddress')}:${securePort}`;
  const isShared = settings.isOn('client.portUnification');
  const given = values.of('listen-zookeeper-urls');
  if (given.text !== '') {
    const text = given.text.replace(/\btcp:\/\//g, 'http://').replace(/\btls:\/\//g, 'https://');
    return listenUrlsOf({ ...given, text });
  }
  const plain = plainPort === 0 ? addressOfServers(settings) : ownPlain;
  return [
    ...(plain === undefined ? [] : [`http://${plain}`]),
    ...(plain !== undefined && isShared ? [`https://${plain}`] : []),
    ...(securePort === 0 ? [] : [`https://${secure}`]),
  ];
}

/** A member has no number of a server, so the lines must agree. */
function addressOfServers({ serversClientAddresses: [first, ...others] }: Settings): string | undefined {
  if (first === undefined) return undefined;
  if (others.some(({ text }) => text !== first.text))
    refuse(
      `${first.origin} and other servers have different addresses for clients. Give this member's with --listen-zookeeper-urls.`,
    );
  const colon = first.text.lastIndexOf(':');
  const port = countOf({ ...first, text: first.text.slice(colon + 1) }, 1, PORT_MAX);
  return `${colon < 0 ? '0.0.0.0' : first.text.slice(0, colon)}:${port}`;
}

function hostOfUrl(address: string): string {
  return address.includes(':') && !address.startsWith('[') ? `[${address}]` : address;
}

function zookeeperSettings(
  settings: Settings,
  sources: Pick<ConfigureContext, 'electionTimeoutMs' | 'warn'>,
): Omit<ZooKeeperSettings, 'listenUrls' | keyof LoginOptions> {
  const tickTimeMs = settings.count('tickTime', TICK_MS, 1);
  const perAddress = settings.count('maxClientCnxns', 0);
  const readOnlyMode = settings.isOn('readonlymode.enabled');
  const listed = settings.text('4lw.commands.whitelist')?.match(/[^\s,]+/g) ?? [];
  // zkServer.sh asks srvr. Clients that accept read-only members ask isro to find another one.
  const words = new Set([...listed, 'srvr', ...(readOnlyMode ? ['isro'] : [])]);
  return {
    tickTimeMs,
    ...sessionTimeouts(settings, tickTimeMs, sources),
    frameBytesMax: settings.count('jute.maxbuffer', FRAME_BYTES, 1024),
    connectionsPerAddressMax: perAddress === 0 ? Number.POSITIVE_INFINITY : perAddress,
    extendedTypes: settings.isOn('extendedTypesEnabled'),
    enforcesQuotas: settings.isOn('enforceQuota'),
    reconfigEnabled: settings.isOn('reconfigEnabled'),
    linearizableReads: settings.isOn('linearizableReads'),
    skipsAcl: settings.isOn('skipACL'),
    readOnlyMode,
    requiredSchemes: requiredSchemes(settings),
    allowedWords: words.has('*') ? 'all' : words,
    digestAlgorithm: digestAlgorithm(settings),
    superDigest: settings.text('DigestAuthenticationProvider.superDigest'),
    x509SuperUser: settings.text('X509AuthenticationProvider.superUser'),
    ...adminServer(settings),
  };
}

function sessionTimeouts(
  settings: Settings,
  tickTimeMs: number,
  { electionTimeoutMs, warn }: Pick<ConfigureContext, 'electionTimeoutMs' | 'warn'>,
): Pick<ZooKeeperSettings, 'minSessionTimeoutMs' | 'maxSessionTimeoutMs'> {
  const min = settings.timeout('minSessionTimeout', MIN_TIMEOUT_TICKS * tickTimeMs);
  const max = settings.timeout('maxSessionTimeout', MAX_TIMEOUT_TICKS * tickTimeMs);
  if (min > max) refuse(`minSessionTimeout (${min}) must not be above maxSessionTimeout (${max})`);
  const needed = shortestSessionMs(electionTimeoutMs);
  if (min < needed)
    warn(
      `sessions of ZooKeeper clients must outlive an election: their shortest timeout is ${needed} ms, not ${min} ms`,
    );
  return { minSessionTimeoutMs: Math.max(min, needed), maxSessionTimeoutMs: Math.max(max, needed) };
}

function requiredSchemes(settings: Settings): string[] {
  const schemes = (settings.text('enforce.auth.schemes') ?? '').split(',').map((scheme) => scheme.trim());
  const isOn = settings.isOn('enforce.auth.enabled');
  if (isOn && schemes.join('') === '')
    refuse('enforce.auth.enabled needs enforce.auth.schemes, such as digest');
  if (settings.isOn('sessionRequireClientSASLAuth')) return ['sasl'];
  return isOn ? schemes : [];
}

function loginOptions(
  values: Values,
  settings: Settings,
  { readFile, workingDirectory, warn }: ConfigureContext,
): LoginOptions {
  const file = values.of('zookeeper-jaas-file');
  const path = resolve(workingDirectory, file.text);
  const section = settings.text('sasl.serverconfig') ?? 'Server';
  const saslPasswords =
    file.text === ''
      ? new Map<string, string>()
      : jaasPasswords(contentOf(path, file, readFile), { path, section });
  const superPassword = settings.text('SASLAuthenticationProvider.superPassword');
  if (superPassword !== undefined && saslPasswords.has(SASL_SUPER))
    saslPasswords.set(SASL_SUPER, superPassword);
  const requiresLogin = booleanOf(values.of('zookeeper-require-auth'));
  const required = requiredSchemes(settings);
  if (file.text === '' && required.includes('sasl'))
    warn(
      "the settings of ZooKeeper require SASL, and only the cluster's own users can log in: give the ensemble's with --zookeeper-jaas-file",
    );
  if (settings.text('requireClientAuthScheme') !== undefined && !requiresLogin && required.length === 0)
    warn('requireClientAuthScheme keeps no client out, as in ZooKeeper: give --zookeeper-require-auth');
  return {
    saslPasswords,
    saslSuperUsers: settings.texts('superUser'),
    allowsFailedLogins: settings.isOn('allowSaslFailedClients'),
    requiresLogin,
  };
}

/** Java's names of hashes as Node has them. */
function digestAlgorithm(settings: Settings): string {
  const value = settings.value('DigestAuthenticationProvider.digestAlg');
  const name = (value?.text ?? 'SHA1').toLowerCase().replace(/^sha-/, 'sha');
  if (value !== undefined && !['sha1', 'sha256', 'sha384', 'sha512', 'sha3-256', 'md5'].includes(name))
    invalid(value, 'it must be SHA1, SHA-256, SHA-384, SHA-512, SHA3-256 or MD5');
  return name;
}

/** Unlike ZooKeeper's, it is off unless one of its settings is there. */
function adminServer(settings: Settings): Pick<ZooKeeperSettings, 'admin'> {
  const isAsked = settings.value('admin.serverPort') !== undefined;
  const port = settings.count('admin.serverPort', ADMIN_PORT, 0, PORT_MAX);
  const host = hostOfUrl(settings.text('admin.serverAddress') ?? '0.0.0.0');
  const path = settings.text('admin.commandURL') ?? '/commands';
  return settings.isOn('admin.enableServer', isAsked)
    ? { admin: { url: `http://${host}:${port}`, path } }
    : {};
}
