/** A rotation of secrets with a real PostgreSQL, which one member cannot run. */
import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import { ManagedMachine, variablesIn } from '../../../server/test/managed/machines.ts';
import { target } from '../../harness/target.ts';

const options = { skip: target.name === 'etcd', timeout: 300_000 };

test(
  'MC13 a member without PostgreSQL holds no rotation up, and lets no old password in',
  options,
  async (t) => {
    const start = async (name: string, ...words: [string, ...string[]]) => {
      const machine = await ManagedMachine.create(t, name);
      // PostgreSQL may run as another user.
      chmodSync(machine.root, 0o755);
      return await machine.start(...words);
    };
    const protocol = target.name === 'synod-paxos' ? 'paxos' : 'raft';
    const m1 = await start('m1', 'init', '--with=postgres', `--consensus=${protocol}`);
    const token = await m1.synod('token create');
    const [, m3] = await Promise.all([start('m2', 'join', token), start('m3', 'join', token)]);
    await m1.synod('health --wait');
    await m3.kill();
    await m3.start('join', `--postgres-bin=${m3.root}/missing`);
    await m3.says(/runs no PostgreSQL/);
    const connectAtM3 = ({ PGPASSWORD, PGSSLROOTCERT }: Record<string, string>) => {
      const place = `${m3.address}:${m3.admin['PGPORT']!.split(',')[0]}`;
      const url = `postgresql://postgres:${PGPASSWORD}@${place}/postgres?sslmode=verify-full&sslrootcert=${PGSSLROOTCERT}`;
      return connectTo(databaseUrl({ url }));
    };
    const old = m3.admin;
    const session = await persistently(() => connectAtM3(old));
    await session.query('select 1');

    const said = await m1.synod(`secrets rotate --now --file=${m1.root}/root.env`);
    assert.doesNotMatch(said, /incomplete/);
    await assert.rejects(session.query('select 1'));
    const renewed = await persistently(() => connectAtM3(variablesIn(`${m1.root}/root.env`)));
    renewed.close();
    await assert.rejects(connectAtM3(old), /password authentication failed/);
  },
);
