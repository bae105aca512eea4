/** What the deletion of a user does to its PostgreSQL role, on real members. */
import assert from 'node:assert/strict';
import { chmodSync, existsSync } from 'node:fs';
import { test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { connectTo, databaseUrl } from '../../src/capabilities/postgres/commands/database-url.ts';
import { ManagedMachine, variablesIn } from './machines.ts';

const skip = !existsSync('/usr/lib/postgresql') && 'it needs the PostgreSQL of Debian';

test('MC18: a deleted user loses its database login, and its role keeps its data', { skip }, async (t) => {
  const machines = await Promise.all(['m1', 'm2', 'm3'].map((name) => ManagedMachine.create(t, name)));
  const [first, ...others] = machines as [ManagedMachine, ...ManagedMachine[]];
  // PostgreSQL may run as another user.
  for (const { root } of machines) chmodSync(root, 0o755);
  await first.start('init', '--with=postgres');
  const token = await first.synod('token create');
  await Promise.all(others.map((one) => one.start('join', token)));
  await first.synod('health --wait');
  const open = async (user: string, password: string, { address, port } = first) => {
    const url = `postgres://${user}:${password}@${address}:${port + 6}/postgres?sslmode=require`;
    const session = await connectTo(databaseUrl({ url }));
    t.after(() => session.close());
    return session;
  };
  const admin = await open('postgres', first.admin['PGPASSWORD']!);
  let files = 0;
  const addUser = async (name: string, flags = ''): Promise<string> => {
    const file = `${first.root}/${files++}.env`;
    await first.synod(`user add ${name} --no-password`);
    await first.synod(`user credentials ${name} --file=${file}${flags}`);
    return variablesIn(file)['PGPASSWORD']!;
  };

  const password = await addUser('shop', ' --password-generation=12');
  const create = `create role shop login password '${password}'`;
  await admin.query(`${create}; create table kept as select 7; alter table kept owner to shop`);
  await assert.rejects(admin.query(create), /already exists/);
  await admin.query("create role own login password 'chosen'");
  const [busy, idle] = [await open('shop', password), await open('shop', password, others[0])];
  const bystander = await open('own', 'chosen');
  const sleeping = assert.rejects(busy.query('select pg_sleep(600)'));
  assert.match((await first.attempt('user delete shop')).stderr, /role shop has lost its password/);
  await Promise.all([sleeping, assert.rejects(idle.query('select 1'))]);
  for (const one of machines) await assert.rejects(open('shop', password, one), /authentication failed/);
  assert.equal(await admin.value('table kept'), '7');
  const next = await addUser('shop');
  assert.notEqual(next, password);

  await first.synod('user add own --no-password');
  assert.match((await first.attempt('user delete own')).stderr, /role own keeps its login/);
  assert.equal(await bystander.value('select 1'), '1');

  // This role stands for a deletion by a client that does not ask for the end of the login.
  await first.synod('user delete shop');
  await admin.query(`alter role shop password '${next}'`);
  await first.synod('role add any');
  await persistently(() => assert.rejects(open('shop', next), /authentication failed/));

  // To judge all these roles takes half a minute, and a deletion must not wait for that.
  const verifier = await admin.value("select rolpassword from pg_authid where rolname = 'own'");
  await admin.query(
    Array.from({ length: 3_000 }, (_, at) => `create role r${at} password '${verifier}'`).join(';'),
  );
  await admin.query(`create role late login password '${await addUser('late')}'`);
  assert.match((await first.attempt('user delete late')).stderr, /role late has lost its password/);

  const log = machines.map(({ process }) => process.said).join();
  assert.match(log, /STATEMENT: +create role shop login password \*{3}/);
  assert.ok(!log.includes(password));
});
