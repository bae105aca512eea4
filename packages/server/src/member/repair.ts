/** A damaged member's part in a repair: it asks the others, and sets files aside only after a quorum has agreed. */

import { join } from 'node:path';
import { describeDiskError } from '@synod/consensus';
import { replacementIn } from '@synod/coordination';
import type { RepairRequest } from '@synod/coordination/control/grant-repair.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { Damage } from '@synod/runtime/start/damage.ts';
import { type MemberIdentity, readIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { JOIN_PACES, type JoinPaces } from '@synod/runtime/start/limits.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { takeDirectories } from '@synod/runtime/start/taken-directories.ts';
import { toDiskError } from '@synod/runtime/storage/disk-error.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { askCluster } from '@synod/runtime/transport/ask-cluster.ts';
import type { ClusterFacts, ListedMember } from '@synod/runtime/transport/cluster-question.ts';
import { TRANSPORT_TIMING } from '@synod/runtime/transport/limits.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import { DAMAGED_DIRECTORY } from '../engine/storage/other-disks.ts';
import { setStateAside } from '../engine/storage/replaced-state.ts';
import type { MemberConfig } from '../host/member-config.ts';
import { newObserver } from './observer-identity.ts';
import { beginReplacement } from './replace-identity.ts';

export interface RepairParts {
  readonly config: MemberConfig;
  readonly log: Log;
  /** The members in this one's state, if that could be read. */
  readonly members: readonly ListedMember[];
  readonly paces: JoinPaces;
  readonly stopping: AbortSignal;
}

/** Prepares the directories of a stopped member, whose next start fetches the rest. @throws StartFailure (as a rejection) */
export async function repair(damage: Damage, parts: RepairParts): Promise<void> {
  const { config, log } = parts;
  const identity = readIdentityFile(config.dataDirectory);
  if (identity === undefined || otherUrls(identity, parts).length === 0)
    throw refusal(damage, 'it knows no other member');
  const directories = takeDirectories(config);
  try {
    if (identity.observes !== undefined) return await beginAnew(damage, identity, parts);
    log.warn('found damage: this member takes no part until the others agree to repair it', {
      part: damage.part,
      group: damage.group,
      // The rest is the manual remedy.
      damage: damage.message.split('. ')[0],
    });
    setAside(damage, identity, await awaitGrant(damage, identity, parts), parts);
  } finally {
    directories.release();
  }
}

/** An observer has promised nothing, so it needs no grant. */
async function beginAnew(damage: Damage, old: MemberIdentity, parts: RepairParts): Promise<void> {
  const { config, log } = parts;
  log.warn(`this observer fetches all data again, under a new id: ${damage.message.split('. ')[0]}`, {
    'kept-in': join(config.dataDirectory, DAMAGED_DIRECTORY),
  });
  const next = await newObserver(parts, otherUrls(old, parts));
  try {
    beginReplacement(config, next);
  } catch (error) {
    throw new StartFailure(describeDiskError(toDiskError(config.dataDirectory, error as Error)));
  }
}

/** Whether a removed member's place has gone to a replacement. Then its directory is a copy from before that repair. */
export async function wasReplaced(identity: MemberIdentity, parts: RepairParts): Promise<boolean> {
  const answers = await Promise.all(otherUrls(identity, parts).map((url) => ask(url, parts.config)));
  return answers.some(
    (facts) => typeof facts !== 'string' && replacementIn(facts.members, identity.memberId) !== undefined,
  );
}

/** @returns the identity to go on with */
async function awaitGrant(
  damage: Damage,
  identity: MemberIdentity,
  parts: RepairParts,
): Promise<MemberIdentity> {
  const { config, paces, stopping } = parts;
  const { clusterId, memberId } = identity;
  const request = { clusterId, memberId, needsNewId: damage.part === 'journal' };
  const obstacles = new Map(otherUrls(identity, parts).map((url) => [url, '']));
  const askEach = async (): Promise<MemberIdentity | undefined> => {
    // One at a time, so that a second request does not overtake the first.
    for (const url of obstacles.keys()) {
      if (stopping.aborted) throw refusal(damage, 'it was asked to stop');
      const facts = await ask(url, config, request);
      if (typeof facts === 'string') obstacles.set(url, facts);
      else if (facts.repair === undefined)
        obstacles.set(url, 'it runs an older release, which cannot repair');
      else if (facts.repair.kind === 'later') obstacles.set(url, facts.repair.reason);
      else if (facts.repair.kind === 'never') throw refusal(damage, facts.repair.reason);
      else return { ...identity, memberId: facts.repair.memberId, acquaintances: facts.members };
    }
    return undefined;
  };
  const granted = await pollUntil(askEach, { everyMs: paces.pauseMs, timeoutMs: paces.silenceMaxMs });
  if (granted !== undefined) return granted;
  const answers = [...obstacles].map(([url, obstacle]) => `${url}: ${obstacle}`).join('; ');
  throw refusal(
    damage,
    `no other member agreed (${answers}). Start it again when a majority of healthy members runs`,
  );
}

function setAside(
  damage: Damage,
  old: MemberIdentity,
  next: MemberIdentity,
  { config, log }: RepairParts,
): void {
  const { dataDirectory } = config;
  const { group, part } = damage;
  try {
    if (part === 'state' && next.memberId === old.memberId) {
      const kept = setStateAside(
        group === undefined ? dataDirectory : groupDirectory(dataDirectory, group),
        'members',
      );
      log.warn('repairing: this member keeps its journal, and fetches the state of another', {
        group,
        'kept-in': kept,
      });
      return;
    }
    beginReplacement(config, { ...next, replaces: old.memberId });
    log.warn('repairing: this member joins again under a new id, and votes when it has caught up', {
      'old-member-id': old.memberId,
      'member-id': next.memberId,
      'kept-in': join(dataDirectory, DAMAGED_DIRECTORY),
    });
  } catch (error) {
    throw new StartFailure(describeDiskError(toDiskError(dataDirectory, error as Error)));
  }
}

/** @returns the answer, or why there is none */
async function ask(
  url: string,
  { peerTls }: MemberConfig,
  request?: RepairRequest,
): Promise<ClusterFacts | string> {
  const timeoutMs = request === undefined ? JOIN_PACES.answerMs : TRANSPORT_TIMING.handshakeTimeoutMs;
  try {
    return await askCluster(addressOf(url), {
      dialer: peerTls && new SecureDialer(peerTls),
      timeoutMs,
      request,
    });
  } catch (error) {
    return (error as Error).message;
  }
}

function otherUrls({ memberId, acquaintances }: MemberIdentity, { config, members }: RepairParts): string[] {
  const others = [...members, ...acquaintances, ...config.founders].filter(({ id }) => id !== memberId);
  return [...new Set(others.flatMap(({ peerUrls }) => peerUrls))].filter(
    (url) => !config.advertisePeerUrls.includes(url),
  );
}

export function refusal(damage: Damage, reason: string): StartFailure {
  return new StartFailure(
    `${damage.message} This member cannot repair itself: ${reason}. Its files are kept. If no healthy majority is left, see docs/operate/repair.md#damaged-files.`,
  );
}
