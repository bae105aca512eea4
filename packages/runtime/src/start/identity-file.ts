/**
 * `member.json` in the data directory: the identity of this member. It is written before the journal, and only a repair changes it once
 * the member took part in its cluster. So a restart keeps the identity, whatever the flags say by then.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProtocolName } from '@synod/consensus';
import { fromLaterRelease } from '@synod/coordination/state/later-release.ts';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { isClusterFacts, type ListedMember } from '../transport/cluster-question.ts';
import { StartFailure } from './start-failure.ts';

/** Ids have 16 hex digits. */
export interface MemberIdentity {
  readonly memberId: string;
  readonly clusterId: string;
  /** The members before the first entry of the log. They are the same on all members, whenever these joined. */
  readonly founders: readonly ListedMember[];
  /** The members when this one joined. It asks them until it has the list itself. For founders: the founders. */
  readonly acquaintances: readonly ListedMember[];
  /** This member's id before its last repair. */
  readonly replaces?: string;
  /** Only an observer has it. See `ObserverOptions`. */
  readonly observes?: { readonly name: string; readonly protocol: ProtocolName; readonly generation: number };
}

export const IDENTITY_FILE = 'member.json';
const VERSION = 1;
/** An earlier release must not take an observer for a member. */
const OBSERVER_VERSION = 2;

export function hasIdentityFile(directory: string): boolean {
  return existsSync(join(directory, IDENTITY_FILE));
}

/** @returns undefined if there is no file @throws StartFailure if it cannot be read */
export function readIdentityFile(directory: string): MemberIdentity | undefined {
  const path = join(directory, IDENTITY_FILE);
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new StartFailure(`${path} cannot be read: ${(error as Error).message}`);
  }
  const identity = parsed(text);
  if (typeof identity === 'number')
    throw new StartFailure(`${path} ${fromLaterRelease({ format: identity })}.`);
  if (identity === undefined)
    throw new StartFailure(
      `${path} does not say who this member is. Restore this member from the others: stop it, remove it from the cluster, empty its data directory and add it again as a new member.`,
    );
  return identity;
}

/** The file is durable when this returns. */
export function writeIdentityFile(directory: string, identity: MemberIdentity, name = IDENTITY_FILE): void {
  const version = identity.observes === undefined ? VERSION : OBSERVER_VERSION;
  const text = JSON.stringify({ version, ...identity }, undefined, 2);
  writeWhole(join(directory, name), `${text}\n`);
}

/** A number is the format of a later release. */
function parsed(text: string): MemberIdentity | number | undefined {
  try {
    const { version, memberId, clusterId, founders, acquaintances, replaces, observes } = JSON.parse(text);
    if (version > OBSERVER_VERSION) return Number(version);
    const isSound =
      (version === OBSERVER_VERSION ? Number.isSafeInteger(observes.generation) : version === VERSION) &&
      /^[0-9a-f]{16}$/.test(memberId) &&
      isClusterFacts({ protocol: observes?.protocol ?? 'raft', clusterId, founders, members: acquaintances });
    return isSound
      ? {
          memberId,
          clusterId,
          founders,
          acquaintances,
          ...(replaces && { replaces }),
          ...(observes && { observes }),
        }
      : undefined;
  } catch {
    return undefined;
  }
}
