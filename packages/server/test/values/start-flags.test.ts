/** The table of spellings at every flag of `synod start` and every setting, which are found by their declared kinds. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { WorkingFlag } from '../../src/base/flags/flag-table.ts';
import { parseGoDuration } from '../../src/base/values/durations.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { flagsWith, type StartFlag } from '../../src/member/config/flags.ts';
import { checkSetting, LIVE_SETTINGS } from '../../src/member/managed/cluster-settings.ts';
import { conflictsOf, type ManagedStart } from '../../src/member/managed/managed-config.ts';
import { accepted, read, refused, warnings } from '../config/read.ts';
import { DURATIONS, NO_DURATIONS, NO_SIZES, SIZES } from './spellings.ts';

const FLAGS = Object.entries<StartFlag>(flagsWith(CAPABILITIES)).filter(
  (entry): entry is [string, WorkingFlag] => entry[1].status === 'works',
);
const SETTINGS = [...FLAGS, ...Object.entries(LIVE_SETTINGS)].filter(([, { scope }]) => scope === 'cluster');

/** With these, the member reads every flag. */
const ALL_ON = {
  'listen-consul-urls': 'http://127.0.0.1:1',
  'listen-dns-urls': 'dns://127.0.0.1:2',
  'listen-s3-urls': 'http://127.0.0.1:3',
  'listen-postgres-urls': 'tcp://127.0.0.1:4',
  'backup-target': '/backups',
  'discovery-token': 'token',
  'discovery-endpoints': 'http://127.0.0.1:5',
  'feature-gates': 'CompactHashCheck=true',
  'election-timeout': '50000',
};

/** Texts that have a duration inside. */
const AROUND: Readonly<Record<string, string>> = {
  'auth-token': 'jwt,sign-method=HS256,priv-key=/key,ttl=',
  'dns-service-ttls': 'api=1s,web=',
};

type Row = readonly [text: string, plain: string, plainer?: string | undefined];

/** Each spelling with the same value in the only form that etcd reads. */
function rowsOf(name: string, { kind, durationsAt }: WorkingFlag): readonly Row[] {
  if (kind === 'size') return SIZES.map(([text, bytes, plainer]) => [text, `${bytes}`, plainer]);
  if (kind === 'milliseconds') return DURATIONS.map(([text, ms]) => [text, `${ms}`]);
  if (kind === 'seconds') return DURATIONS.map(([text, ms]) => [text, `${ms / 1000}`]);
  if (kind === 'duration') return DURATIONS.map(([text, ms]) => [text, `${ms}ms`]);
  if (durationsAt === undefined) return [];
  const before = AROUND[name] ?? assert.fail(`add ${name} to AROUND`);
  return DURATIONS.filter(([text]) => !text.includes(',')).map(([text, ms]) => [
    before + text,
    `${before}${ms}ms`,
  ]);
}

const SOURCES = {
  flag: (given: object) => read(Object.entries(given).map(([name, text]) => `--${name}=${text}`)),
  variable: (given: object) =>
    read('', {
      environment: Object.fromEntries(
        Object.entries(given).map(([name, text]) => [
          `ETCD_${name.toUpperCase().replaceAll('-', '_')}`,
          text,
        ]),
      ),
    }),
  file: (given: object) => read('--config-file=/f', { files: { '/f': JSON.stringify(given) } }),
};

for (const [source, readFrom] of Object.entries(SOURCES))
  test(`every size and duration takes every spelling from a ${source}`, () => {
    for (const [name, flag] of FLAGS) {
      const outcome = (text: string) => {
        const result = readFrom({ ...ALL_ON, [name]: text });
        return result.ok
          ? { meaning: { ...result.config, sharedFlags: {} }, said: result.warnings.join() }
          : { meaning: result.problem.message, said: '' };
      };
      const rows = rowsOf(name, flag);
      for (const [text, plain, plainer] of rows) {
        const { meaning, said } = outcome(text);
        assert.deepEqual(meaning, outcome(plain).meaning, `${name} ${text}`);
        assert.equal(/two meanings\. Write (\w+)/.exec(said)?.[1], plainer, `${name} ${text}`);
      }
      if (rows.length === 0) continue;
      const first = outcome(rows[0]![0]).meaning;
      assert.equal(typeof first, 'object', `${name}: ${first}`);
      assert.notDeepEqual(first, outcome(rows.at(-1)![0]).meaning, `${name} is not read`);
      for (const text of flag.durationsAt ? [] : flag.kind === 'size' ? NO_SIZES : NO_DURATIONS)
        assert.match(String(outcome(text).meaning), /^invalid value .* such as/, `${name} ${text}`);
    }
  });

test('a flag whose name or default tells of a size or duration declares that', () => {
  const undeclared = FLAGS.filter(
    ([name, flag]) =>
      rowsOf(name, flag).length === 0 &&
      (/(bytes|size|time|timeout|interval|ttls?|period|age|duration)$/.test(name) ||
        /^\d+[a-zA-Z]+$/.test(flag.default)),
  );
  assert.deepEqual(undeclared, []);
});

/** How release 0.12 reads the settings that take more than whole numbers or Go's durations. */
function asEarlierRelease(name: string, text: string): number | undefined {
  const [, count, unit] = /^(\d+)([KMGT]iB|d)?$/.exec(text) ?? [];
  if (name === 'upgrade-trial' && unit === 'd') return Number(count) * 86_400_000;
  if (name === 'memory-limit' && unit?.endsWith('iB'))
    return Number(count) * 1024 ** (1 + 'KMGT'.indexOf(unit[0]!));
  if (name in AROUND) return parseGoDuration(text.replace(AROUND[name]!, ''));
  return /^(0x)?[\d_]+$/.test(text) ? Number(text.replaceAll('_', '')) : parseGoDuration(text);
}

test('a setting is stored in a spelling that an earlier release reads as the same value', () => {
  for (const [name, flag] of SETTINGS)
    for (const [text, plain] of rowsOf(name, flag)) {
      const value = asEarlierRelease(name, plain)!;
      if (name === 'certificate-lifetime' && value < 10_000) continue;
      assert.equal(asEarlierRelease(name, checkSetting(CAPABILITIES, name, text)), value, `${name} ${text}`);
    }
  assert.equal(checkSetting(CAPABILITIES, 'memory-limit', '0x20000000'), '536870912');
});

test('two spellings of a value are no difference between members, and no conflict with a setting', () => {
  assert.deepEqual(
    accepted(
      '--quota-backend-bytes=1Gi --election-timeout=1s --auto-compaction-retention=1d --upgrade-trial=7d',
    ).sharedFlags,
    accepted('--quota-backend-bytes=1073741824 --auto-compaction-retention=24h').sharedFlags,
  );
  const conflicts = (text: string) => {
    const flags = new Map([['min-free-bytes', { text, origin: '--min-free-bytes' }] as const]);
    const start = { flags, sources: { capabilities: CAPABILITIES } } as unknown as ManagedStart;
    return conflictsOf(start, { 'min-free-bytes': '1024' }).length;
  };
  assert.deepEqual([conflicts('1KiB'), conflicts('2KiB')], [0, 1]);
});

test('a number without a unit has the unit of its flag', () => {
  const file = (text: string) => ({ files: { '/f': text } });
  const config = accepted('--heartbeat-interval=0100 --auth-token-ttl=90 --auto-compaction-retention=010');
  assert.deepEqual(
    [config.heartbeatMs, config.auth.simpleTokenTtlMs, config.autoCompaction],
    [64, 90_000, { kind: 'periodic', periodMs: 36_000_000 }],
  );
  assert.match(warnings('--heartbeat-interval=0100').join(), /octal number\. Write 64/);
  assert.deepEqual(
    accepted('--config-file=/f', file('auto-compaction-retention: 10')).autoCompaction,
    config.autoCompaction,
  );
  assert.match(
    warnings('--config-file=/f', file('corrupt-check-time: 3600')).join(),
    /Write 3600ns.*or 3600s/,
  );
  assert.match(refused('--config-file=/f', file('upgrade-trial: 7')).message, /a duration such as/);
  for (const line of ['--corrupt-check-time=5', '--heartbeat-interval=1.5ms', '--max-request-bytes=1.5'])
    assert.match(refused(line).message, /^invalid value/);
});

test('the chart’s schema lets the durations through', () => {
  const path = new URL('../../../../deploy/helm/synod/values.schema.json', import.meta.url);
  const { backups } = JSON.parse(readFileSync(path, 'utf8')).properties;
  const pattern = new RegExp(backups.properties.interval.pattern);
  for (const [text] of DURATIONS) assert.match(text, pattern);
  for (const text of NO_DURATIONS) assert.doesNotMatch(text, pattern);
});
