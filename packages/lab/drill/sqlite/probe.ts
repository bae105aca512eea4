/** Runs the example in the folder that the first argument names, and logs the library's calls of its machine. */
import { existsSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export interface MachineCall {
  readonly call: 'open' | 'apply' | 'commit' | 'sending' | 'restoring';
  readonly indexes: readonly number[];
  /** Since the start of the process. */
  readonly atMs: number;
}

const folder = process.argv.splice(2, 1)[0]!;
const { prototype } = (await import(join(folder, 'sqlite-machine.ts'))).SqliteMachine;
const { open, applyBatch, commit, snapshot, restore } = prototype;

function note(call: MachineCall['call'], indexes: number[] = []): void {
  writeSync(1, `${JSON.stringify({ call, indexes, atMs: Math.round(performance.now()) })}\n`);
}

/** While the file `hold-CALL` exists, a snapshot stops after its first piece. So a kill cannot come too late. */
async function* held(
  call: 'sending' | 'restoring',
  pieces: AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  let isFirst = true;
  for await (const piece of pieces) {
    yield piece;
    if (!isFirst || piece.length === 0) continue;
    isFirst = false;
    note(call);
    while (existsSync(join(folder, `../hold-${call}`))) await sleep(20);
  }
}

Object.assign(prototype, {
  async open(directory: string) {
    const index = await open.call(this, directory);
    note('open', [index]);
    return index;
  },
  applyBatch(batch: { index: number }[]) {
    note(
      'apply',
      batch.map(({ index }) => index),
    );
    return applyBatch.call(this, batch);
  },
  commit(index: number) {
    commit.call(this, index);
    note('commit', [index]);
  },
  snapshot() {
    return held('sending', snapshot.call(this));
  },
  restore(pieces: AsyncIterable<Uint8Array>) {
    return restore.call(this, held('restoring', pieces));
  },
});
await import(join(folder, 'server.ts'));
