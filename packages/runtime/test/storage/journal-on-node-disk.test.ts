/** The journal on real files: several segments, and a truncated one. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  clusterId,
  epoch,
  type JournalOpenResult,
  logIndex,
  memberId,
  openJournal,
  simpleMembership,
  ticket,
} from '@synod/consensus';
import { NodeDisk } from '../../src/storage/node-disk.ts';

const MEMBER = memberId('00000000000000a1');

async function withJournals(
  body: (open: () => Promise<JournalOpenResult>, directory: string) => Promise<void>,
) {
  const directory = mkdtempSync(join(tmpdir(), 'synod-journal-'));
  const disks: NodeDisk[] = [];
  const open = () => {
    const disk = new NodeDisk(directory);
    disks.push(disk);
    return new Promise<JournalOpenResult>((resolve) =>
      openJournal(
        {
          disk,
          clock: { nowMs: () => performance.now() },
          identity: {
            protocol: 'raft',
            clusterId: clusterId('00000000000000c1'),
            memberId: MEMBER,
            foundingMembership: simpleMembership({ voters: [MEMBER], learners: [] }),
          },
          salt: 3,
          segmentBytes: 16 * 1024,
        },
        resolve,
      ),
    );
  };
  try {
    await body(open, directory);
  } finally {
    for (const disk of disks) disk.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Appends entries 1 to `count`, each in its own frame, and closes the journal. */
async function append(
  opened: JournalOpenResult,
  count: number,
  sizeOf = (_index: number) => 1000,
): Promise<void> {
  assert(opened.ok);
  const { journal } = opened;
  await new Promise<void>((resolve, reject) => {
    const appendNext = (index: number): void => {
      const payload = new Uint8Array(sizeOf(index)).fill(index);
      const entry = { index: logIndex(index), epoch: epoch(1), kind: 'command', payload } as const;
      journal.append(ticket(index), [{ kind: 'entry', entry }]);
      journal.flush();
    };
    journal.attach({
      durable: (reached) => (reached < count ? appendNext(reached + 1) : resolve()),
      failed: reject,
      synced: () => {},
    });
    appendNext(1);
  });
  await new Promise<void>((resolve) => journal.close(resolve));
}

test('a journal on files is recovered completely, over several segments', () =>
  withJournals(async (open, directory) => {
    await append(await open(), 40);
    assert(readdirSync(join(directory, 'journal')).length >= 3);
    const again = await open();
    assert(again.ok);
    assert.deepEqual([again.incarnation, again.tornBytes, again.recovered.entries.length], [2, 0, 40]);
    assert(again.recovered.entries.every(({ index, payload }) => payload.every((byte) => byte === index)));
  }));

test('pitfall 29 a truncated segment that another one follows is refused by name', () =>
  withJournals(async (open, directory) => {
    await append(await open(), 40);
    truncateSync(join(directory, 'journal/0000000000000001.log'), 9_000);
    const again = await open();
    assert(!again.ok && again.error.kind === 'damaged');
    assert.equal(again.error.path, 'journal/0000000000000001.log');
  }));

test('large entries, which are written in pieces and into segments without zeros, are read again', () =>
  withJournals(async (open) => {
    const sizeOf = (index: number): number => (index % 5 === 0 ? 3 : 300_000 + index);
    await append(await open(), 40, sizeOf);
    const opened = await open();
    assert(opened.ok);
    assert.equal(opened.recovered.entries.length, 40);
    for (const { index, payload } of opened.recovered.entries)
      assert.ok(Buffer.alloc(sizeOf(index), index).equals(payload));
    await new Promise<void>((resolve) => opened.journal.close(resolve));
  }));
