/** The rules for base copies and old WAL keep an archive within the bound in docs/use/postgres.md. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import { SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import { type ArchiveContent, archiveBytes } from '../../../src/capabilities/postgres/log/archive-image.ts';
import { isRebaseDue, trimmed } from '../../../src/capabilities/postgres/log/archive-trimming.ts';

const MIB = 2 ** 20;
const stateAt = (endLsn: number) =>
  ({ endLsn, database: { timelines: [{ id: 1 }] } }) as unknown as WalLogState;

/** Writes five times the database. Each copy begins at a checkpoint that lies `lagBytes` back. */
function play({ unpackedBytes, bytes, lagBytes }: Record<'unpackedBytes' | 'bytes' | 'lagBytes', number>) {
  let base = { bytes, unpackedBytes, timeline: 1, startLsn: 0, endLsn: 0, takenAtMs: 0 };
  let content: ArchiveContent = { state: stateAt(0), base, baseName: '', firstLsn: 0 };
  let [peakBytes, copiedBytes] = [0, 0];
  for (let endLsn = 0; endLsn < 5 * unpackedBytes; endLsn += SEGMENT_BYTES) {
    content = trimmed({ ...content, base, state: stateAt(endLsn) }, { heldLsn: endLsn });
    assert.ok(content.firstLsn <= base.startLsn, 'the WAL since the checkpoint of the copy stays');
    assert.ok(content.firstLsn <= Math.max(0, endLsn - 128 * MIB), 'so does some for members that are away');
    peakBytes = Math.max(peakBytes, archiveBytes(content));
    if (!isRebaseDue('archive', content.state, base, { lsn: base.endLsn, timeline: 1 })) continue;
    base = { ...base, startLsn: endLsn - lagBytes, endLsn };
    copiedBytes += bytes;
  }
  return { peakBytes, copiedBytes };
}

test('an archive exceeds the database by 512 MiB at most, or by an eighth if nothing compresses', () => {
  for (const unpackedBytes of [512 * MIB, 4_096 * MIB, 16_384 * MIB])
    for (const ratio of [0.1, 0.5, 0.7, 0.88, 1]) {
      const { peakBytes, copiedBytes } = play({
        unpackedBytes,
        bytes: ratio * unpackedBytes,
        lagBytes: unpackedBytes / 32,
      });
      const extraBytes = Math.max(512 * MIB, ratio > 8 / 9 ? unpackedBytes / 8 : 0) + 2 * SEGMENT_BYTES;
      assert.ok(peakBytes <= unpackedBytes + extraBytes, `${peakBytes} for ${unpackedBytes} at ${ratio}`);
      assert.ok(
        copiedBytes <= (ratio <= 0.5 ? 2 : 16) * 5 * unpackedBytes,
        'copies cost a multiple of the WAL',
      );
    }
});
