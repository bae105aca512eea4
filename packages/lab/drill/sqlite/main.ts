/** `npm run drill:sqlite`: takes examples/sqlite through kills, a replacement and an upgrade. See docs/internals/drill.md. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '@synod/network/test/until.ts';
import { Command, Option } from 'commander';
import { buildPackage } from '../../harness/install.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { removeData } from '../../harness/remove-data.ts';
import { installApplication, SQLITE_BUGS } from './application.ts';
import { checkReplays, watchMemory } from './costs.ts';
import { Ledger } from './ledger.ts';
import { PATIENCE_MS, SqlCluster, send } from './sql-cluster.ts';

/** With less, the log is not trimmed, and a new member needs no snapshot. */
const MEGABYTES_MIN = 80;
const DOCUMENT_BYTES = 10_000;
const DOCUMENTS_PER_COMMAND = 25;
/** 17 kills. The replacement has three more. */
const VICTIMS = ['follower', 'leader', 'all', 'follower', 'all', 'leader', 'all', 'follower', 'all'] as const;

const command = new Command('npm run drill:sqlite --')
  .option('--megabytes <size>', 'of the database', Number, 1000)
  .addOption(
    new Option('--short', '8 kills, quick elections and the least size').implies({
      megabytes: MEGABYTES_MIN,
    }),
  )
  .addOption(new Option('--consensus <name>').choices(['raft', 'paxos']).default('raft'))
  .addOption(new Option('--plant <bug>', 'build a bug into the example').choices(Object.keys(SQLITE_BUGS)))
  .option('--no-build', 'pack dist/ as it is')
  .parse();
const {
  megabytes,
  consensus,
  short,
  build,
  plant = '',
} = command.opts<{ megabytes: number; consensus: string; short?: true; build: boolean; plant?: string }>();
if (!(megabytes >= MEGABYTES_MIN)) command.error(`error: --megabytes takes at least ${MEGABYTES_MIN}`);

const directory = mkdtempSync(join(tmpdir(), 'synod-drill-sqlite-'));
// Otherwise each start strips the types again.
process.env['NODE_COMPILE_CACHE'] = join(directory, 'compile-cache');
const cluster = new SqlCluster(directory, [
  `--protocol=${consensus}`,
  ...(short ? ['--election-ms=300'] : []),
]);
const ledger = new Ledger(cluster);
const peakMegabytes = watchMemory(cluster.everyMember);
let kills = 0;
let documents = 0;
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => end(1));
try {
  if (build) buildPackage();
  installApplication(directory, SQLITE_BUGS[plant]);
  for (const name of ['a', 'b', 'c']) cluster.members.push(await cluster.create(name));
  await cluster.start(...cluster.members);
  report('started from the installed package');
  await ledger.during(short ? 250 : 50, async () => {
    for (const step of [sendBadRequests, fill, killInTurns, replaceMember, upgrade]) await step();
  });
  for (const member of cluster.members) {
    await ledger.verify(member);
    assert.deepEqual(await cluster.query(member, 'SELECT count(*) AS documents FROM documents'), [
      { documents },
    ]);
  }
  report(
    `each of ${ledger.acknowledged.length} acknowledged transfers is there once at every member, after ${kills} kills and ${cluster.retries} retries`,
  );
  report(checkReplays(cluster.everyMember));
} catch (error) {
  console.error(error, `\nFAILED on ${consensus}; logs in ${directory}`);
  process.exit(1);
}
console.log(`passed on ${consensus}`);
await end(0);

async function sendBadRequests(): Promise<void> {
  for (const [status, route, body] of [
    [404, 'POST /other', {}],
    [400, 'POST /execute', null],
    [400, 'POST /execute', { statements: [['SELECT ?', {}]] }],
    [400, 'POST /execute', { statements: [['DELETE FROM accounts'], ['SELECT * FROM missing']] }],
    [400, 'POST /query', { query: ['DELETE FROM accounts'], stale: true }],
    [413, 'POST /query', { query: ['SELECT ?', 'x'.repeat(2 ** 20)] }],
  ] as const) {
    const answer = await send(cluster.members[0]!, { route, body });
    assert.equal(answer.status, status, answer.text);
  }
}

/** Every byte goes through the log. */
async function fill(): Promise<void> {
  await cluster.execute(['CREATE TABLE documents (text)']);
  const sql = `INSERT INTO documents VALUES ${new Array(DOCUMENTS_PER_COMMAND).fill('(?)')}`;
  const text = (): string => randomBytes(DOCUMENT_BYTES / 2).toString('hex');
  for (const share of [0.25, 0.5, 0.75, 1]) {
    const write = async (): Promise<void> => {
      while (documents * DOCUMENT_BYTES < share * megabytes * 1e6) {
        documents += DOCUMENTS_PER_COMMAND;
        await cluster.execute([sql, ...Array.from({ length: DOCUMENTS_PER_COMMAND }, text)]);
      }
    };
    await Promise.all(Array.from({ length: 4 }, write));
    report(`filled to ${share * megabytes} MB`);
  }
  for (const member of cluster.members) await cluster.query(member, 'SELECT 1');
}

async function killInTurns(): Promise<void> {
  const turns = short ? VICTIMS.slice(0, 3) : VICTIMS;
  for (const whom of turns) {
    const leader = await cluster.leader();
    const follower = cluster.members.filter((member) => member !== leader)[kills % 2]!;
    const victims = { leader: [leader], follower: [follower], all: cluster.members }[whom];
    await Promise.all(victims.map(kill));
    if (whom !== 'all') await ledger.progress();
    await cluster.start(...victims).finally(() => checkReplays(cluster.members));
    await ledger.progress();
  }
  report(`killed and restarted: ${turns.join(', ')}`);
}

async function replaceMember(): Promise<void> {
  const leader = await cluster.leader();
  const lost = cluster.members.find((member) => member !== leader)!;
  await kill(lost);
  await removeData(lost.options.dataDir);
  cluster.members = cluster.members.filter((member) => member !== lost);
  await cluster.request({ route: 'DELETE /members', body: { name: lost.name } });
  const added = await cluster.create('d');
  await cluster.request({ route: 'POST /members', body: { address: added.peerUrl } });

  for (const call of ['sending', 'restoring']) writeFileSync(join(directory, `hold-${call}`), '');
  cluster.spawn(added);
  await cluster.start(await killWhile('sending', cluster.members));
  await cluster.start(await killWhile('restoring', [added]));
  await added.until('it votes', async () =>
    (await cluster.request<{ votes: boolean }[]>({ route: 'GET /members' })).every(({ votes }) => votes),
  );
  cluster.members.push(added);
  report(`replaced ${lost.name} by d, and killed the sender and the receiver of its snapshot`);
}

/** Kills the member whose snapshot the probe holds, and lets later snapshots pass. */
async function killWhile(call: string, members: readonly MemberProcess[]): Promise<MemberProcess> {
  const isHeld = (member: MemberProcess): boolean => member.log().includes(`"call":"${call}"`);
  const victim = await until(`a member is ${call} a snapshot`, () => members.find(isHeld), {
    withinMs: PATIENCE_MS + 1000 * megabytes,
    everyMs: 250,
  });
  await kill(victim);
  rmSync(join(directory, `hold-${call}`));
  return victim;
}

async function upgrade(): Promise<void> {
  const body = { condition: ['SELECT 1 WHERE 0'], statements: [['DELETE FROM accounts']] };
  const tryNewCommand = () => send(cluster.members[0]!, { route: 'POST /execute-if', body });
  cluster.version = 2;
  for (const member of cluster.members) {
    if (member === cluster.members.at(-1))
      assert.match((await tryNewCommand()).text, /INVALID/, 'the new command must wait for the last member');
    assert.equal((await member.stop()).code, 0, member.logTail());
    await cluster.start(member);
    await ledger.progress();
  }
  ledger.isConditional = true;
  await ledger.progress(40);
  assert.match((await tryNewCommand()).text, /found no row/);
  report('upgraded one by one; the new command was refused until all had it');
}

async function kill(member: MemberProcess): Promise<void> {
  assert.equal((await member.kill()).signal, 'SIGKILL', `${member.name} had ended:\n${member.logTail()}`);
  kills++;
}

function report(fact: string): void {
  console.log(`${process.uptime().toFixed(0).padStart(4)} s, peak memory ${peakMegabytes()} MB: ${fact}`);
}

async function end(code: number): Promise<never> {
  await Promise.all(cluster.everyMember.map((member) => member.kill()));
  await removeData(directory);
  process.exit(code);
}
