/** The writes of one undo. All are found before the first is made, so what the user has agreed to is exactly what happens. */
import type { Difference } from '@synod/coordination/undo/differences.ts';
import type { UndoSummary } from '@synod/dashboard/api/calls.ts';
import { escaped } from '@synod/dashboard/text/byte-text.ts';

export const EXAMPLES_MAX = 10;
/** A batch is one call, and stays below the limits of a request. */
const BATCH_WRITES_MAX = 500;
const BATCH_LENGTH_MAX = 256 * 1024;

/** @param keep gets each batch of writes, as a line of JSON */
export async function planUndo(
  differences: AsyncIterable<Difference<unknown>>,
  keep: (batch: string) => unknown,
  examplesMax = EXAMPLES_MAX,
): Promise<UndoSummary> {
  const counts = { create: 0, change: 0, delete: 0, keep: 0 };
  const examples: UndoSummary['examples'][number][] = [];
  const batch: string[] = [];
  let length = 0;
  for await (const { name, effect, write } of differences) {
    if (++counts[effect] <= examplesMax) examples.push({ effect, name: escaped(name) });
    if (effect === 'keep') continue;
    const text = JSON.stringify(write);
    if (batch.length === BATCH_WRITES_MAX || (length > 0 && length + text.length > BATCH_LENGTH_MAX)) {
      await keep(`[${batch.splice(0)}]`);
      length = 0;
    }
    batch.push(text);
    length += text.length;
  }
  if (batch.length > 0) await keep(`[${batch}]`);
  return { counts, examples, total: counts.create + counts.change + counts.delete };
}
