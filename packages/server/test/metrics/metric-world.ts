/** A member's metrics, including those of the etcd protocol, with sources and clocks that a test controls. */
import { memberId } from '@synod/consensus';
import { type Alarm, type KeyspaceTally, revision } from '@synod/coordination';
import { EVERYTHING } from '../../../coordination/test/keys/keyspace/everything.ts';
import { SlowRequests } from '../../src/base/log/slow-requests.ts';
import { MemberMetrics } from '../../src/base/metrics/member-metrics.ts';
import {
  CallMetrics,
  CallTimes,
  type CountedCall,
} from '../../src/capabilities/keys/metrics/call-metrics.ts';
import { addEtcdFacts, EtcdMetrics } from '../../src/capabilities/keys/metrics/etcd-metrics.ts';

/** The values of the sources. A test changes them. */
export function metricWorld() {
  return {
    nowMs: 0,
    unixMs: 1_700_000_000_500,
    currentRevision: 7,
    compactRevision: 3,
    authRevision: 4,
    keys: 5,
    keyspace: {
      ranges: 11,
      puts: 12,
      putBytes: 13,
      deletions: 14,
      transactions: 15,
      rowsCompacted: 16,
      runsCompacted: 0,
      compactions: 17,
    } satisfies KeyspaceTally,
    leasesRenewed: 18,
    leasesExpired: 19,
    store: { totalBytes: 8192, usedBytes: 4096 },
    storeBytesMax: 16_384,
    openReads: 2,
    isDefragmenting: true,
    alarms: [{ member: 'bbbb', kind: 'noSpace', isAutomatic: true }] as readonly Alarm[],
    pending: 2,
    failed: 21,
    committed: 41,
    applied: 40,
    replica: {
      lateHeartbeats: 22,
      readRoundsFailed: 23,
      readRoundsSlow: 24,
      sendingSnapshotsTo: ['bbbb'] as readonly string[],
      receivingSnapshotFrom: 'cccc' as string | undefined,
      isRestoring: true,
    },
    watchers: 6,
    slowWatchers: 1,
    watchStreams: 4,
    isLearner: false,
    client: { received: 100, sent: 200 },
    knownMembers: [
      ['aaaa', true],
      ['bbbb', true],
      ['cccc', false],
    ] as readonly (readonly [string, boolean])[],
    peers: [{ peer: 'bbbb', bytesSent: 10, bytesReceived: 20, framesDropped: 3, isConnected: true }],
  };
}

export interface WorldMetrics extends MemberMetrics {
  readonly calls: CallMetrics;
  readonly protocol: EtcdMetrics;
}

export function connectedMetrics(world: ReturnType<typeof metricWorld>, timesCalls = true): WorldMetrics {
  const metrics = new MemberMetrics(
    { memberId: 'aaaa', features: { InitialCorruptCheck: true, CompactHashCheck: false } },
    new SlowRequests({ applyMs: 100, requestMs: 300 }, { warn: () => {} }, () => world.nowMs),
    { nowMs: () => world.nowMs, unixMs: () => world.unixMs },
  );
  const { families, requests } = metrics;
  const calls = new CallMetrics(
    families,
    timesCalls ? new CallTimes(families, () => world.nowMs) : undefined,
  );
  const protocol = new EtcdMetrics(families, (...range) => requests.rangeAnswered(...range));
  addEtcdFacts(families, { alarms: () => world.alarms, clientBytes: () => world.client });
  metrics.connect({
    currentRevision: () => world.currentRevision,
    compactRevision: () => world.compactRevision,
    clusterVersion: () => 1,
    authRevision: () => world.authRevision,
    keys: () => world.keys,
    keyspace: () => world.keyspace,
    leasesRenewed: () => world.leasesRenewed,
    leasesExpired: () => world.leasesExpired,
    storeBytes: () => world.store,
    storeBytesMax: () => world.storeBytesMax,
    openReads: () => world.openReads,
    isDefragmenting: () => world.isDefragmenting,
    proposalsPending: () => world.pending,
    proposalsFailed: () => world.failed,
    committedIndex: () => world.committed,
    appliedIndex: () => world.applied,
    replica: () => world.replica,
    watchers: () => world.watchers,
    slowWatchers: () => world.slowWatchers,
    watchStreams: () => world.watchStreams,
    peers: () => world.peers,
    knownMembers: () => world.knownMembers,
    isLearner: () => world.isLearner,
  });
  return Object.assign(metrics, { calls, protocol });
}

export function aCall(path: string, messagesReceived = 1, messagesSent = 1): CountedCall {
  return { path, begunMs: 0, messagesReceived, messagesSent };
}

/** Metrics in which every family with labels has a sample. */
export function usedMetrics(world = metricWorld()): MemberMetrics {
  const [peer] = world.peers;
  const metrics = connectedMetrics({ ...world, peers: [peer!, { ...peer!, peer: PEER }] });
  const { calls, peers, protocol, requests, applies } = metrics;
  const [put, watch] = [aCall('/etcdserverpb.KV/Put'), aCall('/etcdserverpb.Watch/Watch')];
  calls.callStarted(put, '3.7.0');
  calls.callEnded(put, 0);
  calls.callEnded(watch, 13);
  peers.roundTrip('bbbb', 3);
  peers.disconnected('bbbb');
  peers.receiveFailed('bbbb');
  for (const ok of [true, false]) {
    peers.snapshotSent({ ...SNAPSHOT, kind: 'snapshotSent', to: PEER, ok });
    peers.snapshotReceived({ ...SNAPSHOT, kind: 'snapshotReceived', from: PEER, ok, syncMs: undefined });
  }
  protocol.learnerNotPromoted('it lags');
  protocol.checked('livez', 'serializable_read', true);
  requests.rangeRead(1, true);
  requests.rangeAnswered(EVERYTHING, 1, true);
  applies.entryBegins();
  applies.entryApplied([{ module: 'auth', kind: 'enable' }], [{ kind: 'authChanged', revision: REVISION }]);
  return metrics;
}

const PEER = memberId('00000000000000bb');
const REVISION = revision(1);
const SNAPSHOT = { index: 9, bytes: 100, milliseconds: 250 } as const;

/** Values by name and labels, as written in the text. */
export async function scrape(metrics: MemberMetrics): Promise<ReadonlyMap<string, number>> {
  return samplesIn(await metrics.registry.metrics());
}

export function samplesIn(text: string): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  for (const line of text.split('\n')) {
    if (line === '' || line.startsWith('#')) continue;
    const blank = line.lastIndexOf(' ');
    values.set(line.slice(0, blank), Number(line.slice(blank + 1)));
  }
  return values;
}
