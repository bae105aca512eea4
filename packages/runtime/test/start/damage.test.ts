/** Files that are damaged or incomplete never pass for sound ones, or for those of a new member. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type ProtocolName, recoverJournal, ticket } from '@synod/consensus';
import { MemoryDisk } from '@synod/consensus/journal/memory-disk.ts';
import { entryRecord, IDENTITY, open } from '@synod/consensus/test/journal/journal-harness.ts';
import { MemoryBackend } from '@synod/coordination';
import { Damage, findMissingEntry, journalFailure } from '../../src/start/damage.ts';
import { IDENTITY_FILE, readIdentityFile } from '../../src/start/identity-file.ts';
import { hasTakenPart } from '../../src/start/taken-part.ts';
import { claimJournalPlace, OWNER_FILE, PLACE_FILE } from '../../src/storage/journal-place.ts';
import { scratchDirectory } from '../scratch-directory.ts';

function missingIn(protocol: ProtocolName, indexes: readonly number[], appliedIndex: number) {
  const disk = new MemoryDisk();
  const { journal } = open(disk, { identity: { ...IDENTITY, protocol } });
  journal.append(
    ticket(1),
    indexes.map((index) => entryRecord(index, 1)),
  );
  journal.flush();
  disk.settle();
  const recovery = recoverJournal(disk);
  assert(recovery.ok);
  return findMissingEntry(recovery.journal, appliedIndex);
}

test('D8 a journal that lacks an applied entry is damaged, and only Paxos may have gaps above that', () => {
  assert.equal(missingIn('raft', [1, 2], 2), undefined);
  assert.equal(missingIn('paxos', [1, 2, 4], 2), undefined);
  for (const error of [
    missingIn('raft', [1, 2], 3),
    missingIn('raft', [1, 2, 4], 0),
    missingIn('paxos', [1, 2, 4], 4),
  ]) {
    assert(error !== undefined);
    const failure = journalFailure(error);
    assert(failure instanceof Damage && failure.part === 'journal');
    assert.match(failure.message, /no segment has entry 3,/);
  }
});

test('a member whose state cannot be read has taken part', (t) => {
  const storage = { disk: new MemoryDisk(), backend: new MemoryBackend() };
  assert.equal(hasTakenPart(storage), false);
  t.mock.method(storage.backend, 'get', () => Uint8Array.of(0));
  assert.equal(hasTakenPart(storage), true);
});

test('a damaged or unreadable member.json is refused, and does not count as absent', (t) => {
  const directory = scratchDirectory(t);
  assert.equal(readIdentityFile(directory), undefined);
  for (const text of ['', '{"version":1,"memb', 'null', '{"version":1,"memberId":"a1"}']) {
    writeFileSync(join(directory, IDENTITY_FILE), text);
    assert.throws(() => readIdentityFile(directory), /does not say who this member is/);
  }
  const other = scratchDirectory(t);
  mkdirSync(join(other, IDENTITY_FILE));
  assert.throws(() => readIdentityFile(other), /cannot be read: EISDIR/);
});

test('a damaged link between the data and --wal-dir is refused, and is not written anew', (t) => {
  const place = { dataDirectory: scratchDirectory(t), journalDirectory: scratchDirectory(t) };
  assert.equal(claimJournalPlace(place), undefined);
  for (const path of [join(place.journalDirectory, OWNER_FILE), join(place.dataDirectory, PLACE_FILE)])
    for (const text of ['', 'null', '{"id":"a"}']) {
      writeFileSync(path, text);
      const refusal = claimJournalPlace(place);
      assert.equal(refusal?.mayPass, false);
      assert.ok(refusal.message.startsWith(`${path} cannot be understood`), refusal.message);
      assert.equal(readFileSync(path, 'utf8'), text);
    }
  const dataDirectory = scratchDirectory(t);
  mkdirSync(join(dataDirectory, PLACE_FILE));
  assert.throws(() => claimJournalPlace({ dataDirectory }), { code: 'EISDIR' });
});
