/** Connects a member's other groups to its files, links, log and metrics. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { JOURNAL_DIRECTORY, memberId, type ReplicaStatus } from '@synod/consensus';
import type { CoordinationMember, CoordinationMemberParts } from '@synod/coordination';
import { HASH_ANSWER_MAX_MS } from '@synod/coordination/limits.ts';
import type { DiskFloor } from '../disk/disk-floor.ts';
import { groupDirectory } from '../groups/group-directory.ts';
import type { GroupSurroundings } from '../groups/group-surroundings.ts';
import { StreamNotServed } from '../groups/groups-api.ts';
import { HostedGroups } from '../groups/hosted-groups.ts';
import type { MemberCalls } from '../host/member-calls.ts';
import type { Log } from '../log/log.ts';
import type { MemberMetrics } from '../metrics/member-metrics.ts';
import { GroupPlacer } from '../placement/group-placer.ts';
import { STATE_FILE } from '../storage/lmdb-backend.ts';
import type { PeerTransport } from '../transport/peer-transport.ts';
import { Damage } from './damage.ts';
import { memberObserver, replicaObserver } from './events.ts';
import { openGroupReplica, type ReplicaOwner } from './open-member-replica.ts';
import type { PeerBook } from './peer-book.ts';
import { openBackend } from './storage.ts';

const HOSTS_QUESTION = 'hosts-group';
const WORKS_QUESTION = 'group-works';
const HASH_QUESTION = 'hash-of-group';

export interface GroupHostParts extends ReplicaOwner {
  readonly peers: PeerBook;
  readonly log: Log;
  readonly disk: DiskFloor;
  readonly metrics: MemberMetrics;
  readonly transport: PeerTransport;
  readonly members: MemberCalls;
  readonly damaged: (damage: Damage) => void;
}

export function hostGroups(
  parts: GroupHostParts,
  cluster: CoordinationMember,
  settings: CoordinationMemberParts,
): { readonly groups: HostedGroups; readonly placer: GroupPlacer } {
  const { config, log, metrics, transport } = parts;
  const react = { onMalformed: (from: string) => metrics.peers.receiveFailed(from) };
  const isLinked = (member: string): boolean => transport.reaches(memberId(member));
  const repair = (damage: Damage): void => {
    const isAlone = cluster.machine.directory.list().length < 2;
    if (config.autoRepair && !config.forceNewCluster && !isAlone) parts.damaged(damage);
  };
  const { periodMs, atStart } = config.corruptionChecks;
  const around: GroupSurroundings = {
    cluster,
    settings,
    transport,
    disk: parts.disk,
    dataDirectory: config.dataDirectory,
    journalDirectory: config.journalDirectory ?? join(config.dataDirectory, JOURNAL_DIRECTORY),
    log,
    // An older release cannot be asked, and founds groups without asking.
    hosts: (member, group) =>
      parts.members
        .ask<boolean>(member, HOSTS_QUESTION, group, config.electionTimeoutMs)
        .catch((error) => error instanceof StreamNotServed && isLinked(member)),
    worksAt: (member, group) =>
      parts.members
        .ask<boolean>(member, WORKS_QUESTION, group, 3 * config.electionTimeoutMs)
        .catch(() => false),
    reaches: (member) => member === settings.id || isLinked(member),
    openReplica: (request) => openGroupReplica(parts, request),
    openBackend: (directory) =>
      openBackend({ directory, acceptsWrongRows: config.forceNewCluster }, (warning) => log.warn(warning)),
    reportReplica: (to, onFatal) =>
      replicaObserver(to, { ...react, onFatal, onSynced: () => {}, onSnapshot: () => {} }).observe,
    reportMember(to, onFatal) {
      const observe = memberObserver(to, parts.peers, { ...react, onFatal });
      // Every release with groups answers that question once it has opened the group.
      return (event) =>
        event.kind === 'peerReleaseUnknown'
          ? to.info('a member has not opened this group yet', { member: parts.peers.nameOf(event.peer) })
          : observe(event);
    },
    cannotOpen(group, error) {
      if (!(error instanceof Damage)) return;
      // Only a store can be fetched alone. Any other state comes anew with the journal.
      const hasStore = existsSync(join(groupDirectory(config.dataDirectory, group), STATE_FILE));
      repair(
        new Damage(
          hasStore ? error.part : 'journal',
          `the group ${group} cannot be opened: ${error.message}`,
          group,
        ),
      );
    },
    stateChecks:
      periodMs === undefined && !atStart
        ? undefined
        : {
            periodMs,
            // A store that is not repaired must not serve each time that the group is opened again.
            atStart: atStart || !config.autoRepair,
            ask: (member, group, index) =>
              parts.members
                .ask<number | undefined>(member, HASH_QUESTION, { group, index }, HASH_ANSWER_MAX_MS)
                .catch(() => undefined),
            differs(group, reason) {
              groups.takeDown(group, reason);
              repair(new Damage('state', `the group ${group} is damaged: ${reason}`, group));
            },
          },
  };
  const groups = new HostedGroups(around);
  answerForGroups(parts.members, groups);
  addMetrics(metrics, groups);
  return { groups, placer: new GroupPlacer(around, groups, parts.members, config) };
}

function answerForGroups(members: MemberCalls, groups: HostedGroups): void {
  members.serve<string>(WORKS_QUESTION, (group) => groups.catchUp(group));
  members.serve<string>(HOSTS_QUESTION, (group) => groups.partsOf(group) !== undefined);
  members.serve<{ group: string; index: number }>(HASH_QUESTION, ({ group, index }) =>
    groups.partsOf(group)?.check?.sumAt(index),
  );
}

function addMetrics(metrics: MemberMetrics, groups: HostedGroups): void {
  const gauge = (name: string, help: string, read: (status: ReplicaStatus) => number | boolean): void =>
    metrics.families.gauges(name, help, () =>
      groups
        .list()
        .flatMap(({ name: group, status }) =>
          status === undefined ? [] : [[{ group }, Number(read(status))] as const],
        ),
    );
  gauge('synod_group_has_leader', 'Whether a group has a leader.', ({ leader }) => leader !== undefined);
  gauge('synod_group_is_leader', 'Whether this member leads a group.', ({ role }) => role === 'leader');
  gauge(
    'synod_group_committed_index',
    'The last committed entry of a group.',
    ({ commitIndex }) => commitIndex,
  );
  gauge(
    'synod_group_applied_index',
    'The last applied entry of a group.',
    ({ appliedIndex }) => appliedIndex,
  );
  metrics.families.gauges(
    'synod_group_is_down',
    'Whether a fault has taken a group down at this member.',
    () => groups.list().map(({ name: group, fault }) => [{ group }, Number(fault !== undefined)]),
  );
}
