/**
 * A commit that fails in the operating system, as on a full disk, in a process whose files may not grow beyond a limit.
 * The failure is reported and final, visible rows stay visible, and nothing acknowledged is lost.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { fstatSync, ftruncateSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TABLE } from '@synod/coordination';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';

/**
 * In the shell's unit of 512 bytes, or 1,024 in some shells: a few megabytes. Without the trap the process would be
 * killed.
 */
const LIMITED = 'trap "" XFSZ; ulimit -f 8192; exec "$0" "$@"';

interface Told {
  readonly acknowledged: number;
  readonly failure: string;
  readonly later: string;
  readonly replacement: string;
  readonly visible: number;
}

test('S8 LMDB: a failed commit is reported and final, and the store holds everything acknowledged', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-lmdb-full-'));
  try {
    const script = join(import.meta.dirname, 'lmdb-full-disk-process.ts');
    const told = JSON.parse(
      execFileSync('sh', ['-c', LIMITED, process.execPath, script, directory], {
        encoding: 'utf8',
        // The binding reports it too, in its own way.
        stdio: ['ignore', 'pipe', 'ignore'],
      }),
    ) as Told;
    assert.ok(told.acknowledged > 0);
    assert.match(told.failure, /error|large|space/i, 'the reason comes from the operating system');
    assert.equal(told.later, told.failure, 'nothing is written after a failure');
    assert.equal(told.replacement, 'DiskFailure', 'any other error would be reported as a bug');
    assert.equal(told.visible, told.acknowledged + 1, 'written rows stay visible');
    const backend = new LmdbBackend({ directory });
    const last = Buffer.from(backend.get(TABLE.meta, Uint8Array.of(0))!).readUInt16BE();
    const rows = [...backend.scan(TABLE.revisions, {})];
    await backend.close();
    assert.equal(last, told.acknowledged);
    assert.equal(rows.length, 50 * told.acknowledged);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test('a store on a completely full disk causes an error and does not kill the process', (context) => {
  const disk = mkdtempSync(join(tmpdir(), 'synod-lmdb-no-space-'));
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', disk]).status !== 0) {
    rmSync(disk, { recursive: true });
    return context.skip('needs the right to mount a small file system, on Linux');
  }
  try {
    const filler = openSync(join(disk, 'filler'), 'w');
    assert.throws(() => {
      for (;;) writeSync(filler, new Uint8Array(4096));
    }, /ENOSPC/);
    const open = `import('${join(import.meta.dirname, '../../src/engine/storage/lmdb-backend.ts')}').then(({ LmdbBackend }) => {
      try { new LmdbBackend({ directory: '${disk}' }); } catch (error) { console.log(error.message); }
      process.exit();
    });`;
    // With one or two free pages, LMDB gets further before it fails.
    for (const freeBytes of [0, 4096, 8192]) {
      ftruncateSync(filler, fstatSync(filler).size - freeBytes);
      assert.match(
        execFileSync(process.execPath, ['-e', open], { encoding: 'utf8' }),
        /space/,
        `${freeBytes}`,
      );
    }
  } finally {
    execFileSync('umount', ['--lazy', disk]);
    rmSync(disk, { recursive: true });
  }
});
