/** The flags of S3 and WebDAV. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileSettings } from '../../../src/capabilities/files/doors/door-config.ts';
import { memberSpecs, startFlags } from '../../../src/cli/dev/dev-options.ts';
import { memoryOfThread } from '../../../src/host/memory-limit.ts';
import { accepted, refused } from '../../config/read.ts';

const S3 = '--listen-s3-urls=http://127.0.0.1:9000';

const settingsOf = (...given: Parameters<typeof accepted>) =>
  accepted(...given).capabilities['files'] as FileSettings | undefined;

test('a member keeps files only if it has an address for them', () => {
  assert.equal(settingsOf(''), undefined);
  assert.partialDeepStrictEqual(settingsOf(`${S3} --s3-domains=S3.example.com`), {
    domains: ['s3.example.com'],
    allowsAnonymous: false,
    reserveBytes: 2 ** 30,
  });
});

test("the file store's thread gets a share of the memory", () => {
  const shareOf = (flags: string): number => memoryOfThread(accepted(flags)) / 2 ** 30;
  assert.deepEqual([shareOf('--memory-limit=2GiB'), shareOf(`--memory-limit=2GiB ${S3}`)], [2, 1]);
});

test('a wrong value is refused with its flag', () => {
  for (const flag of [
    's3-domains=http://example.com',
    's3-region=a/b',
    'files-reserve-bytes=-1',
    'listen-webdav-urls=9001',
  ])
    assert.match(refused(`${S3} --${flag}`).message, new RegExp(flag.split('=')[0]!));
  assert.match(refused('--listen-webdav-urls=https://127.0.0.1:9001').message, /cert/);
});

test('`synod dev --with files` opens each door once', () => {
  const options = {
    members: 1,
    basePort: 2379,
    dataDir: '.synod',
    restart: true,
    consensus: 'raft',
    with: ['files', 's3'],
  } as const;
  const specs = memberSpecs(options);
  assert.equal(specs[0]!.otherUrls.length, 2);
  assert.deepEqual(accepted(startFlags(specs[0]!, specs, options)).listenExtraUrls, [
    'http://127.0.0.1:2387',
    'http://127.0.0.1:2388',
  ]);
});
