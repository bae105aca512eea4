/** The options of `replicate()`, and who this member is by them. */

import { resolve } from 'node:path';
import type { Disk } from '@synod/consensus';
import { MemoryBackend } from '@synod/coordination/backend/memory-backend.ts';
import { isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { readUrl } from '@synod/runtime/addresses/urls.ts';
import { checkDirectory, checkPeers } from '@synod/runtime/embedding/peers-option.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { type FoundedCluster, foundedFrom } from '@synod/runtime/start/founding-ids.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { type IdentityConfig, settleIdentity } from '@synod/runtime/start/settle-identity.ts';
import type { ListedMember } from '@synod/runtime/transport/cluster-question.ts';
import { groupDirectory, isGroupName } from '@synod/runtime/volume/group-directory.ts';
import {
  checkChoice,
  checkMilliseconds,
  checkOptions,
  checkWhole,
  type OptionNames,
} from '@synod/sdk/argument-checks.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { libraryLog, type ReplicationLogger } from './library-log.ts';

/** Who this member is, and where it finds the others. */
export interface ReplicationOptions {
  /** Where this member keeps its journal and the state; made if it is missing. Only different groups can share one. */
  readonly dataDirectory: string;
  /** This member's name in `peers`. */
  readonly name: string;
  /**
   * Where the others reach each member, by name, this one included. All founding members need the same ones. Once a member has
   * data, it knows the others from there, and looks here only for those that it cannot find. A new address of its own moves it.
   */
  readonly peers: Readonly<Record<string, string>>;
  /**
   * Whether this member joins a cluster that exists, after `addMember` with its address. `peers` then names some of its members and
   * this one. Default: false, so the members in `peers` found a cluster.
   */
  readonly joins?: boolean;
  /** Default: `raft`. The same at every member, and cannot be changed later. */
  readonly protocol?: 'raft' | 'paxos';
  /** How long the members wait for a silent leader before they elect another one. 1,000 by default. */
  readonly electionTimeoutMs?: number;
  /**
   * Paths of PEM files, for addresses with `https://`. Each member shows its certificate to the others, and accepts only those of the
   * authority `ca`. A certificate must also name the address that its connections come from. Behind NAT, turn that off at every member
   * with `checksAddress: false`.
   */
  readonly tls?: {
    readonly cert: string;
    readonly key: string;
    readonly ca: string;
    readonly checksAddress?: boolean;
  };
  /** Where this member listens, such as `http://0.0.0.0:2390` behind NAT or a port mapping. Default: its address in `peers`. */
  readonly listen?: string | undefined;
  /**
   * Lets several machines of one process share a port and a data directory. Each group is a cluster of its own. A name has up to 63
   * lower-case letters, digits and dashes.
   */
  readonly group?: string | undefined;
  /** Without one, each warning goes to `process.emitWarning` once. */
  readonly logger?: ReplicationLogger | undefined;
  /** A file of `backup()`, from which the members in `peers` found a new cluster. It is ignored once this member has data. */
  readonly restoreFrom?: string | undefined;
  /** What a member does whose state differs from the majority's: `stop` answering (the default), or `fetch` their state at once. */
  readonly whenDiffers?: 'stop' | 'fetch' | undefined;
  /** How many of the latest ids of `submit` are remembered with their results. Default: 100,000. */
  readonly rememberedIds?: number | undefined;
  /**
   * How long all members run a new program before the cluster uses its `machineVersion`, its first `commandCodec` and newer formats of
   * the library. Until then, or until `finishUpgrade()`, they can go back. From 0, the default, to `Infinity`. Give it to all members.
   */
  readonly upgradeTrialMs?: number | undefined;
}

/** The checked options. `tenant` is the group's name, and `dataDirectory` is the group's own. */
export interface ReplicationConfig
  extends IdentityConfig,
    Pick<ReplicationOptions, 'restoreFrom' | 'whenDiffers' | 'rememberedIds' | 'upgradeTrialMs'> {
  readonly listenUrl: string;
  readonly electionTimeoutMs: number;
  readonly log: Log;
}

export const GROUP_NAME_LENGTH_MAX = 63;
/** They are kept in a Map, which has room for 2^24. */
const REMEMBERED_IDS_MAX = 10_000_000;
const ELECTION_TIMEOUT_MS = 1_000;

const OPTIONS: OptionNames<ReplicationOptions> = {
  dataDirectory: true,
  name: true,
  peers: true,
  joins: true,
  protocol: true,
  electionTimeoutMs: true,
  tls: true,
  listen: true,
  group: true,
  logger: true,
  restoreFrom: true,
  whenDiffers: true,
  rememberedIds: true,
  upgradeTrialMs: true,
};
const TOKEN = 'replicated';
const SILENT: Log = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

/** @throws InvalidError */
export function configOf(options: ReplicationOptions, what = 'replicate()'): ReplicationConfig {
  checkOptions(what, options, OPTIONS);
  checkValues(options);
  const { name, peers, joins = false, protocol = 'raft', tls, group, restoreFrom } = options;
  const ownUrl = checkPeers(name, peers);
  const secure = Object.values(peers).find(isSecureUrl);
  if (secure !== undefined && tls === undefined)
    throw new InvalidError(`\`peers\` has ${secure}, but there is no certificate`, 'Give it in `tls`.');
  const directory = checkDirectory(options.dataDirectory);
  const founders = Object.entries(peers).map(([peer, url]) => ({ name: peer, peerUrls: [url] }));
  const { self, ...founded } = foundedBy({ name, founders, tenant: group });
  return {
    ...founded,
    name,
    protocol,
    tenant: group,
    dataDirectory: group === undefined ? directory : groupDirectory(directory, group),
    memberId: self.id,
    advertisePeerUrls: self.peerUrls,
    listenUrl: listenUrlOf(options.listen ?? ownUrl, isSecureUrl(self.peerUrls[0]!)),
    initialClusterState: joins ? 'existing' : 'new',
    ...(tls === undefined ? {} : { peerTls: tlsOf(tls) }),
    electionTimeoutMs: options.electionTimeoutMs ?? ELECTION_TIMEOUT_MS,
    log: libraryLog(group === undefined ? name : `${name}/${group}`, options.logger),
    restoreFrom: restoreFrom === undefined ? undefined : checkFile('`restoreFrom`', restoreFrom),
    whenDiffers: options.whenDiffers,
    rememberedIds: options.rememberedIds,
    upgradeTrialMs: options.upgradeTrialMs,
  };
}

/** The ids of a new cluster. They depend on the addresses, the group and the backup that it begins with. */
export function foundedBy(
  {
    name,
    founders,
    tenant,
  }: Pick<IdentityConfig, 'name' | 'tenant'> & { readonly founders: readonly Omit<ListedMember, 'id'>[] },
  backupDigest?: string,
): FoundedCluster {
  const urlsByName = new Map(
    founders.map((founder) => [founder.name, founder.peerUrls.map((url) => readUrl(url.trim()) as string)]),
  );
  return foundedFrom(
    urlsByName,
    name,
    [TOKEN, tenant, backupDigest].filter((part) => part !== undefined).join(' '),
  );
}

/** @returns the absolute path @throws InvalidError */
export function checkFile(what: string, file: unknown): string {
  // Errors quote paths, so the text of a key must not pass for a path.
  if (typeof file === 'string' && file !== '' && !file.includes('-----BEGIN')) return resolve(file);
  throw new InvalidError(`${what} is no path`, 'Give the path of a file as a string, not its content.');
}

function checkValues(options: ReplicationOptions): void {
  const { group, logger, upgradeTrialMs = 0 } = options;
  checkChoice('protocol', options.protocol, ['raft', 'paxos']);
  checkChoice('whenDiffers', options.whenDiffers, ['stop', 'fetch']);
  checkChoice('tls.checksAddress', options.tls?.checksAddress, [true, false]);
  checkMilliseconds('electionTimeoutMs', options.electionTimeoutMs);
  checkWhole('rememberedIds', options.rememberedIds, 1, REMEMBERED_IDS_MAX);
  if (!(typeof upgradeTrialMs === 'number' && upgradeTrialMs >= 0))
    throw new InvalidError(
      `\`upgradeTrialMs\` is the ${typeof upgradeTrialMs} ${String(upgradeTrialMs)}`,
      'Give a number of milliseconds, from 0 to Infinity.',
    );
  if (
    group !== undefined &&
    !(typeof group === 'string' && isGroupName(group) && group.length <= GROUP_NAME_LENGTH_MAX)
  )
    throw new InvalidError(
      `\`group\` is '${group}'`,
      `Use 1 to ${GROUP_NAME_LENGTH_MAX} lower-case letters, digits and dashes.`,
    );
  if (
    logger !== undefined &&
    [logger?.info, logger?.warn, logger?.error].some((method) => typeof method !== 'function')
  )
    throw new InvalidError(
      '`logger` lacks a method',
      'Give an object with info, warn and error, such as `console`.',
    );
  if (options.joins && options.restoreFrom !== undefined)
    throw new InvalidError(
      '`restoreFrom` founds a new cluster, but `joins` is set',
      'Leave `restoreFrom` out: a member that joins gets the state from the others.',
    );
}

function listenUrlOf(text: string, isSecure: boolean): string {
  const url = readUrl(String(text));
  const remedy = `Write it as ${isSecure ? 'https' : 'http'}://host:port.`;
  if (typeof url !== 'string')
    throw new InvalidError(`\`listen\` is no usable address: ${url.problem}`, remedy);
  if (isSecureUrl(url) !== isSecure)
    throw new InvalidError("Only one of `listen` and this member's address in `peers` uses TLS", remedy);
  return url;
}

function tlsOf({ cert, key, ca, checksAddress = true }: NonNullable<ReplicationOptions['tls']>): TlsConfig {
  // Deno ends a handshake outside the async context of its connection, so the first peer would crash the process.
  if (process.versions['deno'] !== undefined)
    throw new InvalidError(
      '`tls` does not work under Deno',
      'Run the member under Node or Bun, or use `http://` addresses on a private network.',
    );
  return {
    own: { certificateFile: checkFile('`tls.cert`', cert), keyFile: checkFile('`tls.key`', key) },
    authoritiesFile: checkFile('`tls.ca`', ca),
    requiresCertificate: true,
    checksAddress,
    commonNameIsUser: false,
    versionMin: 'TLSv1.2',
  };
}

/**
 * Who this member is: by its data directory, as a founder, or as the cluster says that it joins.
 * @throws StartFailure or InvalidError (as a rejection)
 */
export async function identityOf(config: IdentityConfig, disk: Disk): Promise<MemberIdentity> {
  const { name, dataDirectory } = config;
  // The state is no table here, so only the journal tells whether this member took part.
  const identity = await settleIdentity(config, { disk, backend: new MemoryBackend() }, SILENT);
  const known = identity.acquaintances.find(({ id }) => id === identity.memberId)?.name ?? '';
  if (!identity.acquaintances.some((member) => member.name === name && member.id !== identity.memberId))
    return identity;
  throw known === ''
    ? new InvalidError(`The cluster has a member named '${name}' already`, 'Give this one another `name`.')
    : new InvalidError(
        `The data directory ${dataDirectory} belongs to member '${known}', not '${name}'`,
        'Each member needs a data directory of its own.',
      );
}
