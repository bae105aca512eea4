/** The flags for replicated PostgreSQL. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  defaultsForCron,
  type PostgresSettings,
} from '../../../src/capabilities/postgres/settings/settings.ts';
import { accepted, refused } from '../../config/read.ts';

const ON = '--listen-postgres-urls=tcp://127.0.0.1:5432';

const settingsOf = (...given: Parameters<typeof accepted>) =>
  accepted(...given).capabilities['postgres'] as PostgresSettings | undefined;

test('PostgreSQL is off without an address', () => {
  assert.equal(settingsOf(''), undefined);
  assert.deepEqual(settingsOf(ON)?.listenUrls, ['http://127.0.0.1:5432']);
  assert.match(refused('--listen-postgres-urls=tls://127.0.0.1:5432').message, /cert-file/);
  assert.match(refused(`${ON}?sslmode=require`).message, /Use tls:/);
});

test('parameters are read, except those that replication depends on', () => {
  const settings = (text: string): string[] => [ON, `--postgres-settings=${text}`];
  assert.deepEqual(settingsOf(settings("Work_Mem = 8MB; search_path='a, b';"))?.parameters, {
    work_mem: '8MB',
    search_path: 'a, b',
  });
  assert.ok(settingsOf(settings("max_slot_wal_keep_size=1GB;log_line_prefix='%u '")));
  assert.ok(settingsOf(settings('wal_receiver_timeout=5s;archive_app.days=7')));
  for (const text of [
    'FSYNC=off',
    'listen_addresses=*',
    'hba_file=x',
    'include=x',
    'synchronous_standby_names=',
  ])
    assert.match(refused(settings(text)).message, /Synod sets \w+ itself/);
  for (const text of ['wal_level=minimal', 'max_wal_senders=0', 'max_connections=many', 'work_mem'])
    assert.match(refused(settings(text)).message, /must be/);
});

test("pg_cron's jobs get background workers, unless the user has chosen connections", () => {
  const withCron = (more = {}) =>
    defaultsForCron({ shared_preload_libraries: 'auto_explain, pg_cron', ...more });
  assert.deepEqual(withCron(), { 'cron.use_background_workers': 'on', max_worker_processes: '14' });
  assert.equal(withCron({ 'cron.max_running_jobs': '32' })['max_worker_processes'], '41');
  assert.deepEqual(withCron({ 'cron.use_background_workers': 'off' }), {});
  assert.deepEqual(withCron({ 'cron.host': 'db1' }), {});
  assert.deepEqual(defaultsForCron({}), {});
});

test('the password file may come from any editor', () => {
  const flags = [ON, '--postgres-password-file=secret'];
  const files = (content: Uint8Array) => ({ files: { '/home/me/secret': content } });
  for (const encoding of ['utf8', 'utf16le'] as const)
    assert.equal(settingsOf(flags, files(Buffer.from('\ufeffsé cret\r\n', encoding)))?.password, 'sé cret');
  assert.match(refused(flags, files(Buffer.from('\n'))).message, /one line/);
  assert.match(refused(flags).message, /no such file/);
});
