/** Turns the events of a member's parts into lines of its log, and passes them on to the metrics. */

import { unreachable } from '@synod/consensus';
import type { CorruptionCheck, CorruptionEvent, MemberEvent } from '@synod/coordination';
import { FIRST_GROUP } from '@synod/coordination/control/member-report.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { SnapshotEvent } from '@synod/runtime/log/replica-log.ts';
import type { TransportObserver } from '@synod/runtime/transport/peer-transport.ts';
import type { DiskMetrics } from '../base/metrics/disk-metrics.ts';
import type { PeerMetrics } from '../base/metrics/peer-metrics.ts';
import { describeMove, howToFree } from '../services/health/log-words.ts';

export function reportSnapshot(
  event: SnapshotEvent,
  disk: Pick<DiskMetrics, 'snapshotWritten' | 'snapshotReceived'>,
  peers: Pick<PeerMetrics, 'snapshotSent' | 'snapshotReceived'>,
): void {
  switch (event.kind) {
    case 'snapshotWritten':
      disk.snapshotWritten(event);
      return;
    case 'snapshotSent':
      peers.snapshotSent(event);
      return;
    case 'snapshotReceived':
      disk.snapshotReceived(event);
      peers.snapshotReceived(event);
      return;
    default:
      unreachable(event);
  }
}

/** @param nameOf gives a member's name by its id */
export function transportObserver(
  log: Log,
  nameOf: (peer: string) => string | undefined,
  metrics: Pick<PeerMetrics, 'roundTrip' | 'disconnected' | 'receiveFailed'>,
): TransportObserver {
  const facts = (peer: string) => ({ peer, name: nameOf(peer) });
  return {
    connected: (peer) => log.info('connected to a peer', facts(peer)),
    disconnected: (peer) => {
      metrics.disconnected(peer);
      log.warn('lost the connection to a peer; trying again', facts(peer));
    },
    refused: (peer, reason) => log.warn(reason, facts(peer)),
    roundTrip: (peer, milliseconds) => metrics.roundTrip(peer, milliseconds),
    malformed: (peer) => metrics.receiveFailed(peer),
  };
}

/**
 * @param known gives a member's name, and a description with its addresses, by its id
 * @param react `onFatal` ends the member
 */
export function memberObserver(
  log: Log,
  known: {
    readonly nameOf: (peer: string) => string | undefined;
    readonly describe: (peer: string) => string;
  },
  react: { readonly onFatal: (reason: string) => void; readonly onMalformed: (from: string) => void },
  group = FIRST_GROUP,
): (event: MemberEvent) => void {
  return (event) => {
    switch (event.kind) {
      case 'malformedCall':
        react.onMalformed(event.from);
        log.warn('a peer sent a call that cannot be read', { from: event.from, detail: event.detail });
        return;
      case 'outOfSpace':
        log.warn(
          'the store is at its quota: raising the alarm, and no member takes more until there is space',
          {
            'stored-bytes': event.storedBytes,
            'quota-bytes': event.storeBytesMax,
            'what-to-do': howToFree(group),
          },
        );
        return;
      case 'peerTooOld':
        log.warn(
          'a member runs an older release than this cluster needs; it gets no data until it is upgraded',
          {
            member: known.nameOf(event.peer) || event.peer,
            'cluster-version': event.clusterVersion,
          },
        );
        return;
      case 'peerReleaseUnknown':
        log.warn(
          'a member does not say which release it runs, and gets no data until it does: it hangs, or has to be upgraded',
          { member: known.nameOf(event.peer) || event.peer },
        );
        return;
      case 'autoCompacted':
        if (event.failure === undefined) log.info('completed auto compaction', { revision: event.upTo });
        else
          log.warn('failed auto compaction; it is tried again', {
            revision: event.upTo,
            reason: event.failure,
          });
        return;
      case 'corruption':
        corruptionLine(log, event.event, (peer) => known.nameOf(peer));
        return;
      case 'movingLeader':
        log.info(`hands leadership over: ${describeMove(event)}`, { to: known.nameOf(event.to) ?? event.to });
        return;
      case 'gaveWay':
        log.warn(
          'gave up the lead, because its heartbeats were answered and its entries were not: look for a network that drops large packets (MTU), or for slow disks at the others',
        );
        return;
      case 'leaderless': {
        const seconds = Math.round(event.leaderlessMs / 1_000);
        log.warn(`no leader for ${seconds} s; a majority of the members must run and reach each other`, {
          unreachable: event.unreachable.map((peer) => known.describe(peer)),
        });
        return;
      }
      case 'notEnrolled':
        // An observer's start acts on it.
        return;
      case 'commitFailed':
        react.onFatal(`the state could not be committed: ${event.detail}`);
        return;
      default:
        unreachable(event);
    }
  };
}

const WHAT_TO_DO =
  'stop the member that differs, run "synod rebuild --data-dir DIR" for its directory, start it, then "synod alarm disarm" (docs/internals/spec/corruption.md)';

const CHECKS: Readonly<Record<CorruptionCheck, string>> = {
  start: 'at start',
  periodic: 'periodic',
  compaction: 'of a compaction',
};

/** Logs what a corruption check found: which members, at which revision, with which hashes, and what to do. */
function corruptionLine(log: Log, event: CorruptionEvent, nameOf: (id: string) => string | undefined): void {
  const named = (id: string): string => `${id} (${nameOf(id) ?? 'unnamed'})`;
  switch (event.kind) {
    case 'hashesDiffer':
      log.warn('members hold different data at one revision', {
        check: CHECKS[event.check],
        revision: event.revision,
        'compact-revision': event.compactedTo,
        hashes: event.sums.map(({ member, sum }) => `${named(member)}: ${sum}`),
        'against-the-majority':
          event.blamed.length === 0 ? 'no hash has a majority' : event.blamed.map(named).join(', '),
        'what-to-do': WHAT_TO_DO,
      });
      return;
    case 'aheadOfLeader':
      log.warn('a member has a later revision than the leader, which has everything that was committed', {
        member: named(event.member),
        revision: event.revision,
        'compact-revision': event.compactedTo,
        'leader-revision': event.leaderRevision,
        'leader-compact-revision': event.leaderCompactedTo,
        'what-to-do': WHAT_TO_DO,
      });
      return;
    case 'differsFromParent':
      log.warn(
        'this observer and its parent hold different data; if that lasts, it fetches everything again',
        {
          parent: named(event.parent),
          revision: event.revision,
        },
      );
      return;
    case 'ownHashChanged':
      log.warn('this member hashed its own data twice at one revision, with different results', {
        member: named(event.member),
        revision: event.revision,
        hashes: [...event.sums],
        'what-to-do': WHAT_TO_DO,
      });
      return;
    case 'notCompared':
      log.warn('a member is left out of a comparison of data', {
        check: CHECKS[event.check],
        member: named(event.member),
        revision: event.revision,
        reason: event.why,
      });
      return;
    case 'hashesEqual':
      log.info('finished corruption check: no difference', {
        check: CHECKS[event.check],
        revision: event.revision,
        'members-compared': event.compared,
        members: event.members,
      });
      return;
    case 'checkFailed':
      log.warn('a corruption check failed; the next one may succeed', {
        check: CHECKS[event.check],
        reason: event.why,
      });
      return;
    default:
      unreachable(event);
  }
}
