/** The drill of docs/operate/practice-restore.md. A copy of two members runs beside its original. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import { MemberHome } from '../../../server/src/member/managed/member-home.ts';
import type { Access } from '../../harness/everything-on.ts';
import { postgresUrl } from '../../harness/stores/rows.ts';
import { successful, WebClient } from '../../harness/stores/web-client.ts';
import type { Machine } from '../machine.ts';
import { Section } from '../manual.ts';
import { OldDisk } from '../old-disk.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { accessIn, backupWords, joinEmpty } from './managed.ts';
import { initWithApplication } from './stolen-disk.ts';

/** It stands for a publisher of PostgreSQL, and for the service of a health check. */
const SOURCE = { host: '127.0.2.1', port: 5432 };
const TARGET = '/mnt/backups --backup-key-file /mnt/safe/cluster.key';
const NAMESPACE_PASSWORD = 'password-of-the-namespace';
/** Longer than the interval of the check, and than PostgreSQL's pause between two starts of a subscription. */
const WATCH_MS = 6_000;

/** pg_cron has its switch from version 1.6 on. */
const HOLDS_JOBS_BACK = `select case when exists (select from pg_available_extension_versions where name = 'pg_cron' and version = '1.6')
  then current_setting('cron.launch_active_jobs') = 'off' else current_setting('cron.database_name') = 'synod_member' end`;

export const COPY: Drill = {
  init: initWithApplication,
  configure({ founders, machines, plan }) {
    founders[0].settings['consul-check-targets'] = SOURCE.host;
    founders[0].settings['backup-target'] = join(plan.directory, 'backups');
    founders[0].settings['backup-key-file'] = 'cluster.key';
    machines[3]!.settings['workers'] = '1';
  },
  async run(site, operator) {
    const { founders, machines, plan, load } = site;
    const [on] = founders;
    const copies = machines.slice(founders.length) as [Machine, Machine];
    const root = accessIn(on.adminFile);
    const words = backupWords(site, 'backups');
    site.endpoints = founders;
    let sourceCalls = 0;
    const source = createServer((socket) => {
      sourceCalls++;
      socket.destroy();
    });
    await once(source.listen(SOURCE), 'listening');
    cpSync(join(on.dataDir, 'cluster.key'), join(plan.directory, 'cluster.key'));
    const token = await addOutwardData(on, root, operator);
    await until('the original calls its source', () => sourceCalls > 3);
    await load.stop();
    await operator.follow([`synod backup create ${TARGET}`], { on, words });
    // From here on, a call at the source is the copy's.
    await sql(on, root, 'alter subscription feed disable');
    await consul(on, root, 'PUT /v1/agent/check/deregister/source');
    await sleep(WATCH_MS / 2);
    sourceCalls = 0;

    const dialled = await startCopy(site, operator, copies);
    await operator.follow(['synod user credentials shop --file copy-shop.env'], { on: copies[0] });
    const ofCopy = [accessIn(copies[0].adminFile), accessIn(join(plan.directory, 'copy-shop.env'))] as const;
    const ofOriginal = [root, { ...site.access }] as const;
    Object.assign(site.access, ofCopy[1]);
    for (const at of copies) await site.compare(at);
    Object.assign(site.access, ofOriginal[1]);
    await site.work();

    await expectRefused(site, on, ofOriginal, copies);
    await expectRefused(site, copies[0], ofCopy, founders);
    await assert.rejects(consul(copies[0], ofCopy[0], 'GET /v1/acl/token/self', { token }), /403/);
    const inNamespace = `synod --endpoints ${copies[0].host}:2479 --user root:${NAMESPACE_PASSWORD} get a`;
    assert.match(
      (await operator.attempt(inNamespace, { on: copies[0], words: { [inNamespace]: inNamespace } })).stderr,
      /authentication failed/,
    );
    const listed = await operator.attempt(
      'synod backup list /mnt/backups --backup-key-file /var/lib/synod/data/cluster.key',
      { on: copies[0], words },
    );
    assert.match(listed.stderr, /key/);
    assert.notEqual(listed.code, 0);
    assert.deepEqual(await sql(copies[0], ofCopy[0], HOLDS_JOBS_BACK), [['t']]);
    await sql(copies[0], ofCopy[0], 'drop subscription feed');
    await sleep(WATCH_MS);

    const { passphrases, record } = MemberHome.open(on.dataDir)!;
    const secrets = [
      ...passphrases,
      ...[record.setup.clients, record.setup.members].map(({ sealedKey }) => sealedKey),
      ...ofOriginal.flatMap(({ password, postgresPassword }) => [password, postgresPassword!]),
      // It stands beside the key's sealed secret. The id of the application's key is in its messages.
      root.accessKey!.id,
    ];
    await Promise.all(copies.map((machine) => machine.stop()));
    for (const { dataDir } of copies) assert.deepEqual(filesWith(dataDir, secrets), []);
    assert.match(filesWith(join(plan.directory, `disk-of-${on.name}`), secrets).join(), /state\.lmdb/);
    assert.equal(sourceCalls, 0);
    const { backups } = JSON.parse(
      await operator.follow([`synod backup list ${TARGET} -w json`], { on, words }),
    );
    assert.equal(new Set(backups.map(({ clusterId }: { clusterId: string }) => clusterId)).size, 1);
    const own = copies.flatMap(({ host, peerUrl }) => [`${host}:`, new URL(peerUrl).host]);
    const addresses = new Set(readFileSync(dialled, 'utf8').trim().split('\n'));
    assert.deepEqual(
      [...addresses].filter((address) => !own.some((one) => address.startsWith(one))),
      [],
    );
    plan.say(
      `the copy has called only its own ${addresses.size} addresses, and has none of ${secrets.length} secrets`,
    );

    const said = await operator.follow(new Section('practice-restore', 'Rehearse').block('rehearse'), { on });
    assert.match(said, /keys .*znodes.*service.*queues.*files .*tables? in 2 databases.*1 namespace/s);
    assert.match(await operator.follow(['synod health'], { on: founders[2] }), /The last rehearsal was/);
    assert.equal(sourceCalls, 0);
    source.close();
  },
};

/** Resolves to the secret of a token of Consul's. */
async function addOutwardData(on: Machine, root: Access, operator: Operator): Promise<string> {
  const { host, port } = SOURCE;
  await sql(
    on,
    root,
    `create subscription feed connection 'host=${host} port=${port}' publication feed with (connect = false)`,
  );
  await sql(on, root, 'alter subscription feed enable');
  // A role that is created in a LATIN1 database gets such a name.
  await sql(
    on,
    root,
    `create role latin password 'a'; create cast (bytea as text) without function;
    update pg_authid set rolname = '\\x6dfc'::bytea::text where rolname = 'latin'; drop cast (bytea as text)`,
  );
  const body = { Name: 'source', TCP: `${host}:${port}`, Interval: '1s' };
  await consul(on, root, 'PUT /v1/agent/check/register', { body });
  await operator.follow(
    [
      `echo ${NAMESPACE_PASSWORD} > team.password`,
      'synod namespace create team --protocol etcd --port 2479 --root-password-file team.password',
    ],
    { on },
  );
  return JSON.parse(await consul(on, root, 'PUT /v1/acl/token', { body: {} })).SecretID;
}

/** Resolves to the file in which the copy's processes note where they connect. */
async function startCopy(
  site: Site,
  operator: Operator,
  [first, second]: readonly [Machine, Machine],
): Promise<string> {
  const dialled = join(site.plan.directory, 'dialled.log');
  const before = process.env['NODE_OPTIONS'] ?? '';
  process.env['NODE_OPTIONS'] =
    `${before} --import=${import.meta.resolve('../record-connections.ts')}?${encodeURIComponent(dialled)}`;
  const restore = new Section('practice-restore', 'Make a copy').block('--as-copy');
  await operator.follow(restore, { on: first, words: backupWords(site, 'backups') });
  await joinEmpty(second, operator, first);
  process.env['NODE_OPTIONS'] = before;
  assert.match(await operator.follow(['synod health --wait'], { on: first }), /The cluster is isolated/);
  return dialled;
}

/** The directory of one cluster at the members of the other. The tries trust the other's CA, so each refusal is the server's. */
async function expectRefused(
  site: Site,
  from: Machine,
  logins: readonly Access[],
  at: readonly Machine[],
): Promise<void> {
  const directory = join(site.plan.directory, `disk-of-${from.name}`);
  cpSync(from.dataDir, directory, { recursive: true, filter: (path) => !/\/(groups|journal)$/.test(path) });
  const ca = join(at[0]!.dataDir, 'authority.pem');
  const disk = new OldDisk(
    directory,
    logins.map((login) => ({ ...login, tls: { ca } })),
  );
  const outcomes = (await Promise.all(at.map((machine) => disk.tryAt(machine)))).flat();
  assert.deepEqual(
    outcomes.filter(({ refusal }) => refusal === undefined),
    [],
  );
  site.plan.say(
    `the directory of ${from.name} is refused in all ${outcomes.length} tries at the other cluster`,
  );
}

function filesWith(directory: string, texts: readonly string[]): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .flatMap((entry) => (entry.isFile() ? join(entry.parentPath, entry.name) : []))
    .filter((path) => {
      const content = readFileSync(path);
      return texts.some((text) => content.includes(text));
    });
}

async function sql({ addresses }: Machine, access: Access, statement: string): Promise<string[][]> {
  const connection = await connectTo(databaseUrl({ url: postgresUrl([addresses], access) }));
  return connection.query(statement).finally(() => connection.close());
}

async function consul(
  { addresses }: Machine,
  access: Access,
  line: string,
  { token = `root:${access.password}`, body }: { token?: string; body?: object } = {},
): Promise<string> {
  const web = new WebClient(addresses.consul, access);
  const answer = web.send(line, { 'x-consul-token': token }, JSON.stringify(body));
  return (await successful(answer).finally(() => web.close())).text;
}
