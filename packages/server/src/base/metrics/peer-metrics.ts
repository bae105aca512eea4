/** Traffic between this member and the others: bytes, round trips, snapshots and failures. */
import type { ReplicaEvent } from '@synod/consensus';
import {
  Counts,
  type Distribution,
  Distributions,
  doubling,
  type Labels,
} from '@synod/runtime/metrics/distribution.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';

const ROUND_TRIP_BOUNDS = doubling(0.0001, 16);
const SNAPSHOT_BOUNDS = doubling(0.1, 10);

/** The present state of the link to a peer. */
export interface PeerSource {
  readonly peer: string;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  /** Messages that were dropped, because there was no connection or the queue was full. */
  readonly framesDropped: number;
  readonly isConnected: boolean;
}

/** Snapshots that are being transferred. */
export interface SnapshotSource {
  readonly sendingSnapshotsTo: readonly string[];
  readonly receivingSnapshotFrom: string | undefined;
}

export interface PeerSources {
  readonly peers: () => readonly PeerSource[];
  /** The ids of all present and removed members, this one included. */
  readonly knownMembers: () => readonly (readonly [id: string, isMember: boolean])[];
  readonly replica: () => SnapshotSource;
}

const to = (peer: string): Labels => ({ To: peer });
const from = (peer: string): Labels => ({ From: peer });

export class PeerMetrics {
  private readonly memberId: string;
  private peers: () => readonly PeerSource[] = () => [];
  private readonly roundTrips = new Distributions(ROUND_TRIP_BOUNDS, to);
  private readonly disconnections: Counts;
  private readonly receiveFailures = new Counts(from);
  private readonly snapshotsSent = new Counts(to);
  private readonly snapshotsNotSent = new Counts(to);
  private readonly sendDurations = new Distributions(SNAPSHOT_BOUNDS, to);
  private readonly snapshotsReceived = new Counts(from);
  private readonly snapshotsNotReceived = new Counts(from);
  private readonly receiveDurations = new Distributions(SNAPSHOT_BOUNDS, from);

  constructor(families: MetricFamilies, memberId: string) {
    this.memberId = memberId;
    this.disconnections = new Counts((peer) => this.pair(peer));
    families.histograms(
      'etcd_network_peer_round_trip_time_seconds',
      'Round-trip time to each peer.',
      this.ofPeers(this.roundTrips),
    );
    const counters = [
      [
        'etcd_network_disconnected_peers_total',
        'How often the connection to each peer was lost.',
        this.disconnections,
      ],
      [
        'etcd_network_peer_received_failures_total',
        'Messages from each peer that could not be decoded.',
        this.receiveFailures,
      ],
      ['etcd_network_snapshot_send_success', 'Snapshots that arrived at each peer.', this.snapshotsSent],
      [
        'etcd_network_snapshot_send_failures',
        'Snapshots for each peer that did not arrive.',
        this.snapshotsNotSent,
      ],
      ['etcd_network_snapshot_receive_success', 'Snapshots received from each peer.', this.snapshotsReceived],
      [
        'etcd_network_snapshot_receive_failures',
        'Snapshots from each peer that could not be received.',
        this.snapshotsNotReceived,
      ],
    ] as const;
    for (const [name, help, counts] of counters)
      families.counters(name, help, () => counts.only(this.peerIds()));
    families.histograms(
      'etcd_network_snapshot_send_total_duration_seconds',
      'How long it takes to send a snapshot to each peer, from the first offer on.',
      this.ofPeers(this.sendDurations),
    );
    families.histograms(
      'etcd_network_snapshot_receive_total_duration_seconds',
      'How long it takes to receive a snapshot from each peer, until it is completely on disk.',
      this.ofPeers(this.receiveDurations),
    );
  }

  connect(families: MetricFamilies, { peers, knownMembers, replica: snapshots }: PeerSources): void {
    this.peers = peers;
    const sent = (read: (peer: PeerSource) => number) => () =>
      peers().map((source) => [to(source.peer), read(source)] as const);
    families.counters(
      'etcd_network_peer_sent_bytes_total',
      'Bytes sent to each peer.',
      sent(({ bytesSent }) => bytesSent),
    );
    families.counters(
      'etcd_network_peer_sent_failures_total',
      'Messages to each peer that were dropped: there was no connection, or its queue was full.',
      sent(({ framesDropped }) => framesDropped),
    );
    families.counters('etcd_network_peer_received_bytes_total', 'Bytes received from each peer.', () =>
      peers().map(({ peer, bytesReceived }) => [from(peer), bytesReceived] as const),
    );
    families.gauges('etcd_network_active_peers', 'Whether each peer is connected: 1 or 0.', () =>
      peers().map(({ peer, isConnected }) => [this.pair(peer), isConnected ? 1 : 0] as const),
    );
    families.gauges(
      'etcd_network_known_peers',
      'Members by id, this one included: 1, or 0 if the member was removed.',
      () => knownMembers().map(([id, isMember]) => [this.pair(id), isMember ? 1 : 0] as const),
    );
    families.gauges(
      'etcd_network_snapshot_send_inflights_total',
      'Snapshots that are being sent to each peer.',
      () => snapshots().sendingSnapshotsTo.map((peer) => [to(peer), 1] as const),
    );
    families.gauges(
      'etcd_network_snapshot_receive_inflights_total',
      'Snapshots that are being received from each peer.',
      () => {
        const { receivingSnapshotFrom: peer } = snapshots();
        return peer === undefined ? [] : [[from(peer), 1] as const];
      },
    );
  }

  roundTrip(peer: string, milliseconds: number): void {
    this.roundTrips.observe(peer, milliseconds / 1000);
  }

  disconnected(peer: string): void {
    this.disconnections.add(peer);
  }

  /** A message from a peer could not be decoded. */
  receiveFailed(peer: string): void {
    this.receiveFailures.add(peer);
  }

  snapshotSent({ to: peer, ok, milliseconds }: Extract<ReplicaEvent, { kind: 'snapshotSent' }>): void {
    if (ok) this.sendDurations.observe(peer, milliseconds / 1000);
    (ok ? this.snapshotsSent : this.snapshotsNotSent).add(peer);
  }

  snapshotReceived({
    from: peer,
    ok,
    milliseconds,
  }: Extract<ReplicaEvent, { kind: 'snapshotReceived' }>): void {
    if (ok) this.receiveDurations.observe(peer, milliseconds / 1000);
    (ok ? this.snapshotsReceived : this.snapshotsNotReceived).add(peer);
  }

  /** Removed members are left out, because their ids never return. */
  private peerIds(): ReadonlySet<string> {
    return new Set(this.peers().map(({ peer }) => peer));
  }

  private ofPeers(distributions: Distributions): Iterable<readonly [Labels, Distribution]> {
    return { [Symbol.iterator]: () => distributions.only(this.peerIds())[Symbol.iterator]() };
  }

  private pair(peer: string): Labels {
    return { Local: this.memberId, Remote: peer };
  }
}
