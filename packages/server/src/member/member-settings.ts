/** What follows from the configuration for every group and every process of a member. */
import { memberId } from '@synod/consensus';
import {
  type CoordinationMachine,
  DEFAULT_LEADER_RANK,
  SHIPPED_PACES,
  WATCH_LIMITS,
} from '@synod/coordination';
import { accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { COMMIT_BYTES } from '@synod/coordination/limits.ts';
import { CLOCK } from '@synod/runtime/time/runtime.ts';
import type { DiskFloor } from '../base/disk/disk-floor.ts';
import { PasswordHasher } from '../base/passwords/password-hasher.ts';
import type { SharedSettings } from '../engine/groups/group-parts.ts';
import type { MemberConfig } from '../host/member-config.ts';
import { eventBytesOf, memoryLimitOf, UNWRITTEN_MEMORY_SHARE } from '../host/memory-limit.ts';
import { isLoginSecret } from '../services/access-keys/secret-seal.ts';
import { COMMAND_OVERHEAD_BYTES } from './limits.ts';
import type { ReplicaOwner } from './open-member-replica.ts';

export function sharedSettings(
  { config, identity, electionTicks }: Omit<ReplicaOwner, 'tuning'>,
  disk: DiskFloor,
  peers: SharedSettings['peers'],
): SharedSettings {
  return {
    id: memberId(identity.memberId),
    clusterId: identity.clusterId,
    clock: CLOCK,
    peers,
    tickMs: config.heartbeatMs,
    electionTimeoutTicks: electionTicks,
    leaseExtensionMs: config.electionTimeoutMs,
    commandBytesMax: config.requestBytesMax + COMMAND_OVERHEAD_BYTES,
    storeBytesMax: config.storeBytesMax,
    strictReconfiguration: config.strictReconfiguration,
    learnersMax: config.learnersMax,
    leaderRank: config.leaderRank ?? DEFAULT_LEADER_RANK,
    isDiskFull: () => disk.ownFigures.some(({ freeBytes, floorBytes }) => freeBytes < floorBytes),
    simpleTokenTtlMs: config.auth.simpleTokenTtlMs,
    paces: {
      ...SHIPPED_PACES,
      commitsBehindMax: (UNWRITTEN_MEMORY_SHARE * memoryLimitOf(config)) / COMMIT_BYTES,
      watchLimits: { ...WATCH_LIMITS, bytesHeldMax: eventBytesOf(config) },
      ...config.paces,
    },
  };
}

export function passwordHasher(config: MemberConfig, machine: CoordinationMachine): PasswordHasher {
  return new PasswordHasher({
    cost: config.auth.bcryptCost,
    isLoginSecret: (user, text) =>
      isLoginSecret(machine.state(accessKeysModule), config.accessKeyPassphrases, user, text),
  });
}
