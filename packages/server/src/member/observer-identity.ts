/** How an observer gets its identity: it draws an id, and asks the members for the rest. */

import { randomBytes } from 'node:crypto';
import type { Log } from '@synod/runtime/log/log.ts';
import { Superseded } from '@synod/runtime/start/damage.ts';
import {
  type MemberIdentity,
  readIdentityFile,
  writeIdentityFile,
} from '@synod/runtime/start/identity-file.ts';
import { askAll } from '@synod/runtime/start/join-cluster.ts';
import { JOIN_PACES, type JoinPaces } from '@synod/runtime/start/limits.ts';
import { ConfigurationFault, StartFailure } from '@synod/runtime/start/start-failure.ts';
import { journalFiles } from '@synod/runtime/start/taken-part.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { MemberConfig } from '../host/member-config.ts';
import type { MemberStorage } from './storage.ts';

const ROUNDS_TO_WARNING = 4;

export interface ObserverStart {
  readonly config: MemberConfig;
  readonly log: Log;
  readonly paces?: JoinPaces | undefined;
  readonly stopping?: AbortSignal | undefined;
}

/** @throws StartFailure (as a rejection) */
export async function settleObserver(start: ObserverStart, { disk }: MemberStorage): Promise<MemberIdentity> {
  const { name, dataDirectory } = start.config;
  const known = readIdentityFile(dataDirectory);
  if (known === undefined && journalFiles(disk).length === 0) {
    const identity = await newObserver(start);
    writeIdentityFile(dataDirectory, identity);
    return identity;
  }
  if (known?.observes === undefined)
    throw new ConfigurationFault(
      `${dataDirectory} has the data of a member, and a member cannot become an observer. Leave --observe out, or give an empty --data-dir.`,
    );
  // It may be a copy, as in an image of a machine, and the original may still run.
  if (known.observes.name !== name)
    throw new Superseded(`its data is that of the observer ${known.observes.name}`);
  return known;
}

/** @throws StartFailure (as a rejection) */
export async function newObserver(
  { config, log, paces = JOIN_PACES, stopping }: ObserverStart,
  knownUrls: readonly string[] = [],
): Promise<MemberIdentity> {
  const { urls } = config.observe!;
  log.info('asking for the cluster to observe', { asking: urls });
  let round = 0;
  const attempt = async (waitedMs: () => number): Promise<MemberIdentity | undefined> => {
    const given = await askAll(urls, config.peerTls, paces.answerMs);
    const { told } = given.told.length > 0 ? given : await askAll(knownUrls, config.peerTls, paces.answerMs);
    if (new Set(told.map(({ clusterId }) => clusterId)).size > 1)
      throw new ConfigurationFault('--observe names members of different clusters. Name those of one.');
    const [facts] = told.toSorted((one, other) => (other.generation ?? 0) - (one.generation ?? 0));
    if (facts?.generation !== undefined) {
      const { clusterId, founders, members: acquaintances, protocol, generation } = facts;
      const observes = { name: config.name, protocol, generation };
      return { memberId: randomBytes(8).toString('hex'), clusterId, founders, acquaintances, observes };
    }
    const obstacle =
      facts === undefined
        ? `no member answers (${given.failures.join('; ')}). Give --observe the peer URLs that \`synod member list\` shows, with https:// if they have it. An address for clients, or that of another observer, does not work.`
        : 'the cluster takes no observers yet. It needs a quorum, and this release on all members: see `synod health`.';
    if (stopping?.aborted || waitedMs() > paces.silenceMaxMs) throw new StartFailure(obstacle);
    if (++round === ROUNDS_TO_WARNING) log.warn(`keeps asking, but ${obstacle}`);
    return undefined;
  };
  return await pollUntil(attempt, { everyMs: paces.pauseMs });
}

/** An observer raises no alarm for the cluster, and compares its data only with its parent's. */
export function observerConfig(config: MemberConfig, { observes }: MemberIdentity): MemberConfig {
  if (observes === undefined) return config;
  return {
    ...config,
    protocol: observes.protocol,
    storeBytesMax: Number.POSITIVE_INFINITY,
    corruptionChecks: { ...config.corruptionChecks, atStart: false, compactionPeriodMs: undefined },
  };
}
