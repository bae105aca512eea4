/**
 * `npm run bench:backup -- [SCALE]`: backs up three real members with 1 GiB of files, a million messages and a database of 500 MB,
 * each times SCALE. It changes 1 % of each and backs up again, harms the backup, restores it, and compares all data. It fails if a
 * promise of docs/operate/backup.md is broken.
 */
import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import { existsSync, globSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { persistently } from '@synod/network/test/until.ts';
import { DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { QueueClient } from '../../../server/test/capabilities/queues/queue-client.ts';
import { restoreFlags } from '../../harness/member-process.ts';
import { removeData } from '../../harness/remove-data.ts';
import { ownBytes } from '../../harness/server-usage.ts';
import { type TargetName, targetNamed } from '../../harness/target.ts';
import { connect, PostgresCluster, valueAt } from '../../interop/postgres/cluster.ts';
import { mebibytes, say, watched } from './watched-command.ts';

const scale = Number(process.argv[2] ?? 1);
assert.ok(scale >= 0.1, 'SCALE is a number from 0.1');
const FILE_BYTES = 1024 * 1024;
const FILES = Math.round(1024 * scale);
const BATCHES = Math.round(1_000 * scale) * 100;
const DATABASE_BYTES = 500e6 * scale;
const ROWS_A_STATEMENT = 20_000;
const QueueUrl = 'mail';
const RANDOM_TEXT =
  'md5(random()::text) || md5(random()::text) || md5(random()::text) || md5(random()::text)';
const TABLE_SUM = "select count(*) || ' ' || sum(hashtext(id || note)) from notes";

interface Served {
  readonly cluster: PostgresCluster;
  readonly s3: DoorClient;
  readonly sqs: QueueClient;
}

/** By name. */
const fileSums = new Map<string, string>();
/** Over all messages that are in the queue. */
let messageSum = 0;
const sumOf = (body: string): number => hash('md5', body, 'buffer').readUInt32BE();

const clusters: PostgresCluster[] = [];
try {
  await measure();
} finally {
  for (const cluster of clusters) await cluster.destroy();
}

async function measure(): Promise<void> {
  const old = await prepare('synod');
  const sql = (text: string) =>
    connect(old.cluster.url).then((connection) => connection.query(text).finally(() => connection.close()));
  await old.cluster.start();
  await fill(old, sql);
  const target = join(old.cluster.base.directory, 'backups');
  const member = old.cluster.members[0]!;
  const backUp = async (what: string, firstBytes?: number): Promise<number> => {
    // Hours pass between real backups. After a checkpoint, the WAL has each changed page in full.
    await sql('checkpoint');
    const before = mebibytes(ownBytes(member.processId));
    const line = ['--endpoints', member.endpoint, 'backup', 'create', target, '-w', 'json'];
    const { output, facts } = await watched(line, member.processId);
    const { bytes, writtenBytes } = JSON.parse(output);
    const share = firstBytes && { '% of the first': ((100 * writtenBytes) / firstBytes).toFixed(1) };
    const sizes = { 'data MiB': mebibytes(bytes), 'written MiB': mebibytes(writtenBytes), ...share };
    say(what, { ...sizes, ...facts, 'member before MiB': before });
    return writtenBytes;
  };
  const firstBytes = await backUp('first backup');

  await inParallel(Math.ceil(FILES / 100), 4, (at) => putFile(old, 100 * at));
  await inParallel(BATCHES / 100, 32, () => Promise.all([takeBatch(old, true), sendBatch(old)]));
  await sql(`update notes set note = ${RANDOM_TEXT} where id / 50 % 100 = 0`);
  const secondBytes = await backUp('after a change of 1 %', firstBytes);
  await sql(`update notes set note = ${RANDOM_TEXT} where id % 100 = 0`);
  await backUp('after a change of every hundredth row', firstBytes);
  const tableSum = await valueAt(old.cluster.url, TABLE_SUM);
  await old.cluster.killAll();
  for (const { options } of old.cluster.members) await removeData(options.dataDir);

  say('verify', (await watched(['backup', 'verify', target])).facts);
  const restored = await prepare('synod-paxos');
  await harm(target, restored.cluster);
  for (const [place, { name }] of restored.cluster.members.entries())
    say(`restore of ${name}`, (await watched(restoreLine(target, restored.cluster, place))).facts);
  const begunMs = performance.now();
  await restored.cluster.start();
  say('start of the restored cluster', { seconds: Math.round((performance.now() - begunMs) / 1000) });
  assert.equal(await valueAt(restored.cluster.url, TABLE_SUM), tableSum);
  for (const [name, sum] of fileSums)
    assert.equal(hash('md5', (await restored.s3.ok(`GET ${name}`)).bytes), sum);
  await inParallel(BATCHES, 64, () => takeBatch(restored, true));
  assert.deepEqual([messageSum, await takeBatch(restored, false)], [0, 0]);
  await watched(['--endpoints', restored.cluster.members[0]!.endpoint, 'files', 'health']);
  say('every file, message and row is the same');
  assert.ok(secondBytes < 0.05 * firstBytes, 'a change of 1 % writes under 5 %');
}

async function prepare(name: TargetName): Promise<Served> {
  // A member that fills its stores as fast as it can must not lose its groups.
  const cluster = await PostgresCluster.prepare({
    target: targetNamed(name),
    extraFlags: ['--election-timeout=5000'],
  });
  clusters.push(cluster);
  const ports: number[] = [];
  for (const member of cluster.members)
    for (const door of ['s3', 'sqs']) {
      ports.push(await cluster.unusedPort());
      member.addFlags(`--listen-${door}-urls=http://127.0.0.1:${ports.at(-1)}`);
    }
  return { cluster, s3: new DoorClient(ports[0]!), sqs: new QueueClient(ports[1]!) };
}

async function fill(served: Served, sql: (text: string) => Promise<unknown>): Promise<void> {
  say('filling', { files: FILES, messages: 10 * BATCHES, 'database MB': DATABASE_BYTES / 1e6 });
  await persistently(() => served.s3.ok('PUT /bucket'));
  await inParallel(FILES, 4, (at) => putFile(served, at));
  await served.sqs.call('CreateQueue', { QueueName: QueueUrl });
  await inParallel(BATCHES, 64, () => sendBatch(served));
  await sql('create table notes (id int primary key, note text)');
  const size = async () =>
    Number(await valueAt(served.cluster.url, "select pg_total_relation_size('notes')"));
  for (let rows = 0; (await size()) < DATABASE_BYTES; rows += ROWS_A_STATEMENT)
    await sql(
      `insert into notes select id, ${RANDOM_TEXT} from generate_series(${rows + 1}, ${rows + ROWS_A_STATEMENT}) id`,
    );
  // Otherwise the work that follows a load would count as a part of the change.
  await sql('vacuum (freeze, analyze) notes');
}

async function putFile({ s3 }: Served, number: number): Promise<void> {
  const content = randomBytes(FILE_BYTES);
  await s3.ok(`PUT /bucket/${number}`, {}, content);
  fileSums.set(`/bucket/${number}`, hash('md5', content));
}

async function sendBatch({ sqs }: Served): Promise<void> {
  const Entries = Array.from({ length: 10 }, (_, at) => ({
    Id: `${at}`,
    MessageBody: randomBytes(100).toString('hex'),
  }));
  assert.equal((await sqs.call('SendMessageBatch', { QueueUrl, Entries })).Successful?.length, 10);
  for (const { MessageBody } of Entries) messageSum += sumOf(MessageBody);
}

/** Receives and deletes up to ten messages. Resolves to their number. */
async function takeBatch({ sqs }: Served, waits: boolean): Promise<number> {
  const question = {
    QueueUrl,
    MaxNumberOfMessages: 10,
    VisibilityTimeout: 3_600,
    WaitTimeSeconds: waits ? 5 : 0,
  };
  const { Messages = [] } = await sqs.call('ReceiveMessage', question);
  const Entries = Messages.map(({ ReceiptHandle }, at) => ({ Id: `${at}`, ReceiptHandle }));
  if (Entries.length > 0) await sqs.call('DeleteMessageBatch', { QueueUrl, Entries });
  for (const { Body } of Messages) messageSum -= sumOf(Body);
  return Messages.length;
}

/** Each harm is undone afterwards. */
async function harm(target: string, cluster: PostgresCluster): Promise<void> {
  const byAge = globSync(join(target, 'packs/*')).sort(
    (one, other) => statSync(one).mtimeMs - statSync(other).mtimeMs,
  );
  // The last backup has written this one, so it needs all of it.
  const pack = byAge.at(-1)!;
  const bytes = readFileSync(pack);
  const { dataDir } = cluster.members[0]!.options;
  for (const [name, change] of Object.entries({
    cut: () => truncateSync(pack, bytes.length - 1),
    flipped: () => writeFileSync(pack, bytes.with(0, bytes[0]! ^ 16)),
    missing: () => rmSync(pack),
  })) {
    change();
    for (const line of [['backup', 'verify', target], restoreLine(target, cluster, 0)])
      assert.ok((await watched(line, undefined, 1)).output.includes(pack), `${line[1]} names the pack`);
    assert.ok(!existsSync(dataDir) && !existsSync(`${dataDir}.part`), 'the restore leaves nothing behind');
    say(`a ${name} pack is named by verify and refused by restore`);
    writeFileSync(pack, bytes);
  }
}

function restoreLine(target: string, cluster: PostgresCluster, place: number): string[] {
  return ['backup', 'restore', target, ...restoreFlags(cluster.members[place]!.options)];
}

async function inParallel(
  count: number,
  atOnce: number,
  work: (at: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(
    Array.from({ length: atOnce }, async () => {
      while (next < count) await work(next++);
    }),
  );
}
