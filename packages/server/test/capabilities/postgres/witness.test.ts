/** Whom a witness gives the lead of PostgreSQL's group (W6), and how it gets a newer base copy. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { BaseCopy, WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import { Changes } from '@synod/coordination/postgres/reign/changes.ts';
import { steerAsWitness } from '@synod/coordination/postgres/roles/steering.ts';
import { until } from '@synod/network/test/until.ts';
import { CLOCK } from '@synod/runtime/time/waiting.ts';
import { WalArchive } from '../../../src/capabilities/postgres/log/archive.ts';
import type { PostgresReport } from '../../../src/capabilities/postgres/roles/peers.ts';
import {
  sendBaseCopy,
  Witness,
  type WitnessParts,
} from '../../../src/capabilities/postgres/roles/witness.ts';
import { MessageStream } from '../../../src/capabilities/postgres/wire/message-stream.ts';

type Report = Partial<PostgresReport> | undefined;

/** The witness leads, and has every entry. `a` was the primary. */
function partsWith(reports: Readonly<Record<string, Report>>, transfers: string[]): WitnessParts {
  const voters = Object.keys(reports);
  const progress = voters.map((id) => ({ id, matchIndex: 9 }));
  return {
    self: 'witness',
    reaches: () => true,
    archive: { state: { primary: 'a', phase: 'serving' } },
    peers: { report: async (id: string) => reports[id] },
    replica: {
      status: () => ({ role: 'leader', commitIndex: 9, progress, membership: { voters } }),
      read: (done: () => void) => done(),
      submit: () => assert.fail('W6: a witness proposes nothing'),
      transferLeadership: (id: string) => transfers.push(id),
    },
  } as unknown as WitnessParts;
}

const FIT: Report = { role: 'standby', isFit: true };
const STARTING: Report = { role: 'starting', isFit: false };
const CHOICES: readonly (readonly [title: string, reports: Record<string, Report>, chosen?: string])[] = [
  ['the primary', { b: FIT, a: { role: 'primary', isFit: false } }, 'a'],
  ['the fittest', { a: undefined, b: STARTING, c: { role: 'standby', isFit: false }, d: FIT }, 'd'],
  [
    'a member that is not ready, if there is no other',
    { a: undefined, w: { role: 'witness' }, b: STARTING },
    'b',
  ],
  ['nobody, while all others are down or stopping', { a: undefined, b: { ...STARTING, isStopping: true } }],
];

for (const [title, reports, chosen] of CHOICES)
  test(`W6: a witness gives the lead to ${title}`, async () => {
    const transfers: string[] = [];
    await steerAsWitness(partsWith(reports, transfers));
    assert.deepEqual(transfers, chosen === undefined ? [] : [chosen]);
  });

const GIB = 2 ** 30;
const FILE = gzipSync(Buffer.alloc(200_000, 'pages'), { level: 0 });

for (const isDamaged of [false, true])
  test(`a witness ${isDamaged ? 'refuses a damaged' : 'drops old WAL for a newer'} base copy`, async (t) => {
    const home = mkdtempSync(join(tmpdir(), 'synod-witness-'));
    const archiveAt = (startLsn: number): WalArchive => {
      const archive = new WalArchive(join(home, `${startLsn}`), { changed() {}, failed: assert.ifError });
      const state = {
        endLsn: GIB,
        database: { timelines: [{ id: 1, startLsn: 0 }] },
      } as unknown as WalLogState;
      const base = { bytes: FILE.length, timeline: 1, startLsn, endLsn: startLsn, takenAtMs: 0 };
      archive.content = { state, base, baseName: 'own.base', firstLsn: 0 };
      writeFileSync(archive.files.pathOf('own.base'), isDamaged ? Buffer.from(FILE).fill(0, 500, 501) : FILE);
      return archive;
    };
    const [archive, other] = [archiveAt(0), archiveAt(GIB / 2)];
    const stopping = new AbortController();
    const changes = new Changes(CLOCK);
    const lines: string[] = [];
    const parts = partsWith({ a: { ...FIT, base: other.content.base } }, []);
    const open = async () => {
      const [near, far] = duplexPair().map((end) => new MessageStream(end));
      void sendBaseCopy({ archive: other }, far!);
      return [await near!.nextJson<BaseCopy>(), near];
    };
    const witness = new Witness({
      ...{ ...parts, archive, changes, stopped: stopping.signal, peers: { ...parts.peers, open } },
      disk: { figures: () => ({ freeBytes: GIB, floorBytes: 0 }) },
      log: { info: (line: string) => lines.push(line), warn: (line: string) => lines.push(line) },
    } as unknown as WitnessParts);
    t.after(async () => {
      stopping.abort();
      changes.notify();
      await witness.ended;
      rmSync(home, { recursive: true });
    });
    await until(() => lines.length > 0);
    assert.match(lines[0]!, isDamaged ? /could not fetch.*incorrect data check/ : /^fetched/);
    const { firstLsn, baseName } = archive.content;
    assert.equal(firstLsn, isDamaged ? 0 : GIB / 2);
    assert.deepEqual(
      readdirSync(archive.files.directory).filter((name) => name.endsWith('.base')),
      [baseName],
    );
    if (!isDamaged) assert.deepEqual(readFileSync(archive.files.pathOf(baseName)), FILE);
  });
