/** Turns the events of a replica into lines of a log. */
import type { Observer, ReplicaEvent } from '@synod/consensus';
import type { Log } from './log.ts';
import { Thinning } from './thinning.ts';

/** A failed snapshot is tried again for as long as its cause lasts, so its lines are thinned. */
const FAILURE_LINE_INTERVAL_MS = 60_000;

export type SnapshotEvent = Extract<
  ReplicaEvent,
  { kind: 'snapshotWritten' | 'snapshotSent' | 'snapshotReceived' }
>;

/** @param react `onFatal` ends the member; the others are for the metrics */
export function replicaObserver(
  log: Log,
  react: {
    readonly onFatal: (reason: string) => void;
    readonly onSynced: (bytes: number) => void;
    /** A snapshot was written, sent or received, or could not be. */
    readonly onSnapshot: (event: SnapshotEvent) => void;
    readonly onMalformed: (from: string) => void;
  },
): Observer {
  const failures = new Thinning({
    intervalMs: FAILURE_LINE_INTERVAL_MS,
    nowMs: () => performance.now(),
    kindsMax: 100,
  });
  return {
    observe(event: ReplicaEvent) {
      const { kind, ...facts } = event;
      switch (event.kind) {
        case 'synced':
          react.onSynced(event.bytes);
          return;
        case 'recovered':
          log.info('recovered the journal', { ...facts, milliseconds: Math.round(event.milliseconds) });
          if (event.tornBytes > 0)
            log.warn('cut an unfinished last write off the journal; nothing acknowledged was in it', {
              bytes: event.tornBytes,
            });
          return;
        case 'roleChanged':
          log.info(`is now ${event.role}`, facts);
          return;
        case 'trimmed':
          log.debug('trimmed the log', facts);
          return;
        case 'snapshotWritten':
          react.onSnapshot(event);
          log.info('wrote a snapshot', rounded(facts));
          return;
        case 'snapshotSent':
          react.onSnapshot(event);
          if (event.ok) log.info('sent a snapshot', rounded(facts));
          else if (failures.admit(event.to) !== undefined)
            log.warn('could not send a snapshot; it is tried again', rounded(facts));
          return;
        case 'snapshotFailed':
          if (failures.admit(kind) !== undefined)
            log.warn(
              `A snapshot for a lagging member failed, because ${event.reason} This member goes on, and tries again.`,
            );
          return;
        case 'snapshotReceived':
          react.onSnapshot(event);
          if (event.ok) log.info('received a snapshot', rounded(facts));
          else log.warn('could not receive a snapshot; it is tried again', rounded(facts));
          return;
        case 'stateRegained':
          log.info('took the state of another member in the place of the one that was set aside', facts);
          return;
        case 'malformedMessage':
          react.onMalformed(event.from);
          log.warn('a peer sent a message that cannot be read', facts);
          return;
        case 'membershipChanged': {
          const { voters, outgoingVoters, learners } = event.membership;
          log.info('the membership changed', {
            voters,
            'outgoing-voters': outgoingVoters,
            learners,
            index: event.index,
          });
          return;
        }
        case 'fatal':
          react.onFatal(event.reason);
      }
    },
  };
}

/** Rounds milliseconds, whose fractions are of no use in a log. */
function rounded<Facts extends object>(facts: Facts): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(facts).map(([name, value]) => [
      name,
      typeof value === 'number' && /(milliseconds|Ms)$/.test(name) ? Math.round(value) : value,
    ]),
  );
}
