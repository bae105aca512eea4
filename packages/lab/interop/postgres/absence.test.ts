/** A member that cannot run PostgreSQL, and a cluster from which it is removed. */

import assert from 'node:assert/strict';
import { chmodSync, existsSync, globSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { findPrograms } from '../../../server/src/capabilities/postgres/server/programs.ts';
import { SYNOD_MAIN } from '../../harness/paths.ts';
import {
  eventually,
  execute,
  POSTGRES_BIN,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skipLong,
  valueAt,
} from './cluster.ts';

const OPTIONS = { skip: skipLong, timeout: SUITE_TIMEOUT_MS };

const synodAt = ({ endpoint }: PostgresMember, ...words: string[]) =>
  execute(process.execPath, [SYNOD_MAIN, '--endpoints', endpoint, ...words]);

test(
  'PG16 a member that cannot run PostgreSQL serves the rest, and picks it up later',
  OPTIONS,
  async (t) => {
    // Both must vote.
    const cluster = await PostgresCluster.prepare({ memberCount: 2 });
    const place = mkdtempSync(join(tmpdir(), 'synod-programs-'));
    t.after(() => cluster.destroy().finally(() => rmSync(place, { recursive: true })));
    chmodSync(place, 0o755);
    const member = cluster.others(await cluster.start())[0]!;
    const { base } = cluster;
    await valueAt(cluster.url, 'create table notes (note text)');
    async function servesWith(flag: string, cause: RegExp): Promise<void> {
      member.addFlags(flag);
      await member.start();
      await base.synod('put', 'key', 'value');
      await eventually('a commit through it', () =>
        valueAt(member.url, "insert into notes values ('a') returning 1"),
      );
      await eventually('health names the cause', () =>
        base.synod('health').then(
          () => false,
          ({ stdout }) => cause.test(stdout),
        ),
      );
    }
    await member.stop();
    for (const name of ['postgres', 'initdb'])
      writeFileSync(join(place, name), '#!/bin/sh\nwhile [ -e "$0" ]; do sleep 1; done\n', { mode: 0o755 });
    await servesWith(`--postgres-bin=${place}`, /does not run.*--postgres-bin/s);
    assert.equal((await member.stop()).code, 0);

    await servesWith(`--postgres-bin=${place}/bin`, /has no program postgres/);
    await synodAt(member, 'backup', 'create', join(base.directory, 'backups'));
    symlinkSync(
      (await findPrograms({ binDirectory: POSTGRES_BIN, systemUser: undefined })).directory,
      `${place}/bin`,
    );
    await cluster.settled();
    assert.equal(await member.metric('rebuilds_total'), 0);

    await member.stop();
    await servesWith('--postgres-settings=work_men=1MB', /does not accept.*work_men/);
    await member.stop();
    await servesWith('--postgres-settings=session_preload_libraries=absent', /does not accept.*"absent"/);
    await member.stop();
    rmSync(member.pathOf('server'), { recursive: true });
    writeFileSync(member.pathOf('server'), '');
    await servesWith('--postgres-settings=work_mem=1MB', /cannot be used.*remove it/);
    rmSync(member.pathOf('server'));
    await eventually('health is green', () => base.synod('health'));
  },
);

test(
  'PG16 a removed database is gone, and a member that was down cannot bring it back',
  OPTIONS,
  async (t) => {
    const cluster = await PostgresCluster.prepare();
    t.after(() => cluster.destroy());
    const { base } = cluster;
    const [first, second, witness] = cluster.members;
    Object.assign(witness!.options, {
      extraFlags: [
        ...witness!.options.extraFlags.filter((flag) => !flag.includes('postgres')),
        '--witness=true',
      ],
    });
    const servers = [first!, second!];
    for (const member of servers) member.addFlags('--workers=1');
    cluster.spawn();
    const away = await cluster.settled(servers);
    const staying = servers.find((member) => member !== away)!;
    const synod = (...words: string[]) => synodAt(staying, ...words);
    await valueAt(away.url, 'create table old ()');
    await away.kill();
    await cluster.settled([staying]);
    await assert.rejects(synod('disable', 'postgres'), /nothing was changed.*--delete-data/);
    await synod('disable', 'postgres', '--delete-data');
    const isGoneAt = (member: PostgresMember) =>
      eventually(`${member.name} deletes its files`, () => !existsSync(member.pathOf('')));
    await Promise.all([isGoneAt(staying), isGoneAt(witness!)]);
    await assert.rejects(valueAt(staying.url, 'select'), /was removed/);
    await synod('backup', 'create', join(base.directory, 'backups'));

    await away.start();
    await isGoneAt(away);
    await staying.stop();
    await staying.start();
    await cluster.settled(servers);
    for (const { readUrl } of servers) await assert.rejects(valueAt(readUrl, 'table old'), /does not exist/);
    await eventually('health is green', () => synod('health'));
    await synod('backup', 'create', join(base.directory, 'backups'));

    await synod('disable', 'postgres', '--delete-data');
    await eventually('no files are left', () =>
      cluster.members.every((one) => globSync(`${one.pathOf('')}*`).length === 0),
    );
    await eventually('health is green', () => synod('health'));
    await eventually('a member can leave', () => synod('member', 'remove', witness!.id));
  },
);
