/** docs/reference/configuration.md and the table of flags agree, and both contain every flag of etcd with its default. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { flagNamed, flagsWith, type StartFlag } from '../../src/member/config/flags.ts';

const FLAGS = flagsWith(CAPABILITIES);

const page = readFileSync(new URL('../../../../docs/reference/configuration.md', import.meta.url), 'utf8');
const flags = Object.entries<StartFlag>(FLAGS);

/** Name and default of every flag of etcd. The default is empty if etcd computes it. */
const ETCD_FLAGS = readFileSync(new URL('wire/etcd-flags.tsv', import.meta.url), 'utf8')
  .split('\n')
  .slice(1)
  .filter((line) => line !== '')
  .map((line) => line.split('\t') as [name: string, text: string]);

test('accepts every flag of etcd', () => {
  assert.ok(ETCD_FLAGS.length > 100);
  assert.deepEqual(
    ETCD_FLAGS.map(([name]) => name).filter((name) => flagNamed(FLAGS, name) === undefined),
    [],
  );
});

/** Defaults that etcd's table describes in words. */
const SPELLED_OUT: ReadonlyMap<string, string> = new Map([
  ['data-dir', ''],
  ['max-concurrent-streams', '4294967295'],
]);

test('has etcd’s defaults', () => {
  const differing = ETCD_FLAGS.filter(([, text]) => text !== '')
    .map(([name, text]) => [name, SPELLED_OUT.get(name) ?? text] as const)
    .filter(([name, text]) => FLAGS[flagNamed(FLAGS, name)!].default !== text)
    .map(([name]) => name);
  assert.deepEqual(differing, []);
});

test('lists the flags that etcd’s table lacks', () => {
  const known = new Set(ETCD_FLAGS.map(([name]) => name));
  assert.deepEqual(
    flags
      .filter(([name, { status }]) => !known.has(name) && status !== 'older' && status !== 'gone')
      .map(([name]) => name)
      .sort(),
    [
      'namespace-port-offset',
      'isolated',
      'zone',
      'witness',
      'listen-sqs-urls',
      'sqs-region',
      'sqs-account',
      'sqs-allow-unsigned',
      'sqs-cooldowns',
      'queue-groups',
      'queue-names-in-metrics',
      'access-key-file',
      'listen-s3-urls',
      'listen-webdav-urls',
      's3-region',
      's3-domains',
      'files-allow-anonymous',
      'files-reserve-bytes',
      'listen-dashboard-urls',
      'dashboard-allow',
      'dashboard-hosts',
      'listen-consul-urls',
      'consul-datacenter',
      'consul-kv-max-value-size',
      'consul-kv-prefix',
      'listen-postgres-urls',
      'listen-postgres-read-urls',
      'postgres-bin',
      'postgres-password-file',
      'postgres-settings',
      'postgres-user',
      'postgres-min-free-bytes',
      'postgres-read-memory',
      'postgres-pause-writers',
      'listen-zookeeper-urls',
      'zookeeper-config-file',
      'zookeeper-settings',
      'zookeeper-jaas-file',
      'zookeeper-require-auth',
      'consul-node-meta',
      'consul-client-nodes',
      'consul-check-targets',
      'consul-script-checks',
      'listen-dns-urls',
      'dns-domain',
      'dns-alt-domain',
      'dns-negative-ttl',
      'dns-only-passing',
      'dns-enable-truncate',
      'dns-udp-answer-limit',
      'encrypted-at-rest',
      'dns-a-record-limit',
      'dns-recursors',
      'dns-node-ttl',
      'dns-service-ttls',
      'give-up-groups',
      'update-peer-urls',
      'upgrade-trial',
      'auto-repair',
      'audit-log',
      'leader-rank',
      'backup-target',
      'backup-interval',
      'backup-keep',
      'backup-key-file',
      'backup-verify-period',
      'backup-warning-age',
      'consensus',
      'max-client-connections',
      'max-client-connections-per-address',
      'max-requests-per-second',
      'memory-limit',
      'min-free-bytes',
      'observe',
      'workers',
      'client-cert-allowed-cn',
      'client-cert-ports',
      'config-file',
      'experimental-initial-corrupt-check',
      'experimental-compact-hash-check-enabled',
    ].sort(),
  );
});

test('docs/reference/configuration.md has a row for every working flag, with variable, default and choices', () => {
  const rows = page.split('\n').filter((line) => line.startsWith('| `--'));
  for (const [name, flag] of flags) {
    if (flag.status !== 'works') continue;
    const row = rows.find((line) => line.startsWith(`| \`--${name}\` |`));
    assert.ok(row !== undefined, `--${name} has no row`);
    const [, , variable, defaultText, meaning] = row.split('|').map((cell) => cell.trim());
    assert.equal(variable, `\`ETCD_${name.toUpperCase().replaceAll('-', '_')}\``);
    assert.equal(defaultText, flag.default === '' ? '' : `\`${flag.default}\``, name);
    assert.ok(meaning!.length > 10, name);
    for (const choice of flag.choices ?? []) assert.ok(meaning!.includes(choice) || name === 'logger', name);
  }
});

/** The text for each flag in a table of the page. */
function saidBetween(heading: string, next: string): Map<string, string> {
  const section = page.slice(page.indexOf(`## ${heading}`), page.indexOf(`## ${next}`));
  const said = new Map<string, string>();
  for (const line of section.split('\n').filter((one) => one.startsWith('| `'))) {
    const [, names, instead] = line.split('|').map((cell) => cell.trim());
    for (const [, name] of names!.matchAll(/`([^`]+)`/g)) said.set(name!, instead!);
  }
  return said;
}

for (const [status, heading, next] of [
  ['harmless', 'Flags of etcd that change nothing', 'Flags that etcd removed'],
  ['older', 'Flags that etcd removed', 'Flags that are refused'],
  ['gone', 'Flags that are refused', '`synod dev`'],
] as const)
  test(`docs/reference/configuration.md lists exactly the ${status} flags and their texts`, () => {
    const known = new Map<string, string>();
    for (const [name, flag] of flags) if (flag.status === status) known.set(name, flag.instead);
    assert.deepEqual(saidBetween(heading, next), known);
  });
