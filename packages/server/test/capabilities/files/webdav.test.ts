/** WebDAV on a real member: what desktop clients send, bad input, and how it meets S3. litmus covers the RFC. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { answerOf, EXCLUSIVE_LOCK, type Fields, type Step } from './door-client.ts';
import { serveDoors, untilOutcome } from './served-doors.ts';

const { s3, dav } = await serveDoors({ after });
const update = (properties: string): string =>
  `<D:propertyupdate xmlns:D="DAV:" xmlns:Z="urn:schemas-microsoft-com:"><D:set><D:prop>${properties}</D:prop></D:set></D:propertyupdate>`;
const to = (destination: string, more: Fields = {}): Fields => ({ destination, ...more });

async function listing(path: string): Promise<string[]> {
  return (await dav.ok(`PROPFIND ${path}`, { depth: '1' })).all('D:href').sort();
}

test('each method has the statuses of RFC 4918', async () => {
  assert.equal((await dav.ok('OPTIONS *')).headers['dav'], '1, 2');
  await dav.play([
    ['MKCOL /basic/d', 409],
    ['MKCOL /basic', 201],
    ['MKCOL /basic/', 405],
    ['MKCOL /New%20Folder', 403],
    ['PUT /loose', 403],
    ['DELETE /', 403],
    ['PROPFIND /', 207, { depth: '1' }],
    ['PUT /basic/d/a', 409],
    ['MKCOL /basic/d', 415, {}, 'x'],
    ['MKCOL /basic/d', 201],
    ['PUT /basic/d', 405],
    ['PUT /basic/d/a', 201],
    ['PUT /basic/d/a', 204, {}, 'text'],
    ['MKCOL /basic/d/a', 405],
    ['PUT /basic/d/a/b', 409],
    ['PUT /basic/d/a', 412, { 'if-none-match': '*' }],
    ['PUT /basic/d/b', 412, { 'if-match': '*' }],
    ['GET /basic/d/a', 304, { 'if-none-match': `"${hash('md5', 'text')}"` }],
    ['GET /basic/d/a', 416, { range: 'bytes=4-' }],
    ['PROPFIND /basic', 403],
    ['PROPFIND /basic/absent', 404],
    ['PROPFIND /basic', 400, { depth: '2' }],
    ['POST /basic/d/a', 405],
    ['COPY /basic/d', 201, to('/basic/e')],
    ['MOVE /basic/d', 412, to('/basic/e', { overwrite: 'F' })],
    ['MOVE /basic/d', 403, to('/basic/d/inner')],
    ['MOVE /basic/d/a', 403, to('/basic/d')],
    ['MOVE /basic/d', 409, to('/basic/x/y')],
    ['MOVE /basic/d', 400],
    ['MOVE /basic/d', 502, to('http://other.example/basic/e')],
    ['MOVE /basic/d', 204, to('https://127.0.0.1/basic/e/')],
    ['MOVE /basic/e', 201, to('https://dav.example/basic/f', { 'x-forwarded-host': 'dav.example' })],
    ['MKCOL /second', 201],
    ['MOVE /basic/f', 201, to('/second/f')],
    ['GET /second/f/a', 200],
    ['DELETE /second', 409],
    ['DELETE /second/f', 204],
    ['DELETE /second/f', 404],
    ['DELETE /second', 204],
  ]);
});

test('bad input is refused and changes nothing', async () => {
  await dav.play([
    ['MKCOL /bad', 201],
    ['PUT /bad/a', 201, {}, 'old'],
    ...['x/../a', '%2e%2e/bad/a', 'x%2Fa', 'a%00', '%ff', 'a#part'].map(
      (name): Step => [`PUT /bad/${name}`, 400],
    ),
    [`PUT /bad/${'n'.repeat(5000)}`, 414],
    ['MOVE /bad/a', 400, to('/bad/../a')],
    ...Object.entries({
      'oc-checksum': 'SHA1:00',
      'content-md5': 'AAAA',
      'content-range': 'bytes 0-2/9',
      'x-expected-entity-length': '9',
      'x-oc-mtime': '1e99',
      if: '(<open',
    }).map(([name, value]): Step => ['PUT /bad/a', 400, { [name]: value }, 'new']),
    ...['<Z:a>&#1;</Z:a>', '<Z:a>\x01</Z:a>', '<Y:a/>', '<constructor:a/>', '<Z:1/>', '<Z:a>'].map(
      (property): Step => ['PROPPATCH /bad/a', 400, {}, update(property)],
    ),
    ['PROPPATCH /bad/a', 413, {}, update(`<Z:a>${'x'.repeat(100_000)}</Z:a>`)],
    ['PROPFIND /bad/a', 413, {}, ' '.repeat(200_000)],
  ]);
  assert.deepEqual(
    (await dav.ok('PROPPATCH /bad/a', {}, update('<Z:a>1</Z:a><D:getetag/>'))).all('D:status'),
    ['HTTP/1.1 424 Failed Dependency', 'HTTP/1.1 403 Forbidden'],
  );
  assert.deepEqual(
    [await dav.text('/bad/a'), (await dav.ok('PROPFIND /bad/a')).all('a'), await listing('/bad')],
    ['old', [], ['/bad/', '/bad/a']],
  );
});

test("the Finder's and an editor's way to save keep one version for each content", async () => {
  await dav.ok('MKCOL /saves');
  await s3.ok(
    'PUT /saves?versioning',
    {},
    '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>',
  );
  await dav.ok('PUT /saves/a.txt');
  const token = String(
    (await dav.ok('LOCK /saves/a.txt', { depth: '0' }, EXCLUSIVE_LOCK)).headers['lock-token'],
  );
  await dav.play([
    [
      'PUT /saves/a.txt',
      204,
      { if: `(${token})`, 'transfer-encoding': 'chunked', 'x-expected-entity-length': '5' },
      'first',
    ],
    ['UNLOCK /saves/a.txt', 204, { 'lock-token': token }],
    ['UNLOCK /saves/a.txt', 409, { 'lock-token': token }],
    ['PUT /saves/~a.tmp', 201, {}, 'second'],
    ['MOVE /saves/~a.tmp', 204, to('/saves/a.txt')],
  ]);
  assert.deepEqual((await s3.ok('GET /saves?versions&prefix=a.txt')).all('Size'), ['6', '5']);
});

test('times and types are shared with S3, and properties survive a PUT', async () => {
  await dav.ok('MKCOL /times');
  assert.equal(
    (await dav.ok('PUT /times/a.png', { 'x-oc-mtime': '1000000000' })).headers['x-oc-mtime'],
    'accepted',
  );
  assert.partialDeepStrictEqual((await s3.ok('HEAD /times/a.png')).headers, {
    'x-amz-meta-mtime': '1000000000',
    'content-type': 'image/png',
  });
  const time = 'Sat, 01 Jan 2000 00:00:00 GMT';
  await dav.ok(
    'PROPPATCH /times/a.png',
    {},
    Buffer.from(
      `\ufeff${update(`<Z:Win32LastModifiedTime>${time}</Z:Win32LastModifiedTime><Z:note>&lt;😀</Z:note>`)}`,
      'utf16le',
    ),
  );
  assert.deepEqual((await dav.ok('PROPFIND /times/a.png')).all('D:getlastmodified'), [time]);
  await dav.ok('PUT /times/a.png', {}, 'four');
  assert.deepEqual((await dav.ok('PROPFIND /times/a.png')).all('note'), ['&lt;😀']);
  const space = await dav.ok(
    'PROPFIND /times',
    { depth: '0' },
    '<propfind xmlns="DAV:"><prop><quota-used-bytes/><quota-available-bytes/></prop></propfind>',
  );
  assert.deepEqual(space.all('D:quota-used-bytes'), ['4']);
  assert.ok(Number(space.all('D:quota-available-bytes')[0]) > 0);
});

test('If-Unmodified-Since takes the time that a client gave the file', async () => {
  await dav.ok('MKCOL /dates');
  await dav.ok('PUT /dates/a', { 'x-oc-mtime': '1000000000.5' }, 'first');
  const seen = { 'if-unmodified-since': String((await dav.ok('HEAD /dates/a')).headers['last-modified']) };
  await dav.play([
    ['GET /dates/a', 200, seen],
    ['PUT /dates/a', 204, { ...seen, 'x-oc-mtime': '900000000' }, 'an older file'],
    ['PUT /dates/a', 412, seen, 'third'],
    ['GET /dates/a', 412, seen],
  ]);
});

test('names that no mount can show are left out, and the others stay text', async () => {
  await dav.ok('MKCOL /mixed');
  for (const key of ['a', 'a.txt', 'a/b', '/x', '../x', '.', 'n%00', 'c%01%5C%3Cb%3E'])
    await s3.ok(`PUT /mixed/${key}`);
  assert.deepEqual(await listing('/mixed'), [
    '/mixed/',
    '/mixed/a.txt',
    '/mixed/a/',
    '/mixed/c%01%5C%3Cb%3E',
  ]);
  assert.doesNotMatch((await dav.ok('PROPFIND /mixed', { depth: '1' })).text, /&#x1;|<b>/);
  assert.match(await dav.text('/mixed/'), /&lt;b&gt;/);
  assert.match(String((await dav.ok('GET /mixed/a.txt')).headers['content-security-policy']), /^sandbox/);
  // A file manager deletes the files, and then expects to find their folder.
  await dav.play([
    ['DELETE /mixed/a/b', 204],
    ['DELETE /mixed/a/', 204],
  ]);
  await s3.ok('GET /mixed/a');
});

test('a folder of several pages is listed whole', async () => {
  await dav.ok('MKCOL /long');
  const paths = Array.from({ length: 1050 }, (_, at) => `/long/${at}`);
  for (let at = 0; at < paths.length; at += 75)
    await Promise.all(paths.slice(at, at + 75).map((path) => s3.ok(`PUT ${path}`)));
  assert.deepEqual(await listing('/long'), ['/long/', ...paths.sort()]);
});

test('a lock holds against both doors until it ends', async () => {
  await dav.play([
    ['MKCOL /locks', 201],
    ['MKCOL /locks/d', 201],
    ['PUT /locks/b', 201],
    ['LOCK /locks/x/a', 409, {}, EXCLUSIVE_LOCK],
  ]);
  const { status, headers } = await dav.ok('LOCK /locks/d/a', {}, EXCLUSIVE_LOCK);
  assert.equal(status, 201);
  await s3.play([
    ['PUT /locks/d/a', '409 OperationAborted'],
    ['DELETE /locks/d/a', '409 OperationAborted'],
    ['GET /locks/d/a', 200],
  ]);
  await dav.play([
    ['PUT /locks/d/a', 423],
    ['DELETE /locks/d', 423],
    ['MOVE /locks/d', 423, to('/locks/e')],
    ['COPY /locks/b', 423, to('/locks/d/a')],
    ['LOCK /locks', 423, {}, EXCLUSIVE_LOCK],
    ['PUT /locks/d/a', 412, { if: '(<other>)' }],
    ['LOCK /locks/d/a', 200, { if: `(${headers['lock-token']})`, timeout: 'Second-1' }],
  ]);
  await untilOutcome(dav, 'PUT /locks/d/a', '204');
  await dav.play([
    ['LOCK /locks', 200, {}, EXCLUSIVE_LOCK],
    ['DELETE /locks', 423],
    ['PROPPATCH /locks', 423, {}, update('<Z:a/>')],
  ]);
});

test('a condition is decided when the upload ends, not when it begins', async () => {
  await dav.ok('MKCOL /races');
  const etag = `"${hash('md5', 'old')}"`;
  for (const condition of [{ 'if-match': etag }, { if: `([${etag}])` }] as Fields[]) {
    await dav.ok('PUT /races/a', {}, 'old');
    const slow = dav.open('PUT /races/a', { ...condition, expect: '100-continue' });
    await once(slow, 'continue');
    await s3.ok('PUT /races/a', {}, 'fast');
    assert.equal((await answerOf(slow.end('slow'))).status, 412);
  }
});

test('a copy of depth 0 replaces its destination with an empty folder, unless that is forbidden', async () => {
  await dav.play([
    ['MKCOL /shallow', 201],
    ['MKCOL /shallow/from', 201],
    ['PUT /shallow/from/a', 201],
    ['MKCOL /shallow/to', 201],
    ['PUT /shallow/to/b', 201],
    ['COPY /shallow/from', 412, to('/shallow/to', { depth: '0', overwrite: 'F' })],
    ['COPY /shallow/from', 403, to('/shallow/from', { depth: '0' })],
    ['GET /shallow/to/b', 200],
    ['COPY /shallow/from', 204, to('/shallow/to', { depth: '0' })],
    ['GET /shallow/from/a', 200],
  ]);
  assert.deepEqual(await listing('/shallow/to'), ['/shallow/to/']);
});
