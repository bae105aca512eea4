/** The log of PostgreSQL's group and its files, without a PostgreSQL (docs/internals/spec/postgres.md). */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { type Epoch, logIndex, type MemberId, memberId, type StateImage } from '@synod/consensus';
import { assertStep } from '@synod/coordination/postgres/log/invariants.ts';
import {
  encodeEntry,
  type WalCommand,
  type WalLogState,
} from '@synod/coordination/postgres/log/log-state.ts';
import {
  historyFile,
  parseHistory,
  SEGMENT_BYTES,
  segmentName,
} from '@synod/coordination/postgres/log/positions.ts';
import { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { CLOCK } from '@synod/runtime/time/waiting.ts';
import { ArchiveService, piecesOf } from '../../../src/capabilities/postgres/backup/archive-service.ts';
import { WalArchive } from '../../../src/capabilities/postgres/log/archive.ts';
import { ArchiveFiles } from '../../../src/capabilities/postgres/log/archive-files.ts';
import { positionOf } from '../../../src/capabilities/postgres/log/archive-image.ts';
import {
  beginning,
  continuedFiles,
  meetingPoint,
} from '../../../src/capabilities/postgres/log/archive-incoming.ts';
import { isUnfinishedRecord } from '../../../src/capabilities/postgres/log/wal-tail.ts';
import {
  ArchiveFetcher,
  type FetcherParts,
} from '../../../src/capabilities/postgres/roles/archive-fetcher.ts';
import { type ArchiveRequest, sendRound } from '../../../src/capabilities/postgres/roles/archive-source.ts';
import { MessageStream } from '../../../src/capabilities/postgres/wire/message-stream.ts';
import { MemberCalls } from '../../../src/host/member-calls.ts';

const ONE = memberId('0000000000000001');
const TWO = memberId('0000000000000002');
/** Above 32 bits. */
const START = 300 * SEGMENT_BYTES;
const BASE = { bytes: 4, timeline: 1, startLsn: START, endLsn: START + 2, takenAtMs: 0 };
const DATABASE = {
  founding: 1,
  systemId: '7',
  major: 19,
  platform: 'any',
  foundedLsn: BASE.endLsn,
  isRestored: false,
  capacities: {},
  timelines: [{ id: 1, startLsn: 0 }],
};

class TestLog {
  readonly listeners = new Set<() => void>();
  readonly archive: WalArchive;

  constructor(context: TestContext, directory = mkdtempSync(join(tmpdir(), 'synod-archive-'))) {
    const changed = (): void => {
      for (const listener of this.listeners) listener();
    };
    this.archive = new WalArchive(directory, { changed, failed: assert.ifError });
    context.after(async () => {
      await this.archive.files.written();
      rmSync(directory, { recursive: true, force: true });
    });
  }

  commit(payload: Uint8Array): void {
    this.archive.apply([
      { index: logIndex(this.archive.appliedIndex + 1), epoch: 1 as Epoch, kind: 'command', payload },
    ]);
  }

  add(reign: number, command: WalCommand, text = ''): this {
    this.commit(encodeEntry({ reign, command, bytes: Buffer.from(text, 'latin1') }));
    return this;
  }

  found(wal: string, copy = 'base'): this {
    this.add(1, { kind: 'takeover', member: ONE }).add(1, { kind: 'seed', offset: 0 }, copy);
    return this.add(1, {
      kind: 'found',
      database: DATABASE,
      base: { ...BASE, bytes: copy.length },
      lsn: START,
    }).add(1, { kind: 'wal', lsn: START }, wal);
  }

  get wal(): string {
    const { files, state } = this.archive;
    let text = '';
    while (START + text.length < state.endLsn)
      text += files.readWal(state.database!, START + text.length, state.endLsn).bytes;
    return text;
  }
}

const timeline = (id: number, offset: number) =>
  ({ kind: 'timeline', id, lsn: START + offset, capacities: {} }) as const;

test('PG3 repetitions, gaps and entries of an ended reign have no effect', (context) => {
  const log = new TestLog(context).found('abc');
  log.add(1, { kind: 'wal', lsn: START }, 'again').add(1, { kind: 'wal', lsn: START + 4 }, 'gap');
  log.add(2, { kind: 'takeover', member: TWO }).add(2, { kind: 'takeover', member: ONE });
  log.add(2, { kind: 'wal', lsn: START + 3 }, 'before its timeline').add(2, timeline(2, 4), 'gap');
  log.add(2, timeline(2, 2), 'X\0\0').add(1, { kind: 'wal', lsn: START + 5 }, 'late');
  assert.equal(log.wal, 'abX\0\0');
  assert.equal(log.archive.state.primary, TWO);
});

test('PG1 a reign does not take the WAL of its successor for its own', async (context) => {
  const log = new TestLog(context).found('abc');
  let isConnected = true;
  const submit = (payload: Uint8Array): boolean => {
    if (isConnected) log.commit(payload);
    return true;
  };
  const reign = (await Reign.claim(
    { ...log, self: ONE, clock: CLOCK, replica: { submit, read: (done) => done(undefined) } },
    1,
  ))!;
  context.after(() => reign.end());
  reign.proposeWal(timeline(2, 3), Buffer.from('d'));
  isConnected = false;
  reign.proposeWal({ kind: 'wal', lsn: START + 4 }, Buffer.from('e'));
  log.add(3, { kind: 'takeover', member: TWO }).add(3, timeline(3, 4), 'XYZ');
  assert.equal(reign.acceptedLsn, START + 4);
  assert.equal(await new Promise((resolve) => reign.confirm(resolve)), false);
});

test('an undo reads what it was offered, although a new base copy has replaced that', async (context) => {
  const { archive } = new TestLog(context).found('first'.padEnd(SEGMENT_BYTES + 2, '\0'));
  const members = new MemberCalls(ONE, { serve() {}, travelMs: () => 0 } as never);
  const replica = { read: (done: () => void) => done() };
  const parts = { self: ONE, archive, replica, disk: { figures: () => ({}) } };
  const { read } = new ArchiveService(
    { members, calls: { serve() {} }, config: {} } as never,
    () => parts as never,
  );
  const [offer] = await members.ask<null, never[]>(ONE, { name: 'postgres-offer', timeoutMs: 60_000 }, null);
  await archive.adoptBase('next.base', { ...BASE, startLsn: START + SEGMENT_BYTES }, 0);
  assert.equal(archive.content.firstLsn, START + SEGMENT_BYTES);
  assert.match(String((await piecesOf(read, offer!, { from: START, to: START + 5 }).next()).value), /first/);
});

test('a takeover drops a founding that is not complete, with its files', async (context) => {
  const { archive } = new TestLog(context).found('a').add(2, { kind: 'takeover', member: TWO });
  await archive.close();
  assert.equal(archive.state.database, undefined);
  assert.deepEqual(readdirSync(archive.files.directory), ['manifest.json']);
});

test('an image is unaffected by a later timeline and base copy, and survives a restart of its receiver', async (context) => {
  const source = new TestLog(context).found('abcdef');
  const image = source.archive.capture();
  source.add(2, { kind: 'takeover', member: TWO }).add(2, timeline(2, 3), 'XYZ');
  await source.archive.adoptBase('other.base', BASE);
  const { archive } = new TestLog(context);
  const restore = archive.beginRestore(image.index);
  for (let piece = image.next(); piece !== undefined; piece = image.next())
    for (const byte of piece) restore.write(Uint8Array.of(byte));
  await promisify(restore.finish)();
  const restarted = new TestLog(context, archive.files.directory);
  assert.equal(restarted.wal, 'abcdef');
  assert.equal(restarted.archive.appliedIndex, image.index);
  assert.equal(String(archive.files.read(restarted.archive.content.baseName, 0, 4)), 'base');
});

/** Resolves to the size of the image. */
async function transfer(image: StateImage, { archive }: TestLog): Promise<number> {
  const restore = archive.beginRestore(image.index);
  let bytes = 0;
  for (let piece = image.next(); piece !== undefined; piece = image.next()) {
    restore.write(piece);
    bytes += piece.length;
  }
  image.close();
  await promisify(restore.finish)();
  return bytes;
}

test('PG12 a member that has the database gets only the WAL that it lacks, also across timelines', async (context) => {
  const stored = 'x'.repeat(100_000);
  const source = new TestLog(context).found(`${stored}abc`);
  const laggard = new TestLog(context).found(`${stored}ab`);
  source.add(2, { kind: 'takeover', member: TWO }).add(2, timeline(2, stored.length + 1), 'XYZ');
  const since = await laggard.archive.durablePosition();
  const firstPiece = source.archive.capture(since).next()!;
  for (const other of [new TestLog(context), new TestLog(context).found(stored)]) {
    assert.equal(other.archive.partialImages.fits(firstPiece), false);
    assert.throws(() => other.archive.beginRestore(logIndex(9)).write(firstPiece), /not valid in its place/);
  }
  // A crash after the question does not take the position back.
  const restarted = new TestLog(context, laggard.archive.files.directory);
  assert.equal(restarted.archive.partialImages.fits(firstPiece), true);
  assert.ok((await transfer(source.archive.capture(since), restarted)) < 1_000);
  const { archive, wal } = new TestLog(context, laggard.archive.files.directory);
  assert.equal(wal, `${stored}aXYZ`);
  assert.equal(String(archive.files.read(archive.content.baseName, 0, 4)), 'base');
});

/** Two pieces. */
const COPY = gzipSync(Buffer.alloc(300_000, 'pages'), { level: 0 }).toString('latin1');

/** One attempt of a member to catch up with the first source. Its link breaks after `pieces` messages. */
async function fetchInto(
  { archive }: TestLog,
  sources: Readonly<Record<MemberId, TestLog>>,
  { pieces = Number.POSITIVE_INFINITY, trimmedIndex = 0 } = {},
) {
  const seen = { bytes: 0, problem: '' };
  const open = async (self: MemberId, request: ArchiveRequest) => {
    const [near, far] = duplexPair().map((end) => new MessageStream(end));
    far!.send = async (bytes) => void far!.stream.write(bytes);
    await sendRound({ archive: sources[self]!.archive, self }, request, far!);
    const next = async () => {
      if (pieces-- === 0) throw new Error('the link broke');
      const piece = await near!.next();
      seen.bytes += piece.body.length;
      return piece;
    };
    return [await near!.nextJson(), { next, stream: near!.stream }];
  };
  const failed = Promise.withResolvers<string>();
  const fetcher = new ArchiveFetcher({
    ...{ self: 'recruit', archive, peers: { open }, stopped: new AbortController().signal },
    replica: { status: () => ({ trimmedIndex }) },
    disk: { figures: () => ({ freeBytes: 2 ** 40 }) },
    log: { info() {}, warn: failed.resolve },
  } as unknown as FetcherParts);
  void fetcher.position(memberId(Object.keys(sources)[0]!));
  seen.problem = (await Promise.race([failed.promise, fetcher.ended()])) ?? '';
  return seen;
}

test('PG12 a transfer resumes after a broken link, restarts, a new base copy and a new leader', async (context) => {
  const [first, second] = [new TestLog(context).found('abc', COPY), new TestLog(context).found('abc', COPY)];
  const { directory } = new TestLog(context).archive.files;
  const restarted = (): TestLog => new TestLog(context, directory);
  assert.match((await fetchInto(restarted(), { [ONE]: first }, { pieces: 1 })).problem, /link broke/);
  await first.archive.adoptBase('newer.base', BASE);
  second.add(2, { kind: 'takeover', member: TWO }).add(2, timeline(2, 2), 'XY');
  const { bytes, problem } = await fetchInto(restarted(), { [TWO]: second, [ONE]: first });
  assert.equal(problem, '');
  assert.ok(bytes < COPY.length / 2);
  second.add(2, { kind: 'wal', lsn: START + 4 }, 'Z');
  const recruit = restarted();
  assert.ok((await transfer(second.archive.capture(recruit.archive.incoming!.position), recruit)) < 1_000);
  const { archive, wal } = restarted();
  assert.equal(wal, 'abXYZ');
  assert.ok(archive.files.read(archive.content.baseName, 0, COPY.length).toString('latin1') === COPY);
});

test('a source keeps the files of a transfer only while it goes on', async (context) => {
  const source = new TestLog(context).found('abc', COPY);
  const { archive } = source;
  await fetchInto(new TestLog(context), { [ONE]: source }, { pieces: 1 });
  const startLsn = START + SEGMENT_BYTES;
  archive.content = { ...archive.content, state: { ...archive.state, endLsn: 2 * START } };
  await archive.adoptBase('newer.base', { ...BASE, startLsn });
  const keptAt = async (nowMs: number) => {
    archive.tidy(nowMs, false);
    await archive.abandon();
    return [archive.hasTwoBaseCopies, archive.content.firstLsn];
  };
  assert.deepEqual(await keptAt(0), [true, START]);
  assert.deepEqual(await keptAt(Number.POSITIVE_INFINITY), [false, startLsn]);
});

test('PG12 a damaged base copy is dropped, and files that a snapshot may continue are not', async (context) => {
  const recruit = new TestLog(context);
  const damaged = new TestLog(context).found('abc', COPY.replace('pages', 'pagez'));
  assert.match((await fetchInto(recruit, { [ONE]: damaged })).problem, /is damaged/);
  const source = new TestLog(context).found('abc', COPY);
  await fetchInto(recruit, { [ONE]: source });
  const firstPiece = source.archive.capture(recruit.archive.incoming!.position).next()!;
  source.add(2, { kind: 'takeover', member: TWO }).add(2, timeline(2, SEGMENT_BYTES), 'X');
  source.archive.content = { ...source.archive.content, firstLsn: START + SEGMENT_BYTES };
  assert.match((await fetchInto(recruit, { [ONE]: source }, { trimmedIndex: 4 })).problem, /being installed/);
  assert.equal(recruit.archive.partialImages.fits(firstPiece), true);
});

test('PG12 a snapshot continues only files that are whole, durable and of its database', (context) => {
  const source = new TestLog(context).found('abcd').archive;
  const { archive } = new TestLog(context);
  const position = positionOf(source.state)!;
  const begun = { ...beginning(ONE, source.content, undefined)!, position };
  const whole = { ...begun, copy: { ...begun.copy!, isVerified: true } };
  const fits = (incoming: typeof begun, change = {}): boolean =>
    continuedFiles({ content: archive.content, incoming }, { ...position, ...change }) !== undefined;
  assert.equal(fits(whole), true);
  assert.equal(fits(begun), false);
  assert.equal(fits({ ...whole, copy: undefined }), false);
  for (const change of [{ lsn: START + 5 }, { lsn: START + 1 }, { timeline: 2 }, { systemId: '8' }])
    assert.equal(fits(whole, change), false, JSON.stringify(change));
  archive.incoming = whole;
  assert.equal(archive.partialImages.fits(source.capture(position).next()!), false);
  // A new leader may need this very member before it can apply what the old one has sent.
  assert.deepEqual(meetingPoint(source.content, { ...position, lsn: START + 9 }), position);
});

test('PG11 slots outlast a takeover, and keep their WAL in the archive and in a snapshot', async (context) => {
  const slots = (number: number, lsn: number) =>
    ({
      kind: 'slots',
      slots: { number, list: [{ name: 's', files: {}, needs: { lsn, transactionId: 7 } }] },
    }) as const;
  const later = { ...BASE, startLsn: START + SEGMENT_BYTES, endLsn: START + SEGMENT_BYTES };
  const source = new TestLog(context).found('abc').add(1, slots(1, START));
  source.add(1, slots(1, later.startLsn)).add(1, slots(3, later.startLsn));
  source.add(2, { kind: 'takeover', member: TWO }).add(1, slots(2, later.startLsn));
  source.add(2, timeline(2, SEGMENT_BYTES), 'XYZ');
  await source.archive.adoptBase(source.archive.content.baseName, later, 0);
  const recruit = new TestLog(context);
  await transfer(source.archive.capture(), recruit);
  assert.deepEqual(recruit.archive.state.slots, slots(1, START).slots);
  assert.equal(recruit.archive.content.firstLsn, START);
  assert.equal(recruit.wal.slice(0, 3), 'abc');
  await source.add(2, slots(2, later.startLsn)).archive.adoptBase('other.base', later, 0);
  assert.equal(source.archive.content.firstLsn, later.startLsn);
});

test('applying touches no file, and readers get bytes from both the file and the queue', async (context) => {
  const log = new TestLog(context).found('abc');
  const { files } = log.archive;
  const fetch = async (from: number): Promise<string> =>
    String(Buffer.from(await files.fetchWal(DATABASE, START + from, START + 6)));
  assert.deepEqual(readdirSync(files.directory), []);
  await files.written();
  log.add(1, { kind: 'wal', lsn: START + 3 }, 'de').add(1, { kind: 'wal', lsn: START + 5 }, 'fg');
  assert.equal(log.wal, 'abcdefg');
  assert.equal(String(files.readWal(DATABASE, START + 4, START + 6).bytes), 'ef');
  assert.equal(await fetch(4), 'ef');
  assert.equal(await fetch(1), 'bcdef');
});

test('PG3 after a write has failed in the background, no sync succeeds', async (context) => {
  const failures: Error[] = [];
  const files = new ArchiveFiles(new TestLog(context).archive.files.directory, (error) =>
    failures.push(error),
  );
  mkdirSync(files.pathOf('taken'));
  files.write('taken', 0, Buffer.of(1));
  await assert.rejects(files.sync(), /EISDIR/);
  await assert.rejects(files.sync(), /EISDIR/);
  assert.equal(failures.length, 1);
});

test('names and histories are those of PostgreSQL', () => {
  assert.equal(segmentName(10, START + 5), '0000000A000000010000002C');
  const timelines = parseHistory('1\t0/3000148\tsome reason\n\n2\t1/00000A00\tanother\n', 4);
  assert.deepEqual(historyFile(timelines, 4), {
    filename: '00000004.history',
    content: '1\t0/3000148\tpromotion\n2\t1/A00\tpromotion\n',
  });
});

test('PG5 a promotion may drop only a record whose end the log lacks', () => {
  const mayDrop = (numbers: Record<number, number>, endLsn: number): boolean =>
    isUnfinishedRecord((lsn) => Buffer.from(Uint32Array.of(numbers[lsn] ?? 0).buffer), {
      fromLsn: 8_000,
      endLsn,
    });
  assert.equal(mayDrop({}, 8_000), true);
  assert.equal(mayDrop({ 8000: 193 }, 8_192), true);
  assert.equal(mayDrop({ 8000: 10_000, 8208: 9_808 }, 16_384), true);
  assert.equal(mayDrop({ 8000: 192 }, 8_192), false);
  assert.equal(mayDrop({ 8000: 10_000 }, 8_100), false);
  assert.equal(mayDrop({ 8000: 10_000, 8208: 40 }, 16_384), false);
});

test('a step that no entry may make fails the invariant that forbids it', (context) => {
  const { state } = new TestLog(context).found('abc').archive;
  const steps: Record<string, Partial<WalLogState>> = {
    'a takeover counts one up': { reign: 3 },
    'the primary changes only by a takeover': { primary: TWO },
    'a database keeps its identity': { database: { ...DATABASE, systemId: '8' } },
    'timelines are added one at a time, and never removed': { database: { ...DATABASE, timelines: [] } },
    'the end of the WAL falls only with a new timeline': { endLsn: START },
  };
  for (const [fact, step] of Object.entries(steps))
    assert.throws(() => assertStep(state, { ...state, ...step }), { message: `it must hold that ${fact}` });
});

test('a failed invariant is thrown, and is not reported as a fault of the disk', (context) => {
  const log = new TestLog(context).found('abc');
  Object.assign(log.archive.state, { database: undefined });
  assert.throws(() => log.add(1, { kind: 'wal', lsn: START + 3 }, 'd'), {
    name: 'AssertionFailure',
    message: 'it must hold that a primary that writes has a database',
  });
});
