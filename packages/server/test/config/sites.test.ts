/** `--zone` and `--witness`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accepted, refused } from './read.ts';

test('a zone is a short name', () => {
  assert.equal(accepted('').zone, undefined);
  assert.equal(accepted('--zone=eu-west_1.a').zone, 'eu-west_1.a');
  assert.match(refused(['--zone=north east']).message, /--zone.*letters/);
});

test('a witness has no address for clients, and never wants to lead', () => {
  const config = accepted('--witness --listen-metrics-urls=http://127.0.0.1:2381 --listen-s3-urls=');
  assert.deepEqual(
    [config.listenClientUrls, config.advertiseClientUrls, config.listenExtraUrls],
    [[], [], []],
  );
  assert.equal(config.listenMetricsUrls.length, 1);
  assert.equal(config.leaderRank, 0);
});

test('a flag that contradicts --witness is named', () => {
  const ports = [
    'client',
    'client-http',
    'dashboard',
    'consul',
    'dns',
    'zookeeper',
    'sqs',
    's3',
    'postgres-read',
  ];
  for (const flag of [
    ...ports.map((name) => `--listen-${name}-urls=http://127.0.0.1:1`),
    '--advertise-client-urls=http://127.0.0.1:1',
    '--leader-rank=1',
    '--backup-target=/backups',
    '--force-new-cluster=true',
  ])
    assert.match(
      refused(['--witness', flag]).message,
      new RegExp(`${flag.split('=')[0]} contradicts --witness`),
    );
});
