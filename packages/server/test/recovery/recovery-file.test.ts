/** The versions of `recovery.json`. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { recoveryFile } from '../../src/services/control/recovery-file.ts';

const FIRST = { lost: ['00000000000000a1'], orders: [] };
const SECOND = { ...FIRST, outdated: [{ group: { name: 'files', number: 2, founders: [] } }] };

test('version 1 opens, and a later version is refused', (t) => {
  const directory = scratchDirectory(t);
  const read = (content: object) => {
    writeFileSync(join(directory, 'recovery.json'), JSON.stringify(content));
    return recoveryFile(directory).read();
  };
  for (const facts of [FIRST, SECOND]) assert.deepEqual(read({ version: 1, ...facts }), facts);
  assert.throws(
    () => read({ version: 3, ...FIRST }),
    /recovery.json cannot be read: it is from a later release of Synod, and has format 3/,
  );
});

test('RC8: the file has version 2 only while a journal is outdated', (t) => {
  const directory = scratchDirectory(t);
  for (const [facts, version] of [
    [SECOND, 2],
    [FIRST, 1],
  ] as const) {
    recoveryFile(directory).write(facts);
    assert.deepEqual(recoveryFile(directory).read(), facts);
    assert.equal(JSON.parse(readFileSync(join(directory, 'recovery.json'), 'utf8')).version, version);
  }
});
