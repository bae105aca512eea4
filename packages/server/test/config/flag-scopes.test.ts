/** Which flags are settings, reserved or compared. Clusters store settings by name, so a flag keeps its scope for good. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { flagsWith, type StartFlag } from '../../src/member/config/flags.ts';
import { checkSetting, settingNames } from '../../src/member/managed/cluster-settings.ts';
import { withoutTakenBack } from '../../src/member/managed/managed-config.ts';
import { accepted } from './read.ts';

const namesIn = (text: string): string[] => text.trim().split(/\s+/).sort();

const SETTINGS = namesIn(`
  certificate-lifetime certificate-hosts voters autopilot autopilot-dead-after workers encrypted-at-rest isolated
  backup-target backup-interval backup-keep backup-key-file backup-verify-period backup-warning-age
  dashboard-allow dashboard-hosts strict-reconfig-check auto-repair max-learners heartbeat-interval
  election-timeout initial-election-tick-advance pre-vote snapshot-count quota-backend-bytes min-free-bytes
  auto-compaction-mode auto-compaction-retention max-txn-ops max-request-bytes max-concurrent-streams
  max-client-connections max-client-connections-per-address memory-limit max-requests-per-second
  grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout watch-progress-notify-interval
  auth-token auth-token-ttl bcrypt-cost enable-grpc-gateway cors host-whitelist self-signed-cert-validity
  cipher-suites tls-min-version tls-max-version audit-log feature-gates experimental-initial-corrupt-check
  experimental-compact-hash-check-enabled metrics warning-unary-request-duration upgrade-trial
  corrupt-check-time compact-hash-check-time warning-apply-duration zookeeper-require-auth
  zookeeper-settings consul-datacenter consul-kv-prefix consul-kv-max-value-size consul-client-nodes
  consul-check-targets consul-script-checks dns-domain dns-alt-domain dns-negative-ttl dns-only-passing
  dns-enable-truncate dns-udp-answer-limit dns-a-record-limit dns-recursors dns-node-ttl dns-service-ttls
  sqs-region sqs-account sqs-allow-unsigned sqs-cooldowns queue-names-in-metrics queue-groups s3-region
  s3-domains files-allow-anonymous files-reserve-bytes postgres-settings postgres-min-free-bytes
  postgres-read-memory postgres-pause-writers`);

const RESERVED = namesIn(`
  access-key-file discovery-srv discovery-srv-name discovery-token discovery-endpoints
  discovery-dial-timeout discovery-request-timeout discovery-keepalive-time discovery-keepalive-timeout
  discovery-insecure-transport discovery-insecure-skip-tls-verify discovery-cert discovery-key
  discovery-cacert discovery-user discovery-password initial-cluster-state initial-cluster-token
  client-cert-auth trusted-ca-file auto-tls peer-cert-file peer-key-file peer-client-cert-auth
  peer-client-cert-file peer-client-key-file peer-trusted-ca-file peer-auto-tls`);

const REMEMBERED = namesIn(`
  zone witness wal-dir listen-peer-urls listen-client-urls listen-client-http-urls listen-dashboard-urls
  initial-advertise-peer-urls advertise-client-urls leader-rank namespace-port-offset listen-metrics-urls
  listen-zookeeper-urls listen-consul-urls consul-node-meta listen-dns-urls listen-sqs-urls listen-s3-urls
  listen-webdav-urls listen-postgres-urls listen-postgres-read-urls postgres-bin postgres-user
  cert-file key-file`);

const COMPARED_AT_WITNESSES = namesIn(`
  heartbeat-interval election-timeout quota-backend-bytes auto-compaction-mode auto-compaction-retention
  corrupt-check-time upgrade-trial`);
const COMPARED_AT_OTHERS = namesIn(`
  max-request-bytes encrypted-at-rest max-txn-ops sqs-region sqs-account queue-groups`);
const COMPARED_IF_SERVED = namesIn('consul-datacenter consul-kv-prefix s3-region files-allow-anonymous');

const WORKING = Object.entries<StartFlag>(flagsWith(CAPABILITIES))
  .flatMap(([name, { status }]) => (status === 'works' ? name : []))
  .sort();

function refusedWith(message: RegExp, text: string): string[] {
  return WORKING.filter((name) => {
    try {
      checkSetting(CAPABILITIES, name, text);
      return false;
    } catch (error) {
      return message.test((error as Error).message);
    }
  });
}

test('a managed cluster replicates these settings', () => {
  assert.deepEqual(settingNames(CAPABILITIES).sort(), SETTINGS);
});

test('a managed cluster reserves these flags, and all others belong to one member', () => {
  assert.deepEqual(refusedWith(/takes care of/, ''), RESERVED);
  assert.deepEqual(
    refusedWith(/belongs to one member/, ''),
    WORKING.filter((name) => !SETTINGS.includes(name) && !RESERVED.includes(name)),
  );
});

test('a managed member remembers these flags', () => {
  const empty = new Map(WORKING.map((name) => [name as 'name', { text: '', origin: name }]));
  const kept = withoutTakenBack(flagsWith(CAPABILITIES), empty);
  assert.deepEqual(
    [...empty.keys()].filter((name) => !kept.has(name)),
    REMEMBERED,
  );
});

test('a path in a setting is absolute', () => {
  assert.deepEqual(refusedWith(/must be absolute/, 'a/b'), ['audit-log', 'backup-key-file', 'backup-target']);
  for (const [name, text] of [
    ['audit-log', 'stdout'],
    ['audit-log', ''],
    ['backup-key-file', 'cluster.key'],
    ['backup-target', 's3://backups/a'],
    ['backup-target', '/mnt/backups'],
  ] as const)
    checkSetting(CAPABILITIES, name, text);
});

test('members compare these flags', () => {
  const compared = (line: string) => Object.keys(accepted(line).sharedFlags ?? {}).sort();
  const usual = [...COMPARED_AT_WITNESSES, ...COMPARED_AT_OTHERS].sort();
  assert.deepEqual(compared('--witness'), COMPARED_AT_WITNESSES);
  assert.deepEqual(compared(''), usual);
  assert.deepEqual(
    compared('--listen-consul-urls=http://127.0.0.1:1 --listen-s3-urls=http://127.0.0.1:2'),
    [...usual, ...COMPARED_IF_SERVED].sort(),
  );
});
