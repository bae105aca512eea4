/** Turns flags, environment and file into a checked configuration, by etcd's rules. */

import { join, resolve } from 'node:path';
import { isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import { ConfigFailure, type ConfigProblem, refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import {
  booleanOf,
  countOf,
  durationMsOf,
  invalid,
  listOf,
  wholeNumberOf,
} from '../../base/flags/flag-values.ts';
import { passphrasesIn } from '../../base/flags/passphrase-file.ts';
import { parseDuration } from '../../base/values/durations.ts';
import type { Capability, ConfigureContext } from '../../host/contract/capability.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { authConfig } from './auth-flags.ts';
import { backupSettings, backupVariables, NO_BACKUPS } from './backup-flags.ts';
import { clientLimits, gatewayAccess, webAccess } from './client-access-flags.ts';
import { type ConfigSources, type GivenConfig, givenConfig } from './config-sources.ts';
import { discoveryService } from './discovery-service.ts';
import { featureGatesOf } from './feature-gates.ts';
import {
  FLAGS,
  flagsWith,
  type KnownFlags,
  plainSpelling,
  type StartFlag,
  type WorkingFlagName,
} from './flags.ts';
import { type Founding, foundingOf } from './founding.ts';
import type { GivenFlags } from './given-flags.ts';
import { logConfigs } from './log-flags.ts';
import { memberUrls } from './member-urls.ts';
import { siteFlags } from './site-flags.ts';
import { type TlsConfigs, tlsConfigs } from './tls-flags.ts';
import { Values } from './values.ts';

export type { ConfigSources } from './config-sources.ts';

export type ConfigResult =
  | { readonly ok: true; readonly config: MemberConfig; readonly warnings: readonly string[] }
  | { readonly ok: false; readonly problem: ConfigProblem };

export function readConfig(sources: ConfigSources): ConfigResult {
  const warnings: string[] = [];
  const warn = (message: string): void => {
    warnings.push(message);
  };
  try {
    return { ok: true, config: configOfFlags(givenConfig(sources, warn), sources, warn), warnings };
  } catch (error) {
    if (error instanceof ConfigFailure) return { ok: false, problem: error };
    throw error;
  }
}

/** etcd's limit. */
const ELECTION_TIMEOUT_MS_MAX = 50_000;
const HEARTBEATS_PER_ELECTION_MIN = 5;

const HOUR_MS = 3_600_000;
/** HTTP/2 announces this limit as 32 bits. */
const CONCURRENT_STREAMS_LARGEST = 2 ** 32 - 1;
/** etcd's default, and the largest that it recommends. */
const STORE_BYTES_DEFAULT = 2 * 1024 ** 3;
const STORE_BYTES_RECOMMENDED_MAX = 8 * 1024 ** 3;
/** etcd's lower limit; above the other, Node's timers overflow. */
const WATCH_PROGRESS_INTERVAL_MS_MIN = 100;
const WATCH_PROGRESS_INTERVAL_MS_MAX = 2 ** 31 - 1;

/** Warns of flags that have no effect in Synod, and of flag names that etcd has replaced. */
function* warningsOf(given: GivenFlags, known: KnownFlags): Generator<string> {
  for (const [name, { text, origin, hasOlderName }] of given) {
    const flag: StartFlag = known[name];
    if (flag.status === 'older')
      yield `${origin} is from an earlier version of etcd, and ignored: ${flag.instead}`;
    if (flag.status === 'harmless' && text !== flag.default)
      yield `${origin} "${text}" changes nothing in Synod: ${flag.instead}`;
    if (hasOlderName === true) yield `${origin} is from an earlier version of etcd: use ${name}`;
  }
}

/** A member with data only gets a warning, since it does not found a cluster. */
function refuseGoneFlags(
  given: GivenFlags,
  known: KnownFlags,
  hasData: boolean,
  warn: (message: string) => void,
): void {
  for (const [name, { text, origin }] of given) {
    const flag: StartFlag = known[name];
    if (flag.status !== 'gone' || text === flag.default) continue;
    const problem = `${origin} is from an earlier version of etcd (given: "${text}"): ${flag.instead}`;
    if (!hasData) refuse(problem);
    warn(`ignored, because this member has data: ${problem}`);
  }
}

/** @throws ConfigFailure */
export function configOfFlags(
  { flags, isFromFile }: GivenConfig,
  sources: ConfigSources,
  warn: (message: string) => void,
): MemberConfig {
  const values = new Values(flags, flagsWith(sources.capabilities));
  for (const warning of warningsOf(flags, values.known)) warn(warning);
  for (const [name, { text, origin }] of flags)
    plainSpelling(values.known, name, text, (message) => warn(`${origin}: ${message}`));
  const hasData = sources.hasData?.(dataDirectoryOf(values, sources.workingDirectory)) === true;
  refuseGoneFlags(flags, values.known, hasData, warn);
  const slips = [...flags.values(), ...backupVariables(values, sources)].flatMap(({ slip }) => slip ?? []);
  if (slips.length > 0 && !hasData) refuse(slips.join('\n'));
  for (const slip of slips)
    warn(
      `${slip} This member has data, so it uses the value as it is. If that is its name or directory, keep the value and pass it as a flag.`,
    );
  try {
    return memberConfig(values, sources, { isFromFile, hasData, warn });
  } catch (error) {
    if (error instanceof ConfigFailure) refuse([error.message, ...slips].join('\n'));
    throw error;
  }
}

function memberConfig(
  values: Values,
  sources: ConfigSources,
  { isFromFile, hasData, warn }: { isFromFile: boolean; hasData: boolean; warn: (message: string) => void },
): MemberConfig {
  const { workingDirectory, discoveredCluster, isListedByAddress = false } = sources;
  const flagValue = (flag: WorkingFlagName): GivenValue => values.of(flag);
  const name = memberName(values);
  const site = siteFlags(values);
  const dataDirectory = dataDirectoryOf(values, workingDirectory);
  const heartbeatMs = countOf(values.of('heartbeat-interval'), 1);
  const defaultHost = sources.defaultHost ?? (() => undefined);
  const electionTimeout = electionTimeoutMs(values, heartbeatMs);
  const requestBytesMax = countOf(values.of('max-request-bytes'), 1);
  const context = { ...sources, electionTimeoutMs: electionTimeout, requestBytesMax, warn };
  const { capabilityUrls, ...capabilities } = configureCapabilities(sources.capabilities, values, context);
  const urls = memberUrls(values, { isFromFile, defaultHost, capabilityUrls });
  const discovery = discoveryService(flagValue, workingDirectory);
  const founding = foundingOf(values, {
    name,
    advertisePeerUrls: urls.advertisePeerUrls,
    discovery,
    discoveredCluster,
    isListedByAddress,
    hasData,
    warn,
  });
  const isIsolated = booleanOf(values.of('isolated'));
  const protocol = values.choice('consensus', ['raft', 'paxos']);
  const tls = tlsConfigs({ ...sources, flagValue, dataDirectory, warn, ...urls });
  if (!hasData) refuseUnequalPeers(tls, founding, site.observe?.urls);
  return {
    name,
    ...site,
    dataDirectory,
    ...journalDirectory(values.of('wal-dir').text, { workingDirectory, dataDirectory }),
    ...urls,
    ...capabilities,
    ...tls,
    ...founding,
    initialClusterState: values.choice('initial-cluster-state', ['new', 'existing']),
    forceNewCluster: booleanOf(values.of('force-new-cluster')),
    ...recoveryFlags(values, founding),
    autoRepair: booleanOf(values.of('auto-repair')),
    strictReconfiguration: booleanOf(values.of('strict-reconfig-check')),
    learnersMax: countOf(values.of('max-learners'), 0),
    ...(discovery === undefined ? {} : { discovery }),
    protocol,
    heartbeatMs,
    electionTimeoutMs: electionTimeout,
    initialElectionTickAdvance: booleanOf(values.of('initial-election-tick-advance')),
    preVote: booleanOf(values.of('pre-vote')),
    snapshotCount: orDefault('snapshot-count', values),
    storeBytesMax: storeBytesMax(values, warn),
    ...diskFloor(values),
    autoCompaction: autoCompaction(values),
    upgradeTrialMs: upgradeTrialMs(values.of('upgrade-trial')),
    corruptionChecks: corruptionChecks(values, warn),
    requestBytesMax,
    transactionOperationsMax: countOf(values.of('max-txn-ops'), 0),
    concurrentStreamsMax: orDefault('max-concurrent-streams', values, CONCURRENT_STREAMS_LARGEST),
    ...clientLimits(flagValue),
    keepalive: keepalive(values),
    watchProgressIntervalMs: watchProgressIntervalMs(values),
    auth: authConfig(values, warn),
    accessKeyPassphrases: passphrasesIn(values.of('access-key-file'), sources),
    ...(isIsolated && { isIsolated }),
    backups: isIsolated ? NO_BACKUPS : backupSettings(values, sources, hasData ? warn : refuse),
    jsonGateway: booleanOf(values.of('enable-grpc-gateway')),
    webAccess: webAccess(flagValue),
    gatewayAccess: gatewayAccess(values, capabilityUrls.length > 0),
    timesCalls: timesCalls(values, warn),
    slowRequests: {
      applyMs: durationMsOf(values.of('warning-apply-duration')),
      requestMs: durationMsOf(values.of('warning-unary-request-duration')),
    },
    ...logConfigs(values, workingDirectory, warn),
  };
}

function configureCapabilities(
  offered: readonly Capability[],
  values: Values,
  given: Omit<ConfigureContext, 'isEncryptedAtRest'>,
) {
  const context = { ...given, isEncryptedAtRest: booleanOf(values.of('encrypted-at-rest')) };
  const all = offered.map((capability) => ({ ...capability, ...capability.configure(values, context) }));
  const unserved = values.hasText('observe')
    ? all.filter(({ isServedByObservers }) => !isServedByObservers)
    : [];
  for (const { name, urls } of unserved)
    if (urls.length > 0)
      refuse(
        `an observer does not serve ${name}. Leave out the flag with ${urls}, and send those clients to the members.`,
      );
  const on = all.filter((one) => one.settings !== undefined && !unserved.includes(one));
  const isWitness = booleanOf(values.of('witness'));
  const shared = Object.entries<StartFlag>(flagsWith(isWitness ? [] : on)).filter(
    ([, flag]) => flag.status === 'works' && (isWitness ? flag.mustMatch === true : flag.mustMatch),
  );
  return {
    sharedFlags: Object.fromEntries(shared.map(([name]) => [name, values.of(name as WorkingFlagName).text])),
    capabilities: Object.fromEntries(on.map(({ name, settings }) => [name, settings])),
    capabilityThreads: on.filter(({ hasOwnThread }) => hasOwnThread).length,
    paces: Object.assign({}, ...all.map(({ paces }) => paces)),
    capabilityUrls: all.flatMap(({ urls }) => urls),
  };
}

function memberName(values: Values): string {
  const name = values.of('name').text;
  if (name === '') refuse('--name must not be empty');
  if (/[,=]/.test(name))
    refuse(`--name must not contain , or = (it is ${name}): --initial-cluster could not name it`);
  return name;
}

/** Absolute. */
export function dataDirectoryOf(values: Values, workingDirectory: string): string {
  const given = values.of('data-dir').text;
  return resolve(workingDirectory, given === '' ? `${values.of('name').text}.etcd` : given);
}

/** `--wal-dir`, unless it is the default place inside the data directory. */
function journalDirectory(
  given: string,
  { workingDirectory, dataDirectory }: Record<'workingDirectory' | 'dataDirectory', string>,
): Pick<MemberConfig, 'journalDirectory'> {
  const directory = resolve(workingDirectory, given);
  if (given === '' || directory === join(dataDirectory, 'journal')) return {};
  if (directory === dataDirectory)
    refuse(`--wal-dir must be another directory than --data-dir (both are ${directory}). Leave it out.`);
  return { journalDirectory: directory };
}

/**
 * A member needs TLS of its own to connect to peers with https:// addresses. Its own https:// address may belong to a proxy
 * that terminates TLS.
 */
function refuseUnequalPeers(
  { peerTls }: TlsConfigs,
  { founders, memberId }: Founding,
  observed: readonly string[] = [],
): void {
  const others = founders.filter(({ id }) => id !== memberId);
  const secureUrl = [...others.flatMap(({ peerUrls }) => peerUrls), ...observed].find(isSecureUrl);
  if (secureUrl !== undefined && peerTls === undefined)
    refuse(
      `TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer url ${secureUrl} with HTTPS scheme`,
    );
}

/** As in etcd, 0 means the default. */
function orDefault(name: 'snapshot-count' | 'max-concurrent-streams', values: Values, max?: number): number {
  const given = countOf(values.of(name), 0, max);
  return given === 0 ? Number(FLAGS[name].default) : given;
}

function electionTimeoutMs(values: Values, heartbeatMs: number): number {
  const timeoutMs = countOf(values.of('election-timeout'), 1);
  if (timeoutMs < HEARTBEATS_PER_ELECTION_MIN * heartbeatMs)
    refuse(
      `--election-timeout[${timeoutMs}ms] should be at least as ${HEARTBEATS_PER_ELECTION_MIN} times as --heartbeat-interval[${heartbeatMs}ms]`,
    );
  if (timeoutMs > ELECTION_TIMEOUT_MS_MAX)
    refuse(
      `--election-timeout[${timeoutMs}ms] is too long, and should be set less than ${ELECTION_TIMEOUT_MS_MAX}ms`,
    );
  return timeoutMs;
}

function diskFloor(values: Values): Pick<MemberConfig, 'diskFloorBytes'> {
  const diskFloorBytes = wholeNumberOf(values.of('min-free-bytes'));
  return diskFloorBytes < 0 ? {} : { diskFloorBytes };
}

/** As in etcd, 0 means the default and a negative number no quota. */
function storeBytesMax(values: Values, warn: (message: string) => void): number {
  const given = wholeNumberOf(values.of('quota-backend-bytes'));
  if (given > STORE_BYTES_RECOMMENDED_MAX)
    warn(
      `--quota-backend-bytes ${given} exceeds the largest recommended quota, ${STORE_BYTES_RECOMMENDED_MAX} bytes`,
    );
  if (given === 0) return STORE_BYTES_DEFAULT;
  return given < 0 ? Number.POSITIVE_INFINITY : given;
}

/** A plain number is decimal, and means hours or revisions, depending on the mode. 0 means never. */
function autoCompaction(values: Values): MemberConfig['autoCompaction'] {
  const mode = values.choice('auto-compaction-mode', ['periodic', 'revision']);
  const given = values.of('auto-compaction-retention');
  const count = /^\+?\d+$/.test(given.text) ? Number(given.text) : undefined;
  if (mode === 'revision') {
    if (count === undefined)
      refuse(`invalid value "${given.text}" for ${given.origin}: it must be a number of revisions`);
    return count === 0 ? undefined : { kind: 'revision', revisions: count };
  }
  const periodMs = count === undefined ? durationMsOf(given) : count * HOUR_MS;
  return periodMs === 0 ? undefined : { kind: 'periodic', periodMs };
}

function upgradeTrialMs(given: GivenValue): number {
  const text = given.text.trim();
  if (text === 'never') return Number.POSITIVE_INFINITY;
  return parseDuration(text) ?? invalid(given, 'it must be a duration such as 7d or 12h, or 0, or never');
}

/** As in etcd, a period of 0 turns the periodic check off, but is an error for the check of compactions. */
function corruptionChecks(values: Values, warn: (message: string) => void): MemberConfig['corruptionChecks'] {
  const gates = featureGatesOf(values.of('feature-gates'), warn);
  const formerly = (name: 'initial-corrupt-check' | 'compact-hash-check-enabled'): boolean =>
    booleanOf(values.of(`experimental-${name}`));
  const periodMs = durationMsOf(values.of('corrupt-check-time'));
  const compactions = values.of('compact-hash-check-time');
  const compactionPeriodMs = durationMsOf(compactions);
  const comparesCompactions = gates.CompactHashCheck || formerly('compact-hash-check-enabled');
  if (comparesCompactions && compactionPeriodMs <= 0)
    refuse(`${compactions.origin} must be >0 (set to ${compactions.text})`);
  return {
    atStart: gates.InitialCorruptCheck || formerly('initial-corrupt-check'),
    periodMs: periodMs > 0 ? periodMs : undefined,
    compactionPeriodMs: comparesCompactions ? compactionPeriodMs : undefined,
  };
}

/** As in etcd, an interval or timeout of 0 turns pings off. */
function keepalive(values: Values): MemberConfig['keepalive'] {
  const intervalMs = durationMsOf(values.of('grpc-keepalive-interval'));
  const timeoutMs = durationMsOf(values.of('grpc-keepalive-timeout'));
  const pings = intervalMs > 0 && timeoutMs > 0;
  return {
    minTimeMs: durationMsOf(values.of('grpc-keepalive-min-time')),
    intervalMs: pings ? intervalMs : Number.POSITIVE_INFINITY,
    timeoutMs: pings ? timeoutMs : Number.POSITIVE_INFINITY,
  };
}

/** As in etcd, 0 means the default. */
function watchProgressIntervalMs(values: Values): number {
  const name = 'watch-progress-notify-interval';
  const givenMs = durationMsOf(values.of(name));
  const intervalMs = givenMs > 0 ? givenMs : durationMsOf({ text: FLAGS[name].default, origin: name });
  return Math.min(Math.max(intervalMs, WATCH_PROGRESS_INTERVAL_MS_MIN), WATCH_PROGRESS_INTERVAL_MS_MAX);
}

/** As in etcd, any value except `extensive` means `basic`. */
function timesCalls(values: Values, warn: (message: string) => void): boolean {
  const { text, origin } = values.of('metrics');
  if (text !== 'basic' && text !== 'extensive')
    warn(`${origin} must be basic or extensive: using basic, not "${text}"`);
  return text === 'extensive';
}

function recoveryFlags(
  values: Values,
  { founders }: Pick<MemberConfig, 'founders'>,
): Pick<MemberConfig, 'givenUpGroups' | 'updatesPeerUrls'> {
  const givenUpGroups = listOf(values.of('give-up-groups')).filter((name) => name !== '');
  const updatesPeerUrls = booleanOf(values.of('update-peer-urls'));
  if (givenUpGroups.length > 0 && !booleanOf(values.of('force-new-cluster')))
    refuse(
      '--give-up-groups needs --force-new-cluster. While the survivors run, use synod recover --give-up-groups.',
    );
  if (updatesPeerUrls && (founders.length === 0 || !values.isGiven('initial-cluster')))
    refuse(
      '--update-peer-urls needs --initial-cluster with the new addresses of all members, and --initial-advertise-peer-urls with those of this one.',
    );
  return { ...(givenUpGroups.length > 0 && { givenUpGroups }), ...(updatesPeerUrls && { updatesPeerUrls }) };
}
