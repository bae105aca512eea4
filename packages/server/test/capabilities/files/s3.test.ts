/** S3 on a real member: the answer to each operation, and to what can be wrong with it. */
import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { answerOf, encodePath, type Fields, type Step } from './door-client.ts';
import { serveDoors, synod, untilOutcome } from './served-doors.ts';

const { s3, dav, endpoint } = await serveDoors({ after });
const etagOf = (bytes: string | Buffer): string => `"${hash('md5', bytes)}"`;
const PART = randomBytes(5 * 1024 * 1024);
const PAST = 'Sat, 01 Jan 2000 00:00:00 GMT';
const TRAILED = {
  'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
  'content-encoding': 'aws-chunked',
  'x-amz-decoded-content-length': '9',
  'x-amz-trailer': 'x-amz-checksum-crc32',
};
const CHUNKS = '4\r\n1234\r\n5\r\n56789\r\n0\r\nx-amz-checksum-crc32:y/Q5Jg==\r\n\r\n';

/** Each object has its key as its bytes. */
async function fill(bucket: string, keys: readonly string[] = []): Promise<void> {
  await s3.ok(`PUT /${bucket}`);
  await Promise.all(keys.map((key) => s3.ok(`PUT /${bucket}/${encodePath(key)}`, {}, key)));
}

async function keysOf(bucket: string): Promise<string[]> {
  return (await s3.ok(`GET /${bucket}?encoding-type=url`)).all('Key').map(decodeURIComponent);
}

async function beginUpload(path: string, headers: Fields = {}): Promise<string> {
  return `${path}?uploadId=${(await s3.ok(`POST ${path}?uploads`, headers)).all('UploadId')[0]}`;
}

function partList(...parts: (readonly [number, string | Buffer])[]): string {
  const elements = parts.map(
    ([number, bytes]) => `<Part><PartNumber>${number}</PartNumber><ETag>${etagOf(bytes)}</ETag></Part>`,
  );
  return `<CompleteMultipartUpload>${elements.join('')}</CompleteMultipartUpload>`;
}

test('buckets are created, found and deleted', () =>
  s3.play([
    ['HEAD /first', 404],
    ['GET /first', '404 NoSuchBucket'],
    ['PUT /first/key', '404 NoSuchBucket'],
    ['DELETE /first/key', '404 NoSuchBucket'],
    ['PUT /First', '400 InvalidBucketName'],
    ['PUT /ab', '400 InvalidBucketName'],
    ['PUT /..', '400 InvalidBucketName'],
    [`GET /${'b'.repeat(5000)}`, '404 NoSuchBucket'],
    ['GET //key', '404 NoSuchBucket'],
    ['GET /%E2%82%AC', '404 NoSuchBucket'],
    ['PUT /first/', 200, { 'x-amz-bucket-object-lock-enabled': 'false', 'x-amz-acl': 'private' }],
    ['PUT /first', '409 BucketAlreadyOwnedByYou'],
    ['HEAD /first/', 200],
    ['GET /first?location', 200],
    ['PUT /key', 200, { host: 'first.localhost:9000' }],
    ['GET /first/key', 200],
    ['DELETE /first', '409 BucketNotEmpty'],
    ['DELETE /first/key', 204],
    ['DELETE /first/key', 204],
    ['DELETE /first', 204],
    ['DELETE /first', '404 NoSuchBucket'],
  ]));

test('what is not implemented is refused, and changes nothing', async () => {
  await fill('refusals', ['key']);
  await s3.play([
    ['PUT /refusals/key?retention', '501 NotImplemented'],
    ['PUT /refusals/key?future', '501 NotImplemented'],
    ['DELETE /refusals/key?future=', '501 NotImplemented'],
    ['DELETE /refusals?metrics', '501 NotImplemented'],
    ['PUT /refusals/key?partNumber=1', '400 InvalidArgument'],
    ['DELETE /refusals/key?versionId=', '400 InvalidArgument'],
    ['DELETE /refusals/key?uploadId=', '404 NoSuchUpload'],
    ['PUT /refusals/key', '501 NotImplemented', { 'x-amz-server-side-encryption': 'AES256' }],
    ['PUT /refusals/key', '501 NotImplemented', { 'x-amz-write-offset-bytes': '3' }],
    ['PUT /refusals/key', '400 AccessControlListNotSupported', { 'x-amz-acl': 'public-read-write' }],
    ['PUT /refusals/key?acl', 200, { 'x-amz-acl': 'private' }],
    ['PATCH /refusals/key', '405 MethodNotAllowed'],
    ['GET /refusals?policy', '404 NoSuchBucketPolicy'],
    ['GET /refusals?logging', 200],
    ['GET /refusals/key?acl', 200],
    ['GET /absent?logging', '404 NoSuchBucket'],
  ]);
  assert.equal(await s3.text('/refusals/key'), 'key');
});

test('any text is a key, and keys are listed by their UTF-8 bytes across pages', async () => {
  const keys = [
    'a',
    'a/',
    'a/b',
    'a.txt',
    'a//b',
    '../up',
    './',
    '/lead',
    'back\\slash',
    'C++ 50% {x}@&$.txt',
    'ctl\x01\r\n',
    'nul\0',
    '<&>',
    '\uffee',
    '😀',
    '\ufeffmark',
    '__proto__',
    'é'.repeat(512),
  ];
  await fill('names', keys);
  for (const key of keys) assert.equal(await s3.text(`/names/${encodePath(key)}`), key);
  const listed: string[] = [];
  for (let token: string | undefined = ''; token !== undefined; ) {
    const page = await s3.ok(
      `GET /names/?list-type=2&delimiter=&encoding-type=url&max-keys=2&continuation-token=${token}`,
    );
    listed.push(...page.all('Key').map(decodeURIComponent));
    token = page.all('NextContinuationToken')[0];
  }
  assert.deepEqual(
    listed,
    keys.toSorted((one, other) => Buffer.compare(Buffer.from(one), Buffer.from(other))),
  );
  assert.deepEqual((await s3.ok('GET /names?prefix=ctl')).all('Key'), ['ctl&#x1;&#xd;&#xa;']);
  await s3.play([
    ...keys.map((key): Step => ['PUT /names/copy', 200, { 'x-amz-copy-source': `names/${encodePath(key)}` }]),
    [`PUT /names/${'k'.repeat(1025)}`, '400 KeyTooLongError'],
    ['PUT /names/%ff', '400 InvalidURI'],
    ['GET /names?max-keys=-1', '400 InvalidArgument'],
    ['GET /names?list-type=2&continuation-token=x', '400 InvalidArgument'],
    ...['prefix', 'marker', 'versions&key-marker', 'uploads&prefix'].map(
      (name): Step => [`GET /names?${name}=${'k'.repeat(5000)}`, 200],
    ),
    ['POST /names?delete', 200, {}, '<Delete><Object><Key>ctl&#x1;&#13;&#10;</Key></Object></Delete>'],
    ['HEAD /names/ctl%01%0D%0A', 404],
  ]);
});

test('a delimiter groups keys; a folder that was made stays, and an implied one goes', async () => {
  await fill('groups', ['a', 'a/b', 'a/c', 'b-1', 'b-2', 'made/', 'made/x', 'implied/x']);
  await s3.play([
    ['DELETE /groups/made/x', 204],
    ['DELETE /groups/implied/x', 204],
  ]);
  for (const [query, ...expected] of [
    ['delimiter=/', 'a b-1 b-2', ' a/ made/', ''],
    ['delimiter=/&max-keys=2', 'a', ' a/', 'a/'],
    ['delimiter=/&marker=a/', 'b-1 b-2', ' made/', ''],
    ['delimiter=-&prefix=b', '', 'b b-', ''],
    ['delimiter=/&prefix=made/', 'made/', 'made/', ''],
    ['max-keys=0', '', '', ''],
    ['max-keys=1', 'a', '', ''],
  ]) {
    const page = await s3.ok(`GET /groups?${query}`);
    assert.deepEqual(
      ['Key', 'Prefix', 'NextMarker'].map((name) => page.all(name).join(' ')),
      expected,
      query,
    );
  }
});

test('headers come back byte for byte, and a link may replace them', async () => {
  await fill('headers');
  const utf8 = Buffer.from('Grüße €').toString('latin1');
  const sent = {
    'content-disposition': `attachment; filename="${utf8}"`,
    'x-amz-meta-mtime': '1700000000.123456789',
    'x-amz-meta-name': utf8,
    'x-amz-website-redirect-location': '/elsewhere',
    'content-type': 'text/x',
    'cache-control': 'no-store',
  };
  await s3.ok(
    'PUT /headers/key',
    { ...sent, ...TRAILED, 'content-encoding': 'gzip, aws-chunked', 'transfer-encoding': 'chunked' },
    CHUNKS,
  );
  for (const method of ['GET', 'HEAD'])
    assert.partialDeepStrictEqual(
      (await s3.ok(`${method} /headers/key`, { 'x-amz-checksum-mode': 'ENABLED' })).headers,
      {
        ...sent,
        'content-encoding': 'gzip',
        'content-length': '9',
        etag: etagOf('123456789'),
        'x-amz-checksum-crc32': 'y/Q5Jg==',
      },
    );
  assert.equal(
    (await s3.ok(`GET /headers/key?response-content-disposition=${encodePath('Grüße €')}`)).headers[
      'content-disposition'
    ],
    utf8,
  );
  await s3.play([
    ['GET /headers/key?response-content-type=a%0D%0Ab:c', '400 InvalidArgument'],
    ['PUT /headers/key', '400 MetadataTooLarge', { 'x-amz-meta-a': 'x'.repeat(2048) }],
  ]);
});

test('reads honour ranges and conditions', async () => {
  await fill('reads', ['0123456789']);
  const line = 'GET /reads/0123456789';
  for (const [range, text] of Object.entries({
    '2-4': '234',
    '7-': '789',
    '-2': '89',
    '8-99': '89',
    '-99': '0123456789',
    '5-2': '0123456789',
    '0-0,2-3': '0123456789',
  }))
    assert.equal((await s3.ok(line, { range: `bytes=${range}` })).text, text, range);
  const { etag = '', 'last-modified': modified = '' } = (await s3.ok(line)).headers;
  await s3.play([
    [line, '416 InvalidRange', { range: 'bytes=10-' }],
    [line, 206, { range: 'bytes=1-', 'if-match': etag, 'if-unmodified-since': PAST }],
    [line, 200, { range: 'bytes=1-', 'if-range': '"other"' }],
    [line, '412 PreconditionFailed', { 'if-match': '"other"' }],
    [line, '412 PreconditionFailed', { 'if-unmodified-since': PAST }],
    [line, 304, { 'if-none-match': `"other", W/${etag}` }],
    [line, 304, { 'if-modified-since': modified }],
    [line, 200, { 'if-modified-since': modified, 'if-none-match': '"other"' }],
    [`${line}?partNumber=1`, 200],
    [`${line}?partNumber=2`, '416 InvalidPartNumber'],
    ['GET /reads/absent', '404 NoSuchKey'],
  ]);
});

test('of conditional writes that meet, one wins', async () => {
  await fill('races', ['old']);
  for (const [key, condition] of [
    ['new', { 'if-none-match': '*' }],
    ['old', { 'if-match': etagOf('old') }],
  ] as const) {
    const statuses = await Promise.all(
      ['0', '1', '2', '3'].map(async (text) => (await s3.send(`PUT /races/${key}`, condition, text)).status),
    );
    assert.deepEqual(statuses.toSorted(), [200, 412, 412, 412]);
    assert.equal(await s3.text(`/races/${key}`), String(statuses.indexOf(200)));
  }
  await s3.play([
    ['PUT /races/absent', '404 NoSuchKey', { 'if-match': '"x"' }],
    ['DELETE /races/old', '412 PreconditionFailed', { 'if-match': '"x"' }],
  ]);
});

test('a body that is not what the client meant leaves the old object', async () => {
  await fill('bodies', ['key']);
  const line = 'PUT /bodies/key';
  const cut = s3.open(line, { 'content-length': String(2 * PART.length) });
  cut.write(PART, () => cut.destroy());
  await once(cut, 'error');
  const refusals = 'synod_files_requests_total{door="s3",operation="PutObject",status="400"}';
  await s3.play([
    [line, '400 BadDigest', { 'content-md5': hash('md5', 'x', 'base64') }, PART],
    [line, '400 InvalidDigest', { 'content-md5': 'short' }],
    [line, '400 XAmzContentSHA256Mismatch', { 'x-amz-content-sha256': hash('sha256', 'x') }, 'y'],
    [line, '400 InvalidArgument', { 'x-amz-content-sha256': 'x' }],
    [line, '400 BadDigest', { 'x-amz-checksum-crc32': 'AAAAAA==' }, 'y'],
    [line, '400 InvalidRequest', { 'x-amz-checksum-crc32': 'AAAAAA==', 'x-amz-checksum-crc32c': 'AAAAAA==' }],
    [line, '400 BadDigest', TRAILED, CHUNKS.replace('1234', '4321')],
    [line, '400 IncompleteBody', TRAILED, CHUNKS.slice(0, 19)],
    [line, '400 IncompleteBody', TRAILED, PART],
    ...['8', '10'].map(
      (size): Step => [
        line,
        '400 IncompleteBody',
        { ...TRAILED, 'x-amz-decoded-content-length': size },
        CHUNKS,
      ],
    ),
    [line, '400 MalformedTrailerError', TRAILED, CHUNKS.replace(/x-amz.*/, '')],
    [line, '411 MissingContentLength', { 'x-amz-content-sha256': TRAILED['x-amz-content-sha256'] }, CHUNKS],
  ]);
  await until('refusals are counted', async () =>
    (await (await fetch(`http://${endpoint}/metrics`)).text()).includes(refusals),
  );
  assert.equal(await s3.text('/bodies/key'), 'key');
});

test('with Expect, a refusal comes instead of 100 Continue', async () => {
  await fill('expecting', ['key']);
  await synod(endpoint, 'files bucket expecting --quota=1000');
  for (const [path, size, outcome] of [
    ['absent/key', 1, '404 NoSuchBucket'],
    ['expecting/key', 1, '412 PreconditionFailed'],
    ['expecting/new', 2 ** 33, '400 EntityTooLarge'],
    ['expecting/new', 2000, '507 QuotaExceeded'],
    ['expecting/new', 1, '200'],
  ] as const) {
    const sent = s3
      .open(`PUT /${path}`, { expect: '100-continue', 'content-length': String(size), 'if-none-match': '*' })
      .on('continue', () => sent.end('x'));
    assert.deepEqual([(await answerOf(sent)).outcome, sent.writableEnded], [outcome, outcome === '200']);
    sent.destroy();
  }
  await dav.play([['PUT /expecting/large', 507, {}, 'x'.repeat(2000)]]);
});

test('parts come in any order, the last of a number counts, and completing twice succeeds twice', async () => {
  await fill('parts', ['source']);
  const upload = await beginUpload('/parts/key', { 'x-amz-meta-a': 'b' });
  await s3.play([
    [
      `PUT ${upload}&partNumber=7`,
      200,
      { 'x-amz-copy-source': '/parts/source', 'x-amz-copy-source-range': 'bytes=1-3' },
    ],
    [
      `PUT ${upload}&partNumber=8`,
      '416 InvalidRange',
      { 'x-amz-copy-source': '/parts/source', 'x-amz-copy-source-range': 'bytes=1-6' },
    ],
    [`PUT ${upload}&partNumber=2`, 200, {}, 'small'],
    [`POST ${upload}`, '400 EntityTooSmall', {}, partList([2, 'small'], [7, 'our'])],
    [`PUT ${upload}&partNumber=2`, 200, {}, PART],
    [`PUT ${upload}&partNumber=10001`, '400 InvalidArgument'],
    [`POST ${upload}`, '400 InvalidPart', {}, partList([2, 'small'])],
    [`POST ${upload}`, '400 InvalidPartOrder', {}, partList([7, 'our'], [2, PART])],
    [`POST ${upload}`, '400 MalformedXML', {}, partList()],
    [`PUT ${upload.replace('key', 'other')}&partNumber=1`, '404 NoSuchUpload'],
    [`DELETE ${upload}${'%E2%82%AC'.repeat(2000)}`, '404 NoSuchUpload'],
    ['HEAD /parts/key', 404],
  ]);
  assert.deepEqual((await s3.ok(`GET ${upload}&part-number-marker=2`)).all('PartNumber'), ['7']);
  const etag = `"${hash('md5', Buffer.from(hash('md5', PART) + hash('md5', 'our'), 'hex'))}-2"`;
  for (const _ of [1, 2])
    assert.deepEqual((await s3.ok(`POST ${upload}`, {}, partList([2, PART], [7, 'our']))).all('ETag'), [
      etag,
    ]);
  assert.ok((await s3.ok('GET /parts/key')).bytes.equals(Buffer.concat([PART, Buffer.from('our')])));
  const { text, headers } = await s3.ok('GET /parts/key?partNumber=2');
  assert.deepEqual([text, headers['x-amz-mp-parts-count'], headers['x-amz-meta-a']], ['our', '2', 'b']);
  assert.deepEqual(
    (await s3.ok('GET /parts/key?attributes', { 'x-amz-object-attributes': 'ObjectParts' })).all('Size'),
    [String(PART.length), '3'],
  );
});

test("a part has its own checksum, unless a copy has changed the object's algorithm", async () => {
  await fill('sums');
  const sumsOf = async (path: string): Promise<unknown[]> => {
    const { headers } = await s3.ok(`HEAD /sums/${path}`, { 'x-amz-checksum-mode': 'ENABLED' });
    return [headers['x-amz-checksum-crc32'], headers['x-amz-checksum-crc32c']];
  };
  const copy = (source: string, algorithm: string) =>
    s3.ok('PUT /sums/copy', { 'x-amz-copy-source': `sums/${source}`, 'x-amz-checksum-algorithm': algorithm });
  for (const type of ['COMPOSITE', 'FULL_OBJECT']) {
    const upload = await beginUpload(`/sums/${type}`, {
      'x-amz-checksum-algorithm': 'CRC32',
      'x-amz-checksum-type': type,
    });
    await s3.ok(`PUT ${upload}&partNumber=1`, {}, '123456789');
    await s3.ok(`POST ${upload}`, {}, partList([1, '123456789']));
    assert.deepEqual(await sumsOf(`${type}?partNumber=1`), ['y/Q5Jg==', undefined], type);
    await copy(type, 'CRC32');
    assert.deepEqual(await sumsOf('copy'), ['y/Q5Jg==', undefined], type);
    await copy(type, 'CRC32C');
    assert.deepEqual(await sumsOf('copy?partNumber=1'), [undefined, undefined], type);
  }
});

test('open uploads are listed and aborted, and one empty part makes an empty object', async () => {
  await fill('uploads');
  const [first, second] = await Promise.all(['d/1', 'd/2', 'e'].map((key) => beginUpload(`/uploads/${key}`)));
  assert.deepEqual((await s3.ok('GET /uploads?uploads&delimiter=/&max-uploads=1')).all('NextKeyMarker'), [
    'd/',
  ]);
  assert.deepEqual((await s3.ok('GET /uploads?uploads&delimiter=/&max-uploads=1&key-marker=d/')).all('Key'), [
    'e',
  ]);
  await s3.play([
    [`GET ${first}`, 200],
    [`DELETE ${first}`, 204],
    [`DELETE ${first}`, '404 NoSuchUpload'],
    [`PUT ${second}&partNumber=1`, 200],
    [`POST ${second}`, 200, {}, partList([1, ''])],
  ]);
  assert.equal(await s3.text('/uploads/d/2'), '');
  assert.deepEqual((await s3.ok('GET /uploads?uploads')).all('Key'), ['e']);
});

test('a copy keeps or replaces metadata and tags', async () => {
  await fill('copies');
  const source = { 'x-amz-copy-source': 'copies/a' };
  await s3.play([
    ['PUT /copies/b', '404 NoSuchKey', source],
    ['PUT /copies/a', 200, { 'x-amz-meta-mode': '644', 'x-amz-tagging': 'k=v%26w' }, PART],
    ['PUT /copies/a', '400 InvalidRequest', source],
    [
      'PUT /copies/b',
      '412 PreconditionFailed',
      { ...source, 'x-amz-copy-source-if-none-match': etagOf(PART) },
    ],
    ['PUT /copies/b', 200, { ...source, 'x-amz-tagging-directive': 'REPLACE' }],
    ['PUT /copies/b', '412 PreconditionFailed', { ...source, 'if-none-match': '*' }],
    ['PUT /copies/a', 200, { ...source, 'x-amz-metadata-directive': 'REPLACE', 'x-amz-meta-mode': '755' }],
    ['PUT /copies/c', '400 InvalidTag', { 'x-amz-tagging': 'k=1&k=2' }],
    ['DELETE /copies/c?tagging', '404 NoSuchKey'],
  ]);
  for (const [key, ...expected] of [
    ['a', '755', 'v&amp;w'],
    ['b', '644'],
  ]) {
    const { headers, bytes } = await s3.ok(`GET /copies/${key}`);
    assert.ok(bytes.equals(PART));
    assert.deepEqual(
      [headers['x-amz-meta-mode'], ...(await s3.ok(`GET /copies/${key}?tagging`)).all('Value')],
      expected,
    );
  }
});

test('a plus in the source of a copy is a space, as at AWS', async () => {
  await fill('plus', ['a b', 'a+b']);
  for (const [source, key] of Object.entries({ 'plus%2Fa+b': 'a b', 'plus/a%2Bb': 'a+b' })) {
    await s3.ok('PUT /plus/copy', { 'x-amz-copy-source': source });
    assert.equal(await s3.text('/plus/copy'), key);
  }
});

test('RenameObject moves an object or a whole folder', async () => {
  await fill('renames', ['a', 'b', 'd/1', 'd/e/2', 'full/3']);
  const rename = (from: string, to: string, outcome: string | number, more: Fields = {}): Step => [
    `PUT /renames/${to}?renameObject`,
    outcome,
    { 'x-amz-rename-source': from, ...more },
  ];
  await s3.play([
    rename('a', 'b', '412 PreconditionFailed', { 'if-none-match': '*' }),
    rename('a', 'c', '412 PreconditionFailed', { 'x-amz-rename-source-if-match': '"x"' }),
    rename('/renames/a', 'c', 200),
    rename('a', 'c', '404 NoSuchKey'),
    rename('d/', 'd/e/f/', '400 InvalidRequest'),
    rename('d/', 'full/', '412 PreconditionFailed'),
    rename('d/', 'x', '400 InvalidRequest'),
    rename('d/', 'x/y/', 200, { 'x-amz-client-token': 'once' }),
    rename('d/', 'x/y/', 200, { 'x-amz-client-token': 'once' }),
  ]);
  assert.deepEqual(await keysOf('renames'), ['b', 'c', 'full/3', 'x/y/1', 'x/y/e/2']);
});

test('DeleteObjects reports each key, and refuses a malformed document as a whole', async () => {
  await fill('deletes', ['a', ' a ', 'b']);
  const object = '<Object><Key>a</Key></Object>';
  const malformed = [
    '',
    '<Delete/>',
    `<Delete>${object}`,
    `<Other>${object}</Other>`,
    `<Delete>${object.repeat(1001)}</Delete>`,
    `<!DOCTYPE d [<!ENTITY e "a">]><Delete>${object}</Delete>`,
    '<a>'.repeat(10_000),
    '<Delete>&#x110000;</Delete>',
  ];
  await s3.play(malformed.map((body) => ['POST /deletes?delete', '400 MalformedXML', {}, body]));
  const answer = await s3.ok(
    'POST /deletes?delete',
    {},
    '<Delete><Object><Key> a </Key></Object><Object><Key>absent</Key></Object><Object><Key>b</Key><ETag>x</ETag></Object></Delete>',
  );
  assert.deepEqual(
    [answer.all('Deleted'), answer.all('Code')],
    [['<Key> a </Key>', '<Key>absent</Key>'], ['PreconditionFailed']],
  );
  assert.deepEqual(await keysOf('deletes'), ['a', 'b']);
});

test('versions and delete markers are listed, read, copied and deleted', async () => {
  await fill('versions', ['key']);
  const versionOf = async (line: string, body = ''): Promise<unknown> =>
    (await s3.ok(line, {}, body)).headers['x-amz-version-id'];
  const status = (text: string): string =>
    `<VersioningConfiguration><Status>${text}</Status></VersioningConfiguration>`;
  await s3.play([
    ['PUT /versions?versioning', '400 IllegalVersioningConfigurationException', {}, status('On')],
    ['PUT /versions?versioning', 200, {}, status('Enabled')],
  ]);
  const second = await versionOf('PUT /versions/key', 'second');
  const marker = await versionOf('DELETE /versions/key');
  assert.deepEqual((await s3.ok('GET /versions?versions')).all('VersionId'), [marker, second, 'null']);
  assert.deepEqual(
    (await s3.ok(`GET /versions?versions&max-keys=1&key-marker=key&version-id-marker=${marker}`)).all(
      'NextVersionIdMarker',
    ),
    [second],
  );
  await s3.play([
    ['GET /versions/key', '404 NoSuchKey'],
    [`GET /versions/key?versionId=${marker}`, '405 MethodNotAllowed'],
    ['GET /versions/key?versionId=x', '404 NoSuchVersion'],
    ['DELETE /versions/key?versionId=%0A%E2%82%AC', 204],
    ['DELETE /versions', '409 BucketNotEmpty'],
    [`DELETE /versions/key?versionId=${marker}`, 204],
  ]);
  assert.equal(await s3.text('/versions/key'), 'second');
  await s3.ok('PUT /versions/key', { 'x-amz-copy-source': 'versions/key?versionId=null' });
  assert.equal(await s3.text('/versions/key'), 'key');
});

test('both doors show a bucket as it was, and do not change its past', async () => {
  await fill('past', ['d/key']);
  await synod(endpoint, 'files snapshot past monday');
  await dav.ok('DELETE /past/d');
  assert.deepEqual([await keysOf('past'), await keysOf('past_at_monday')], [[], ['d/key']]);
  await s3.play([
    ['DELETE /past_at_monday/d/key', '403 AccessDenied'],
    ['DELETE /past_at_monday', '403 AccessDenied'],
    ['GET /past_at_sunday', '404 NoSuchBucket'],
    ['PUT /past/copy', 200, { 'x-amz-copy-source': 'past_at_monday/d/key' }],
  ]);
  await dav.play([
    ['PROPFIND /past_at_monday/d', 207, { depth: '1' }],
    ['PUT /past_at_monday/x', 403],
    ['MOVE /past_at_monday/d', 403, { destination: '/past/d' }],
    ['COPY /past_at_monday/d', 201, { destination: '/past/d' }],
  ]);
  assert.deepEqual(await keysOf('past'), ['copy', 'd/key']);
});

test('a lifecycle rule removes what it names, and nothing else', async () => {
  await fill('expiry', ['keep', ...Array.from({ length: 300 }, (_, at) => `logs/${at}`)]);
  const rule =
    '<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter><Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>';
  await s3.play([
    ['PUT /expiry?lifecycle', '400 MalformedXML', {}, rule.replaceAll('Prefix', 'Prefx')],
    ['GET /expiry?lifecycle', '404 NoSuchLifecycleConfiguration'],
    ['PUT /expiry?lifecycle', 200, {}, rule],
  ]);
  await untilOutcome(s3, 'HEAD /expiry/logs/99', '404');
  assert.deepEqual(await keysOf('expiry'), ['keep']);
});

test('without credentials, a web page needs a CORS rule, and a foreign host name is refused', async () => {
  await fill('pages', ['key']);
  const page = { origin: 'https://app.example.com' };
  const preflight = {
    ...page,
    'access-control-request-method': 'GET',
    'access-control-request-headers': 'X-Amz-Date',
  };
  const rule =
    '<CORSConfiguration><CORSRule><AllowedOrigin>https://*.example.com</AllowedOrigin><AllowedMethod>GET</AllowedMethod><AllowedHeader>x-amz-*</AllowedHeader></CORSRule></CORSConfiguration>';
  await s3.play([
    ['GET /pages/key', '403 AccessDenied', page],
    ['GET /pages/key', '403 AccessDenied', { host: 'rebound.example' }],
    ['OPTIONS /pages/key', '403 AccessForbidden', preflight],
    ['GET /pages?cors', '404 NoSuchCORSConfiguration'],
    ['PUT /pages?cors', 200, {}, rule],
    ['OPTIONS /pages/key', 200, preflight],
    [
      'OPTIONS /pages/key',
      '403 AccessForbidden',
      { ...preflight, origin: 'https://example.com.example.org' },
    ],
    ['PUT /pages/key', '403 AccessDenied', page],
  ]);
  assert.equal((await s3.ok('GET /pages/key', page)).headers['access-control-allow-origin'], page.origin);
});

test('a disk without room refuses data through both doors, and keeps no part of it', async (context) => {
  const full = await serveDoors(context, { reserveBytes: 2 ** 52 });
  await full.s3.play([
    ['PUT /full', 200],
    ['PUT /full/a', '507 InsufficientStorage', {}, PART],
    ['PUT /full/a', '507 InsufficientStorage', { 'transfer-encoding': 'chunked' }, PART],
  ]);
  await full.dav.play([
    ['PUT /full/a', 507, {}, PART],
    ['GET /full/a', 404],
  ]);
});
