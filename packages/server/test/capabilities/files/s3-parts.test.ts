/** The parts of S3 that need no member: checksums, chunks and the dates of lifecycle rules. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { parseXml } from '../../../src/capabilities/files/exchange/xml-reader.ts';
import { expiryOf, readLifecycleRules } from '../../../src/capabilities/files/s3/rules/lifecycle-rules.ts';
import { algorithmNamed, checksumOfParts } from '../../../src/capabilities/files/s3/wire/checksums.ts';
import { ChunkSignatures } from '../../../src/capabilities/files/s3/wire/chunk-signatures.ts';
import { ChunkedBody } from '../../../src/capabilities/files/s3/wire/chunked-body.ts';
import { signingKey } from '../../../src/services/access-keys/signature-v4.ts';

const DAY_MS = 86_400_000;

for (const [name, check] of Object.entries({
  crc32: 'cbf43926',
  crc32c: 'e3069283',
  crc64nvme: 'ae8b14860a799888',
}))
  test(`${name} has its published check value, and that of a whole follows from those of its parts`, () => {
    const algorithm = algorithmNamed(name);
    const sumOf = (pieces: readonly Uint8Array[]): Buffer => {
      const sum = algorithm.begin();
      for (const piece of pieces) sum.update(piece);
      return sum.digest();
    };
    assert.equal(sumOf([Buffer.from('123456789')]).toString('hex'), check);
    const agrees = (pieces: Uint8Array[]): void => {
      const parts = pieces.map((piece) => ({
        size: piece.length,
        checksum: sumOf([piece]).toString('base64'),
      }));
      assert.deepEqual(sumOf(pieces), sumOf([Buffer.concat(pieces)]));
      assert.equal(
        checksumOfParts({ algorithm, type: 'FULL_OBJECT' }, parts),
        sumOf(pieces).toString('base64'),
      );
    };
    fc.assert(fc.property(fc.array(fc.uint8Array({ size: 'medium' })), agrees), { seed: 1 });
  });

test("the example of signed chunks with a trailer in AWS's manual is accepted, however it is cut", () => {
  const scope = '20130524/us-east-1/s3/aws4_request';
  const key = signingKey('wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY', scope);
  const seed = {
    scope,
    time: '20130524T000000Z',
    hex: '106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e',
  };
  const example = [
    '10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2',
    'a'.repeat(65_536),
    '400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7',
    'a'.repeat(1_024),
    '0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992',
    'x-amz-checksum-crc32c:sOO8/Q==',
    'x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435',
    '\r\n',
  ].join('\r\n');
  const decode = (text: string, step: number): unknown[] => {
    const body = new ChunkedBody(new ChunkSignatures(key, seed));
    const data: Buffer[] = [];
    for (let at = 0; at < text.length; at += step)
      data.push(...body.decode(Buffer.from(text.slice(at, at + step))));
    return [Buffer.concat(data).length, ...body.finish().values()];
  };
  for (const step of [1, 87, 100_000]) assert.deepEqual(decode(example, step), [66_560, 'sOO8/Q==']);
  assert.throws(() => decode(example.replace('sOO8', 'AAAA'), 1_000), { code: 'SignatureDoesNotMatch' });
});

test('a version expires at the midnight after its days, if the filter matches', () => {
  const file = {
    revision: 7,
    versionId: 'v',
    size: 10,
    etag: '',
    modifiedMs: DAY_MS / 2,
    namedMs: DAY_MS / 2,
    attributes: { tags: 'a=1' },
    inline: new Uint8Array(0),
    parts: [],
  };
  const firstDay = (
    text: string,
    kind: 'file' | 'deleteMarker',
    newerCount: number,
    isOldest = true,
  ): number | undefined => {
    const [rule] = readLifecycleRules(
      parseXml(
        `<LifecycleConfiguration><Rule><Status>Enabled</Status>${text}</Rule></LifecycleConfiguration>`,
      ),
    );
    const placed = {
      version: { kind, key: 'key', file, isLatest: newerCount === 0 },
      newerCount,
      replacedMs: 3.5 * DAY_MS,
      isOldest,
    };
    return [1, 2, 3, 4, 5, 6, 999].find((day) => expiryOf(rule!, placed, day * DAY_MS)?.ifRevision === 7);
  };
  const current = '<Expiration><Days>2</Days></Expiration>';
  const noncurrent =
    '<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays><NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration>';
  assert.deepEqual(
    [0, 1].map((newer) => firstDay(current, 'file', newer)),
    [3, undefined],
  );
  assert.deepEqual(
    [0, 1, 2].map((newer) => firstDay(noncurrent, 'file', newer)),
    [undefined, undefined, 5],
  );
  // Removing a marker above an older version would bring that one back.
  assert.deepEqual(
    [true, false].map((isAlone) => firstDay(current, 'deleteMarker', 0, isAlone)),
    [3, undefined],
  );
  const filters = [
    '<Tag><Key>a</Key><Value>1</Value></Tag>',
    '<Tag><Key>a</Key><Value>2</Value></Tag>',
    '<And><Prefix>k</Prefix><ObjectSizeLessThan>10</ObjectSizeLessThan></And>',
  ];
  assert.deepEqual(
    filters.map((filter) => firstDay(`<Filter>${filter}</Filter>${current}`, 'file', 0)),
    [3, undefined, undefined],
  );
});
