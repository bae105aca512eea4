/** Decides the identity of a starting member: from its data directory, by founding a cluster, or by joining one. */

import type { Log } from '../log/log.ts';
import { type MemberIdentity, readIdentityFile, writeIdentityFile } from './identity-file.ts';
import type { JoinConfig } from './join-cluster.ts';
import type { JoinPaces } from './limits.ts';
import { ConfigurationFault } from './start-failure.ts';
import { hasTakenPart, journalFiles, type ReadableStorage, removeJournal } from './taken-part.ts';

export interface IdentityConfig extends JoinConfig {
  /** Both are derived from `founders`. */
  readonly memberId: string;
  readonly clusterId: string;
  readonly initialClusterState: 'new' | 'existing';
}

export interface SettleOptions {
  readonly joinPaces?: JoinPaces | undefined;
  /** Asks a discovery service for the founders. */
  readonly discover?: (() => Promise<MemberIdentity>) | undefined;
}

/**
 * As in etcd, a data directory overrides the flags. Without data, the flags decide, or the discovery service that they name. A
 * directory whose member never took part in its cluster counts as empty, so a start with wrong flags can be repeated with the right
 * ones. @throws StartFailure (as a rejection)
 */
export async function settleIdentity(
  config: IdentityConfig,
  storage: ReadableStorage,
  log: Log,
  options: SettleOptions = {},
): Promise<MemberIdentity> {
  const { dataDirectory } = config;
  const known = readIdentityFile(dataDirectory);
  if (known === undefined) return identityByFlags(config, storage, log, options);
  if (known.observes !== undefined)
    throw new ConfigurationFault(
      `${dataDirectory} has the data of an observer, and an observer cannot become a member. Start it with --observe, or give an empty --data-dir.`,
    );
  if (isMeant(known, config, options)) {
    if (options.discover !== undefined)
      log.info('discovery token is ignored since this member has data', { 'data-dir': dataDirectory });
    return known;
  }
  const facts = { 'data-dir': dataDirectory, 'member-id': known.memberId, 'cluster-id': known.clusterId };
  // The flags of a repaired member describe the id that it must never use again.
  if (known.replaces !== undefined || hasTakenPart(storage)) {
    log.info('this member has data, so the flags for founding or joining a cluster are ignored', facts);
    return known;
  }
  log.info('the data directory is of a member that never took part in its cluster: beginning anew', facts);
  await removeJournal(storage);
  return identityByFlags(config, storage, log, options);
}

/** True if the flags describe the member of the data directory. Flags without founders describe any member. */
function isMeant(
  { memberId, clusterId, founders, acquaintances }: MemberIdentity,
  config: IdentityConfig,
  { discover }: SettleOptions,
): boolean {
  if (config.founders.length === 0) return true;
  const isFounder = founders.some(({ id }) => id === memberId);
  if (isFounder)
    // With discovery, the flags do not name the other founders, so the cluster's id may differ.
    return memberId === config.memberId && (clusterId === config.clusterId || discover !== undefined);
  const { peerUrls = [] } = acquaintances.find(({ id }) => id === memberId) ?? {};
  return config.initialClusterState === 'existing' && peerUrls.join() === config.advertisePeerUrls.join();
}

/**
 * Directories of early releases have a journal but no identity file. For these, the flags must repeat those of the first start, and
 * the journal is checked against them.
 */
async function identityByFlags(
  config: IdentityConfig,
  { disk }: ReadableStorage,
  log: Log,
  { joinPaces, discover }: SettleOptions,
): Promise<MemberIdentity> {
  const hasJournal = journalFiles(disk).length > 0;
  if (hasJournal) return foundersIdentity(config);
  const identity =
    config.initialClusterState === 'existing'
      ? await (await import('./join-cluster.ts')).joinCluster(config, log, joinPaces)
      : ((await discover?.()) ?? foundersIdentity(config));
  writeIdentityFile(config.dataDirectory, identity);
  return identity;
}

/** Adds the identity file to a directory of an early release, after the journal has confirmed the flags. */
export function keepIdentity(dataDirectory: string, identity: MemberIdentity): void {
  if (readIdentityFile(dataDirectory) === undefined) writeIdentityFile(dataDirectory, identity);
}

function foundersIdentity({ memberId, clusterId, founders }: IdentityConfig): MemberIdentity {
  return { memberId, clusterId, founders, acquaintances: founders };
}
