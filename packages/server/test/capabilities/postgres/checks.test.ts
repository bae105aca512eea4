/** What the checks of the user's databases conclude, without a PostgreSQL. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FailingSubscriptions } from '../../../src/capabilities/postgres/checks/failing-subscriptions.ts';
import { idleSettingFindings } from '../../../src/capabilities/postgres/checks/idle-settings.ts';
import { lackFindings, misfitAmong } from '../../../src/capabilities/postgres/checks/lacks.ts';
import type { Lack } from '../../../src/capabilities/postgres/checks/need-trials.ts';
import { oldIdFindings } from '../../../src/capabilities/postgres/checks/old-ids.ts';
import type { SqlConnection } from '../../../src/capabilities/postgres/wire/sql-connection.ts';

const database = { oid: '5', name: 'shop', startupName: 'shop', locale: 'C C' };
/** Each letter is a need. */
const lacksOf = (keys: string): Lack[] =>
  [...keys].map((key) => ({ key, kind: 'package', what: key, database, complaint: 'no such file' }));
const standby = (lacks: string, proven: string, isFit = true) => ({
  role: 'standby' as const,
  isFit,
  needs: { lacks: [...lacks].map((key) => ({ key, database: '5' })), proven: [...proven] },
});
const answering = (...rows: string[][]) => ({ query: async () => rows }) as unknown as SqlConnection;

const OF_EARLIER_RELEASE = { role: 'standby', isFit: true } as const;
for (const [title, role, lacks, voters, isMisfit] of [
  ['a voter has what it lacks', 'standby', 'ab', [standby('b', 'a')], true],
  ['all lack the same', 'primary', 'a', [standby('a', ''), standby('a', '')], false],
  ['the other has not tried yet', 'primary', 'a', [standby('', '')], false],
  ['each lacks something else', 'primary', 'a', [standby('b', 'a')], false],
  ['the better one cannot take over', 'standby', 'a', [standby('', 'a', false)], false],
  [
    'a hand-over could reach a standby that is no better',
    'primary',
    'a',
    [standby('', 'a'), standby('a', '')],
    false,
  ],
  ['that standby has stepped back', 'primary', 'a', [standby('', 'a'), standby('a', '', false)], true],
  ['the other runs an earlier release', 'primary', 'a', [OF_EARLIER_RELEASE], false],
] as const)
  test(`a ${role} is ${isMisfit ? 'a' : 'no'} misfit if ${title}`, () => {
    assert.equal(misfitAmong(voters, { lacks: lacksOf(lacks), role }) !== undefined, isMisfit);
  });

test('only what another member has makes health fail, and it is shown first', () => {
  const findings = lackFindings([standby('abcd', 'e')], { lacks: lacksOf('abcde'), role: 'primary' });
  assert.deepEqual(
    findings.map(({ severity }) => severity),
    ['failure', 'warning', 'warning'],
  );
  assert.match(findings[2]!.problem, /It lacks 2 more/);
});

test('the remedy names a restart only if the member has stopped trying', () => {
  const lacks = lacksOf('ab').map((lack) => ({ ...lack, isGivenUp: lack.key === 'b' }));
  assert.deepEqual(
    lackFindings([], { lacks, role: 'standby' }).map(({ remedy }) => /restart the member/.test(remedy)),
    [false, true],
  );
});

test('a setting without effect gets a warning, and one with an effect gets none', () => {
  const idle = (parameters: Record<string, string>): string =>
    idleSettingFindings(parameters, { max_connections: 300 })
      .map(({ problem }) => problem)
      .join();
  assert.match(idle({ max_connections: '100' }), /a primary has had 300/);
  assert.match(idle({ 'pg_stat_statements.max': '9' }), /pg_stat_statements is not preloaded/);
  const fine = {
    max_connections: '300',
    'app.tenant': '1',
    'cron.timezone': 'UTC',
    shared_preload_libraries: 'pg_cron',
  };
  assert.equal(idle(fine), '');
});

test('old ids get a warning long before the stop, but not at the age at which autovacuum freezes them', async () => {
  const severities = async (age: number, freezeAge = 2e8): Promise<string> =>
    (await oldIdFindings(answering(), [{ kind: 'multixact', age, database: 'shop', freezeAge }]))
      .map(({ severity }) => severity)
      .join();
  assert.equal(await severities(2.5e8), '');
  assert.equal(await severities(6e8), 'warning');
  assert.equal(await severities(1.1e9, 1e9), '');
  assert.equal(await severities(2 ** 31 - 3e6), 'failure');
});

test('a subscription fails if its errors go on, and not for one error or one restart', async () => {
  const watch = new FailingSubscriptions();
  const counts = [];
  for (const look of ['0f', '1t', '1f', '1f', '1f', '2f', '3f', '3f', '3f'])
    counts.push((await watch.findings(answering(['1', 'feed', ...look]))).length);
  assert.equal(counts.join(''), '000000110');
});
