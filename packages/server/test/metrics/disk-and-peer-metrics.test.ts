/** Metrics of the disk, of the links to other members, and of snapshots. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId } from '@synod/consensus';
import { reportSnapshot } from '../../src/member/events.ts';
import { connectedMetrics, metricWorld, samplesIn, scrape } from './metric-world.ts';
import { scraped } from './scraped.ts';

const PEER = memberId('00000000000000bb');

test('the journal and the store', async () => {
  const metrics = connectedMetrics(metricWorld());
  const { disk } = metrics;
  disk.journalWritten(1_000);
  disk.journalWritten(500);
  disk.journalTimed(1, 4);
  disk.journalTimed(2, 400);
  disk.committed(20);
  disk.defragmented(300);
  disk.viewClosed(40);
  const values = await scrape(metrics);
  assert.equal(values.get('etcd_disk_wal_write_bytes_total'), 1_500);
  assert.equal(values.get('etcd_disk_wal_write_duration_seconds_sum'), 0.003);
  assert.equal(values.get('etcd_disk_wal_fsync_duration_seconds_count'), 2);
  assert.equal(values.get('etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"}'), 1);
  assert.equal(values.get('etcd_disk_backend_commit_duration_seconds_sum'), 0.02);
  assert.equal(values.get('etcd_disk_backend_defrag_duration_seconds_sum'), 0.3);
  assert.equal(values.get('etcd_disk_backend_snapshot_duration_seconds_sum'), 0.04);
});

test('snapshots that were written, sent and received, and failed ones', async () => {
  const [peer] = metricWorld().peers;
  const metrics = connectedMetrics({ ...metricWorld(), peers: [{ ...peer!, peer: PEER }] });
  const { disk, peers } = metrics;
  const facts = { index: 9, bytes: 100 };
  const tell = (event: Parameters<typeof reportSnapshot>[0]) => reportSnapshot(event, disk, peers);
  tell({ kind: 'snapshotWritten', ...facts, milliseconds: 30, encodingMs: 20, syncMs: 10 });
  tell({ kind: 'snapshotSent', ...facts, to: PEER, ok: true, milliseconds: 300 });
  tell({ kind: 'snapshotSent', ...facts, to: PEER, ok: false, milliseconds: 9_000 });
  tell({ kind: 'snapshotSent', ...facts, to: PEER, ok: false, milliseconds: 9_000 });
  tell({ kind: 'snapshotReceived', ...facts, from: PEER, ok: true, milliseconds: 400, syncMs: 50 });
  tell({ kind: 'snapshotReceived', ...facts, from: PEER, ok: false, milliseconds: 900, syncMs: undefined });
  const values = await scrape(metrics);
  const shown = (name: string) => values.get(name);
  assert.equal(shown('etcd_debugging_snap_save_marshalling_duration_seconds_sum'), 0.02);
  assert.equal(shown('etcd_debugging_snap_save_total_duration_seconds_sum'), 0.03);
  assert.equal(shown('etcd_snap_fsync_duration_seconds_sum'), 0.01);
  assert.equal(shown(`etcd_network_snapshot_send_success{To="${PEER}"}`), 1);
  assert.equal(shown(`etcd_network_snapshot_send_failures{To="${PEER}"}`), 2);
  assert.equal(shown(`etcd_network_snapshot_send_total_duration_seconds_sum{To="${PEER}"}`), 0.3);
  assert.equal(shown(`etcd_network_snapshot_receive_success{From="${PEER}"}`), 1);
  assert.equal(shown(`etcd_network_snapshot_receive_failures{From="${PEER}"}`), 1);
  assert.equal(shown(`etcd_network_snapshot_receive_total_duration_seconds_sum{From="${PEER}"}`), 0.4);
  assert.equal(shown('etcd_snap_db_save_total_duration_seconds_sum'), 0.4);
  assert.equal(shown('etcd_snap_db_fsync_duration_seconds_sum'), 0.05);
});

test('a peer has its counters from the start, and removed members are listed', async () => {
  const values = await scrape(connectedMetrics(metricWorld()));
  const pair = (remote: string): string => `{Local="aaaa",Remote="${remote}"}`;
  assert.equal(values.get(`etcd_network_disconnected_peers_total${pair('bbbb')}`), 0);
  assert.equal(values.get('etcd_network_peer_received_failures_total{From="bbbb"}'), 0);
  assert.equal(values.get('etcd_network_snapshot_send_failures{To="bbbb"}'), 0);
  assert.deepEqual(
    ['aaaa', 'bbbb', 'cccc'].map((member) => values.get(`etcd_network_known_peers${pair(member)}`)),
    [1, 1, 0],
  );
});

test('peers: round trips, lost connections and malformed messages', async () => {
  const metrics = connectedMetrics(metricWorld());
  const { peers } = metrics;
  peers.roundTrip('bbbb', 3);
  peers.disconnected('bbbb');
  peers.disconnected('bbbb');
  peers.receiveFailed('bbbb');
  const values = await scrape(metrics);
  assert.equal(values.get('etcd_network_peer_round_trip_time_seconds_sum{To="bbbb"}'), 0.003);
  assert.equal(values.get('etcd_network_disconnected_peers_total{Local="aaaa",Remote="bbbb"}'), 2);
  assert.equal(values.get('etcd_network_peer_received_failures_total{From="bbbb"}'), 1);
});

test('a removed member is no longer shown', async () => {
  const world = metricWorld();
  const metrics = connectedMetrics(world);
  metrics.peers.roundTrip('bbbb', 3);
  metrics.peers.disconnected('bbbb');
  const rows = async () =>
    [...(await scrape(metrics)).keys()].filter(
      (key) => /"bbbb"/.test(key) && !/known_peers|snapshot_send_inf/.test(key),
    );
  assert.ok((await rows()).length > 20);
  world.peers = [];
  assert.deepEqual(await rows(), ['etcd_debugging_server_alarms{server_id="bbbb",alarm_type="NOSPACE"}']);
});

test('scrapes: answered ones by status, and open ones', async () => {
  const { page } = connectedMetrics(metricWorld());
  await scraped(page);
  const values = samplesIn(await scraped(page));
  assert.equal(values.get('promhttp_metric_handler_requests_in_flight'), 1);
  assert.equal(values.get('promhttp_metric_handler_requests_total{code="200"}'), 1);
  assert.equal(values.get('promhttp_metric_handler_requests_total{code="500"}'), 0);

  const broken = connectedMetrics({ ...metricWorld(), knownMembers: undefined as never });
  await assert.rejects(scraped(broken.page), TypeError);
  await assert.rejects(scraped(broken.page), TypeError);
});
