/** The decisions of a major upgrade, without a PostgreSQL (docs/internals/spec/postgres.md). */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { type Entry, type Epoch, logIndex, memberId } from '@synod/consensus';
import {
  EMPTY_STATE,
  encodeEntry,
  stateAfter,
  type WalCommand,
  type WalEntry,
} from '@synod/coordination/postgres/log/log-state.ts';
import { SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import fc from 'fast-check';
import { outcomeOf } from '../../../src/capabilities/postgres/commands/upgrade.ts';
import { WalArchive } from '../../../src/capabilities/postgres/log/archive.ts';
import { positionOf } from '../../../src/capabilities/postgres/log/archive-image.ts';
import { defaultMajor } from '../../../src/capabilities/postgres/upgrade/member-checks.ts';

const member = memberId('0000000000000001');
const [OLD, NEW] = [SEGMENT_BYTES, 3 * SEGMENT_BYTES];
const entry = (reign: number, command: WalCommand, text = ''): WalEntry => ({
  reign,
  command,
  bytes: Buffer.from(text),
});
const copy = (founding: number, major: number, lsn: number) => ({
  lsn,
  base: { bytes: 4, timeline: 1, startLsn: lsn, endLsn: lsn + 2, takenAtMs: 0 },
  database: {
    ...{ founding, major, systemId: `of ${major}`, platform: 'any', foundedLsn: lsn + 2, isRestored: false },
    ...{ capacities: {}, timelines: [{ id: 1, startLsn: 0 }] },
  },
});
const SERVING = [
  entry(1, { kind: 'takeover', member }),
  entry(1, { kind: 'seed', offset: 0 }, 'base'),
  entry(1, { kind: 'found', ...copy(1, 15, OLD) }),
  entry(1, { kind: 'wal', lsn: OLD }, 'ab'),
  entry(2, { kind: 'takeover', member }),
  entry(2, { kind: 'timeline', id: 2, lsn: OLD + 2, capacities: {} }, 'c'),
];
const UPGRADE = [
  entry(2, { kind: 'drain', successor: undefined }),
  entry(2, { kind: 'freeze', lsn: OLD + 3 }),
  entry(2, { kind: 'seed', offset: 0 }, 'ne'),
  entry(2, { kind: 'seed', offset: 2 }, 'xt'),
  entry(2, { kind: 'upgrade', ...copy(2, 18, NEW) }, 'AB'),
];
const TAKEOVER = entry(3, { kind: 'takeover', member });
const STRAYS = [
  TAKEOVER,
  entry(2, { kind: 'wal', lsn: OLD + 3 }, 'a commit that the copy lacks'),
  entry(2, { kind: 'wal', lsn: NEW + 2 }, 'old WAL'),
  entry(2, { kind: 'slots', slots: { number: 1, list: [{ name: 'reader', files: {} }] } }),
  entry(2, { kind: 'upgrade', ...copy(2, 18, NEW) }, 'A'),
  entry(2, { kind: 'upgrade', ...copy(2, 18, OLD) }, 'AB'),
];

test('PG15 the database is replaced only by a whole copy of all that the log has', () => {
  const noise = fc.array(fc.constantFrom(...SERVING, ...UPGRADE, ...STRAYS), { maxLength: 3 });
  const gaps = fc.array(noise, { minLength: UPGRADE.length, maxLength: UPGRADE.length });
  const majors = new Set<number>();
  const property = fc.property(gaps, (after) => {
    let state = EMPTY_STATE;
    const accepted = [...SERVING, ...UPGRADE.flatMap((step, at) => [step, ...after[at]!]), TAKEOVER].filter(
      (one) => {
        const next = stateAfter(state, one);
        state = next ?? state;
        return next !== undefined;
      },
    );
    majors.add(state.database!.major);
    if (state.database!.major === 18) assert.deepEqual(accepted, [...SERVING, ...UPGRADE, TAKEOVER]);
    else assert.ok(state.endLsn >= OLD + 3 && state.endLsn < NEW && state.seedBytes === 0);
  });
  fc.assert(property, { seed: 15, numRuns: 300 });
  assert.equal(majors.size, 2);
});

test('PG15 an archive that restarts or gets a snapshot during an upgrade ends with one whole database', async (context) => {
  const root = mkdtempSync(join(tmpdir(), 'synod-upgrade-'));
  context.after(() => rmSync(root, { recursive: true }));
  const open = (directory = mkdtempSync(join(root, 'a'))) =>
    new WalArchive(directory, { changed() {}, failed: assert.ifError });
  const cases = (['restart', 'whole', 'partial'] as const).flatMap((event) =>
    [3, 4, 5, 'dropped' as const].map((when) => ({ event, when })),
  );
  await Promise.all(
    cases.map(async ({ event, when }) => {
      const log = [...SERVING, ...UPGRADE.slice(0, when === 'dropped' ? -1 : undefined), TAKEOVER].map(
        (one, at): Entry => ({
          index: logIndex(at + 1),
          epoch: 1 as Epoch,
          kind: 'command',
          payload: encodeEntry(one),
        }),
      );
      const source = open();
      source.apply(log.slice(0, SERVING.length + (when === 'dropped' ? 3 : when)));
      await source.close();
      const archive = open(event === 'restart' ? source.files.directory : undefined);
      if (event === 'partial') archive.apply(log.slice(0, SERVING.length));
      if (event !== 'restart') {
        const image = source.capture(positionOf(archive.state));
        const restore = archive.beginRestore(image.index);
        for (let piece = image.next(); piece !== undefined; piece = image.next()) restore.write(piece);
        await promisify(restore.finish)();
      }
      archive.apply(log.slice(archive.appliedIndex));
      await archive.close();
      const {
        files,
        content: { baseName, state, firstLsn },
      } = archive;
      const held = `${files.read(baseName, 0, 4)} ${files.readWal(state.database!, firstLsn, state.endLsn).bytes}`;
      assert.equal(held, when === 'dropped' ? 'base ab' : 'next AB', `${event} at ${when}`);
      assert.deepEqual(
        readdirSync(files.directory).filter((name) => name.endsWith('.base')),
        [baseName],
      );
    }),
  );
});

test('PG15 the command reports a failure only when the deciding entry can no longer be accepted', () => {
  const ending = { failure: 'cancelled' };
  const progress = { id: '', member, reign: 2, fromMajor: 15, lines: [], ending };
  const view = { major: 15, reign: 2, phase: 'upgrading', seedBytes: 0, progress } as const;
  assert.equal(outcomeOf(progress, view), undefined);
  assert.equal(outcomeOf(progress, { ...view, phase: 'serving', progress: null }), undefined);
  assert.equal(outcomeOf(progress, { ...view, reign: 3, phase: 'claimed' }), ending);
  assert.equal(outcomeOf(progress, { ...view, reign: 3, phase: 'claimed', major: 18 }), 'upgraded');
});

test('an upgrade aims at the latest version that all members have, or else at one that some lack', () => {
  const aim = (...lists: (number[] | undefined)[]) =>
    defaultMajor(
      16,
      lists.map((majors) => ({ majors })),
    );
  assert.equal(aim([16, 17, 18], [16, 17], undefined), 17);
  assert.equal(aim([16, 18], [16]), 18);
  assert.equal(aim([15, 16], [15]), 16);
});
