/** Connects recovery to a starting member's journals, and turns its errors into failures of the start. */

import { join } from 'node:path';
import { promisify } from 'node:util';
import { AssertionFailure, type Disk, groupNumber, JOURNAL_DIRECTORY } from '@synod/consensus';
import { beginEmptyAt, type CoordinationMachine } from '@synod/coordination';
import { MemberRecovery } from '@synod/coordination/control/recovery/member-recovery.ts';
import type { GroupIdentity } from '@synod/coordination/control/recovery/recovery-record.ts';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { ConfigurationFault, StartFailure } from '@synod/runtime/start/start-failure.ts';
import { journalFiles } from '@synod/runtime/start/taken-part.ts';
import { EndRecordingDisk } from '@synod/runtime/storage/journal-end.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import { LmdbBackend } from '../engine/storage/lmdb-backend.ts';
import { deleteState, forgetAwaitedState, lackOfState } from '../engine/storage/replaced-state.ts';
import { recoveryFile } from '../services/control/recovery-file.ts';
import { journalOptions, type ReplicaOwner } from './open-member-replica.ts';

/** @throws StartFailure */
export function openRecovery(owner: ReplicaOwner, machine: CoordinationMachine, log: Log): MemberRecovery {
  const { config, identity } = owner;
  const journals = {
    [JOURNAL_DIRECTORY]: config.journalDirectory ?? join(config.dataDirectory, JOURNAL_DIRECTORY),
  };
  const directoryOf = ({ number, name }: GroupIdentity): string =>
    number === 0 ? config.dataDirectory : groupDirectory(config.dataDirectory, name);
  try {
    return new MemberRecovery({
      self: identity.memberId,
      name: config.name,
      protocol: config.protocol,
      machine,
      founders: identity.founders.map(({ id }) => id),
      store: recoveryFile(config.dataDirectory),
      log,
      payloadText: {
        encode: (bytes) => Buffer.from(bytes).toString('base64'),
        decode: (text) => Buffer.from(text, 'base64'),
      },
      lackOfState: (group) => lackOfState(directoryOf(group)),
      deleteState: async (group) => void deleteState(directoryOf(group)),
      makeDirectory: (group) => makeDirectory(directoryOf(group)),
      beginEmpty: (group, index) => beginEmpty(directoryOf(group), index),
      journalOf(group, knownLife) {
        const { number, founders } = group;
        const disk = new EndRecordingDisk(directoryOf(group), journals);
        // The state of another group is compared with its journal when that group opens.
        const state = number === 0 ? machine : { appliedIndex: 0 };
        return {
          ...journalOptions(owner, { group: groupNumber(number), founders, knownLife, disk, machine: state }),
          disk,
        };
      },
    });
  } catch (error) {
    failStart(error as Error);
  }
}

async function beginEmpty(directory: string, index: number): Promise<void> {
  const backend = new LmdbBackend({ directory });
  beginEmptyAt(backend, index);
  await promisify(backend.commit.bind(backend))().finally(() => backend.close());
  forgetAwaitedState(directory);
}

export interface RecoveringMember extends Pick<ReplicaOwner, 'config' | 'identity'> {
  readonly machine: CoordinationMachine;
  readonly disk: Disk;
  readonly awaitsState: boolean;
}

/** Carries out `--force-new-cluster`, and the orders of a recovery. @throws StartFailure (as a rejection) */
export async function recoverAtStart(recovery: MemberRecovery, member: RecoveringMember): Promise<void> {
  try {
    // A member without data founds a cluster as its flags say.
    if (member.config.forceNewCluster && journalFiles(member.disk).length > 0) {
      const obstacle = obstacleOf(member) ?? recovery.forceAlone(member.config.givenUpGroups ?? []);
      if (obstacle !== undefined)
        throw new ConfigurationFault(`--force-new-cluster cannot make a cluster of this member: ${obstacle}`);
    }
    await recovery.beforeOpening();
  } catch (error) {
    failStart(error as Error);
  }
}

export function failStart(cause: Error): never {
  if (cause instanceof StartFailure || cause instanceof AssertionFailure) throw cause;
  throw new StartFailure(cause.message, { cause });
}

function obstacleOf({ identity, machine, awaitsState }: RecoveringMember): string | undefined {
  const remedy = 'Take another member, or restore a backup.';
  const member = machine.directory.member(identity.memberId);
  if (awaitsState) return `its state was set aside and is still to come from the others. ${remedy}`;
  if (machine.directory.standing(identity.memberId) === 'leaving')
    return `it was being removed from the cluster. ${remedy} Or start it without the flag, and run synod recover.`;
  if (member === undefined) return `it was removed from the cluster, or has never got its state. ${remedy}`;
  return member.isLearner
    ? `it is a learner. ${remedy} Or start it without the flag, and run synod recover.`
    : undefined;
}
