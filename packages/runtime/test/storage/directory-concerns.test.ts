/** Warnings about directories that others may enter, and about unsuitable file systems. */
import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { directoryConcerns, fileSystemConcern } from '../../src/storage/directory-concerns.ts';

test('a directory that others may enter is reported in etcd’s words, with its mode; any other is not', () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-concerns-'));
  try {
    const onPermission = (): string[] =>
      directoryConcerns('the data directory', directory).filter((line) => /permission/.test(line));
    assert.deepEqual(onPermission(), []);
    chmodSync(directory, 0o2751);
    assert.equal(onPermission().length, 1);
    assert.match(onPermission()[0]!, /the permission is "drwxr-x--x"\. .*chmod 700/);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test('file systems are recognized by their type: network, FUSE and memory are reported, local ones are not', () => {
  // On some platforms the type is a signed number.
  for (const type of [0x6969, 0xff534d42, 0xff534d42 | 0, 0x01021997])
    assert.match(fileSystemConcern(type) ?? '', /^\w+, a file system of the network: .*Use a local disk/);
  assert.match(fileSystemConcern(0x65735546) ?? '', /FUSE/);
  assert.match(fileSystemConcern(0x01021994) ?? '', /in memory/);
  for (const local of [0xef53, 0x58465342, 0x9123683e, 0x794c7630])
    assert.equal(fileSystemConcern(local), undefined);
});
