/** Connects a member's other groups to its files, links, log and metrics. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { JOURNAL_DIRECTORY, memberId, type ReplicaStatus, type Transport } from '@synod/consensus';
import type { MemberQuestions } from '@synod/coordination/control/questions.ts';
import { question, StreamNotServed } from '@synod/coordination/control/questions.ts';
import { HASH_ANSWER_MAX_MS } from '@synod/coordination/limits.ts';
import { replicaObserver } from '@synod/runtime/log/replica-log.ts';
import { Damage } from '@synod/runtime/start/damage.ts';
import type { PeerBook } from '@synod/runtime/start/peer-book.ts';
import type { PeerTransport } from '@synod/runtime/transport/peer-transport.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import type { MemberMetrics } from '../base/metrics/member-metrics.ts';
import type { GroupParts } from '../engine/groups/group-parts.ts';
import type { MemberGroups } from '../engine/groups/member-groups.ts';
import { STATE_FILE } from '../engine/storage/lmdb-backend.ts';
import { memberObserver } from './events.ts';
import { openGroupReplica, type ReplicaOwner } from './open-member-replica.ts';
import { openBackendInSteps } from './storage.ts';

/** Its timeout is the election timeout. */
const HOSTS_GROUP = question<string, boolean>('hosts-group', 0);
const HASH_OF_GROUP = question<{ readonly group: string; readonly index: number }, number | undefined>(
  'hash-of-group',
  HASH_ANSWER_MAX_MS,
);

export interface GroupHostParts
  extends ReplicaOwner,
    Pick<GroupParts, 'cluster' | 'settings' | 'log' | 'disk'> {
  readonly peers: PeerBook;
  readonly transport: Transport & Pick<PeerTransport, 'reaches'>;
  readonly members: MemberQuestions;
  readonly onMalformed: (from: string) => void;
  readonly damaged: (damage: Damage) => void;
}

export function groupParts(parts: GroupHostParts): GroupParts {
  const { config, log, cluster, settings, transport } = parts;
  const react = { onMalformed: parts.onMalformed };
  const isLinked = (member: string): boolean => transport.reaches(memberId(member));
  const repair = (damage: Damage): void => {
    const isAlone = cluster.machine.directory.list().length < 2;
    if (config.autoRepair && !config.forceNewCluster && !isAlone) parts.damaged(damage);
  };
  const { periodMs, atStart } = config.corruptionChecks;
  return {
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
        .ask(member, { ...HOSTS_GROUP, timeoutMs: config.electionTimeoutMs }, group)
        .catch((error) => error instanceof StreamNotServed && isLinked(member)),
    reaches: (member) => member === settings.id || isLinked(member),
    openReplica: (request) => openGroupReplica(parts, request),
    openBackend: (directory) =>
      openBackendInSteps(
        { directory, floorBytes: config.diskFloorBytes, acceptsWrongRows: config.forceNewCluster },
        (warning) => log.warn(warning),
      ),
    reportReplica: (to, onFatal) =>
      replicaObserver(to, { ...react, onFatal, onSynced: () => {}, onSnapshot: () => {} }).observe,
    reportMember(group, to, onFatal) {
      const observe = memberObserver(to, parts.peers, { ...react, onFatal }, group);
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
              parts.members.ask(member, HASH_OF_GROUP, { group, index }).catch(() => undefined),
            differs: (group, reason) =>
              repair(new Damage('state', `the group ${group} is damaged: ${reason}`, group)),
          },
  };
}

/** Tells other members and Prometheus about the groups of all processes. */
export function showGroups(groups: MemberGroups, members: MemberQuestions, metrics: MemberMetrics): void {
  members.serve(HOSTS_GROUP, async (group) => {
    await groups.refresh();
    return groups.copyOf(group)?.isHosted === true;
  });
  members.serve(HASH_OF_GROUP, ({ group, index }) => groups.sumAt(group, index));
  addMetrics(metrics, groups);
}

function addMetrics(metrics: MemberMetrics, groups: MemberGroups): void {
  const gauge = (name: string, help: string, read: (status: ReplicaStatus) => number | boolean): void =>
    metrics.families.gauges(name, help, () =>
      groups
        .copies()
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
    () => {
      const down = groups.copies().flatMap(({ name, fault }) => (fault === undefined ? [] : name));
      return groups.records().map(({ name: group }) => [{ group }, Number(down.includes(group))]);
    },
  );
}
