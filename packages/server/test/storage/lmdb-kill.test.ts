/** A process that is killed during its commits leaves the state of one whole commit, and nothing acknowledged is lost. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TABLE } from '@synod/coordination';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';
import { ROWS_A_ROUND } from './lmdb-writer-rounds.ts';

/** Runs the process until it has acknowledged `rounds` rounds, kills it, and returns the last one. */
async function killAfter(directory: string, rounds: number): Promise<number> {
  const script = join(import.meta.dirname, 'lmdb-writer-process.ts');
  const writer = spawn(process.execPath, [script, directory], { stdio: ['ignore', 'pipe', 'inherit'] });
  let told = '';
  writer.stdout.setEncoding('utf8');
  writer.stdout.on('data', (piece: string) => {
    told += piece;
    if (told.split('\n').length > rounds) writer.kill('SIGKILL');
  });
  const [, signal] = await once(writer, 'close');
  assert.equal(signal, 'SIGKILL', 'the process was still working');
  return Number(told.slice(0, told.lastIndexOf('\n')).split('\n').at(-1));
}

for (const rounds of [1, 4, 9, 23]) {
  test(`S8 LMDB: killed after ${rounds} acknowledged commits, the store holds one whole commit that is not older`, async () => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-lmdb-kill-'));
    try {
      const acknowledged = await killAfter(directory, rounds);
      const backend = new LmdbBackend({ directory });
      const values = [...backend.scan(TABLE.revisions, {})].map((row) => Number(Buffer.from(row.value)));
      await backend.close();
      assert.equal(values.length, ROWS_A_ROUND);
      assert.equal(new Set(values).size, 1, 'all rows are from one round');
      assert.ok(
        values[0]! >= acknowledged,
        `round ${values[0]} is there, round ${acknowledged} was acknowledged`,
      );
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
}
