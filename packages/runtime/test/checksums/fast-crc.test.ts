/** Folded checksums equal those by tables, which earlier releases have stored. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { crc32 as ofZlib } from 'node:zlib';
import { crc32c } from '@synod/consensus';
import fc from 'fast-check';
import { crc32 } from '../../src/checksums/fast-crc.ts';
import { compileFoldLoop } from '../../src/checksums/fold-loop.ts';

const BYTES = createHash('shake128', { outputLength: 200_000 }).digest();

function check(from: number, length: number, previous: number): void {
  const bytes = BYTES.subarray(from, from + length);
  assert.equal(crc32(bytes, previous), ofZlib(bytes, previous));
  let byTables = previous;
  for (let at = 0; at < length; at += 1000)
    byTables = crc32c(bytes, at, Math.min(length, at + 1000), byTables);
  assert.equal(crc32c(BYTES, from, from + length, previous), byTables);
}

test('both checksums are right at any offset and length, and after any other bytes', () => {
  assert.notEqual(compileFoldLoop([16]), undefined);
  fc.assert(fc.property(fc.nat(100), fc.nat(190_000), fc.nat(2 ** 32 - 1), check), { seed: 1, numRuns: 500 });
  for (const edge of [12 * 1024, 28 * 1024])
    for (let more = -40; more <= 40; more++) check(0, edge + more, 0);
});

test('a process without WebAssembly has the same checksum', () => {
  const program = `
    await import('@synod/consensus/checksum/crc32c.ts');
    WebAssembly.Instance = undefined;
    const { crc32 } = await import('../../src/checksums/fast-crc.ts');
    console.log(String(crc32(Buffer.alloc(100_000, 'abc'))));`;
  const output = execFileSync(process.execPath, ['--input-type=module'], {
    input: program,
    cwd: import.meta.dirname,
    env: { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' },
  });
  assert.equal(Number(output), ofZlib(Buffer.alloc(100_000, 'abc')));
});
