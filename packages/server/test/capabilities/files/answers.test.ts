/** What clients of S3 rely on besides status and code, and what a full store does with its trash. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import type { Fields } from './door-client.ts';
import { serveDoors, synod } from './served-doors.ts';

const { s3, dav, endpoint } = await serveDoors({ after }, {}, { storeBytesMax: 2 * 1024 * 1024 });
for (const path of ['team', 'team/empty']) await s3.ok(`PUT /${path}`);

test('an error has the content type and the elements that it has at AWS', async () => {
  const upload = (await s3.ok('POST /team/up?uploads')).all('UploadId')[0]!;
  const parts =
    '<CompleteMultipartUpload><Part><PartNumber>3</PartNumber><ETag>x</ETag></Part></CompleteMultipartUpload>';
  const cases: [line: string, elements: Fields, headers?: Fields, body?: string][] = [
    ['GET /team/empty', { RangeRequested: 'bytes=0-9', ActualObjectSize: '0' }, { range: 'bytes=0-9' }],
    ['GET /team/empty?partNumber=2', { PartNumberRequested: '2', ActualPartCount: '1' }],
    ['GET /team/a%26b', { Key: 'a&amp;b' }],
    ['PUT /team/copy', { Key: 'source' }, { 'x-amz-copy-source': 'team/source' }],
    ['GET /none/a', { BucketName: 'none' }],
    ['DELETE /team', { BucketName: 'team' }],
    ['GET /team/empty?versionId=7', { Key: 'empty', VersionId: '7' }],
    ['GET /team/a?uploadId=9', { UploadId: '9' }],
    [`POST /team/up?uploadId=${upload}`, { UploadId: upload, PartNumber: '3' }, {}, parts],
    ['GET /team/empty', { Condition: 'If-Match' }, { 'if-match': '"other"' }],
    ['PUT /team/empty', { Condition: 'If-None-Match' }, { 'if-none-match': '*' }],
    [`PUT /team/${'k'.repeat(1025)}`, { Size: '1025', MaxSizeAllowed: '1024' }],
    ['PATCH /team/empty', { Method: 'PATCH', ResourceType: 'OBJECT' }],
  ];
  for (const [line, elements, headers, body] of cases) {
    const answer = await s3.send(line, headers, body);
    assert.equal(answer.headers['content-type'], 'application/xml');
    const expected = { ...elements, HostId: answer.headers['x-amz-id-2'] };
    for (const [name, text] of Object.entries(expected)) assert.deepEqual(answer.all(name), [text], line);
  }
});

test('both doors serve a stored page with the same policy', async () => {
  await s3.ok('PUT /team/page', { 'content-type': 'text/html' }, '<script>1</script>');
  for (const { headers } of [
    await dav.ok('GET /team/page'),
    await s3.ok('GET /team/page'),
    await s3.ok('GET /team/empty?response-content-type=text/html'),
  ])
    assert.deepEqual(
      [headers['content-security-policy'], headers['x-content-type-options']],
      ['sandbox allow-downloads', 'nosniff'],
    );
});

test('F17 the trash of a file that is rewritten often gives way, and that of other buckets stays', async () => {
  await s3.ok('PUT /team/precious', {}, 'deleted first');
  await s3.ok('DELETE /team/precious');
  await s3.ok('PUT /busy');
  const bytes = randomBytes(4096);
  for (let round = 0; round < 20; round++)
    await Promise.all(Array.from({ length: 30 }, () => s3.ok('PUT /busy/state', {}, bytes)));
  await s3.ok('PUT /team/photo', {}, randomBytes(100_000));
  assert.match(await synod(endpoint, 'files ls --trash team'), /precious/);
  assert.match((await s3.send('GET /busy_at_1/state')).text, /gave way/);
});
