/** What clients of S3 rely on besides status and code, and what a full store does with its trash. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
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

test('only video and audio keep their origin, which the player of a browser needs', async () => {
  const media = ['video/mp4', 'Audio/X-WAV', 'video/webm;codecs=vp8,opus', 'application/ogg'];
  const others = [
    'image/svg+xml',
    'video/x+xml',
    'video/mp4,text/html',
    'video/mp4;a=b, text/html',
    'text/html;video/mp4',
  ];
  for (const type of [...media, ...others]) {
    await s3.ok('PUT /team/typed', { 'content-type': type });
    const policy = `sandbox allow-downloads${media.includes(type) ? ' allow-same-origin' : ''}`;
    for (const { headers } of [
      await dav.ok('GET /team/typed'),
      await s3.ok('GET /team/typed'),
      await s3.ok(`GET /team/empty?response-content-type=${encodeURIComponent(type)}`),
    ])
      assert.equal(headers['content-security-policy'], policy, type);
  }
});

test('without access keys, the player of an opened file may fetch it, and that of another page may not', async () => {
  for (const door of [s3, dav])
    for (const [site, status] of Object.entries({
      'same-origin': 200,
      'same-site': 403,
      'cross-site': 403,
    })) {
      const headers = { 'sec-fetch-dest': 'video', 'sec-fetch-site': site };
      assert.equal((await door.send('GET /team/empty', headers)).status, status, site);
    }
});

test('a file from the command line gets the content type of its name', async (t) => {
  const path = `${scratchDirectory(t)}/film`;
  writeFileSync(path, 'frames');
  await synod(endpoint, `files cp ${path} files:team/film.mp4`);
  assert.equal((await s3.ok('GET /team/film.mp4')).headers['content-type'], 'video/mp4');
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
