/** Signatures, passwords and rights at both doors. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { after, test } from 'node:test';
import { amzTime, EXCLUSIVE_LOCK, presigned, type Step, sign, signedHeaders } from './door-client.ts';
import { addUserWithKey, serveDoors, synod, untilOutcome } from './served-doors.ts';

const { s3, dav, endpoint } = await serveDoors({ after });
const DENIED = '403 AccessDenied';
const HOUR_MS = 3_600_000;
for (const path of ['team', 'other', 'team/ann/a', 'team/annex', 'team/shared/s', 'team/secret/x'])
  await s3.ok(`PUT /${path}`);
const [rootKey, annKey] = await Promise.all([
  addUserWithKey(endpoint, 'root'),
  addUserWithKey(endpoint, 'ann'),
]);
for (const line of [
  'role add ann',
  'role grant-permission ann readwrite --prefix //files/team/ann/',
  'role grant-permission ann read --prefix //files/team/shared/',
  'role grant-permission ann read --prefix //past/team/shared/',
  'role grant-permission ann read --prefix //past/team/secret/',
  'user grant-role ann ann',
  'auth enable',
])
  await synod(endpoint, line);
await untilOutcome(s3, 'GET /', DENIED);
const root = s3.signingWith(rootKey);
const ann = s3.signingWith(annKey);
const annsMount = dav.withPassword({ id: 'ann', secret: 'ann-password' });

test('the refusal of a new bucket names the right that it needs', async () => {
  assert.match((await ann.send('PUT /other')).all('Message')[0]!, /may write the prefix \/\/files\/other\//);
});

test('a request counts only as it was signed', async () => {
  const line = 'PUT /team/a%2B%40b';
  const host = { host: s3.host };
  const signed = signedHeaders(rootKey, line, { ...host, 'x-amz-meta-a': '1' });
  await s3.play([
    [line, 200, signed],
    ['PUT /team/a+@b', 200, signed],
    ['PUT /team/else', '403 SignatureDoesNotMatch', signed],
    [`${line}?tagging`, '403 SignatureDoesNotMatch', signed],
    [line, '403 SignatureDoesNotMatch', { ...signed, 'x-amz-meta-a': '2' }],
    [line, '403 SignatureDoesNotMatch', signedHeaders({ ...rootKey, secret: annKey.secret }, line, host)],
    [line, '403 InvalidAccessKeyId', signedHeaders({ ...rootKey, id: 'NONE' }, line, host)],
    [
      line,
      '403 RequestTimeTooSkewed',
      signedHeaders(rootKey, line, { ...host, 'x-amz-date': amzTime(Date.now() - HOUR_MS) }),
    ],
    [line, '400 AuthorizationHeaderMalformed', { authorization: 'AWS4-HMAC-SHA256 x' }],
    [line, '400 InvalidRequest', { authorization: 'AWS id:signature' }],
    [line, DENIED],
    ['POST /team', '400 MalformedPOSTRequest', { 'content-type': 'multipart/form-data; boundary=x' }],
  ]);
});

test('a presigned link does one thing, for a time', async () => {
  const link = presigned(rootKey, s3, 'PUT /team/link?x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-meta-by=link');
  await s3.play([
    [link, 200, {}, 'not empty'],
    [link, DENIED, { 'x-amz-copy-source': 'team/secret/x' }],
    [`${link}&x-amz-copy-source=team/secret/x`, '403 SignatureDoesNotMatch'],
    [link.replace('PUT', 'DELETE'), '403 SignatureDoesNotMatch'],
    [presigned(rootKey, s3, 'GET /team/link', amzTime(Date.now() - HOUR_MS)), DENIED],
    [presigned(annKey, s3, 'GET /team/link'), DENIED],
  ]);
  const { text, headers } = await s3.ok(presigned(rootKey, s3, 'GET /team/link'));
  assert.deepEqual([text, headers['x-amz-meta-by']], ['not empty', 'link']);
});

test('signed chunks cannot be changed or reordered', async () => {
  const line = 'PUT /team/chunks';
  const headers = signedHeaders(rootKey, line, {
    host: s3.host,
    'x-amz-content-sha256': 'STREAMING-AWS4-HMAC-SHA256-PAYLOAD',
    'x-amz-decoded-content-length': '6',
  });
  let previous = headers['authorization']!.slice(-64);
  const [one, two, end] = ['one', 'two', ''].map((text) => {
    previous = sign(rootKey, 'AWS4-HMAC-SHA256-PAYLOAD', headers['x-amz-date']!, [
      previous,
      hash('sha256', ''),
      hash('sha256', text),
    ]);
    return `${text.length};chunk-signature=${previous}\r\n${text}\r\n`;
  });
  const body = `${one}${two}${end}`;
  const forged = [body.replace('two', 'owt'), `${two}${one}${end}`, body.replace(/;.*/g, '')];
  await s3.play([
    [line, 200, headers, body],
    ...forged.map((text): Step => [line, '403 SignatureDoesNotMatch', headers, text]),
  ]);
  assert.equal(await root.text('/team/chunks'), 'onetwo');
});

test('S3 keeps a user within the prefixes of its roles', async () => {
  assert.deepEqual((await ann.ok('GET /')).all('Name'), ['team']);
  const upload = `/team/ann/u?uploadId=${(await ann.ok('POST /team/ann/u?uploads')).all('UploadId')[0]}`;
  const denied = [
    'GET /team/annex',
    'GET /team/absent',
    'GET /team_at_1/secret/x',
    'GET /team',
    'GET /team?prefix=ann',
    'GET /team?versions',
    'GET /team?uploads',
    'GET /team/annex?tagging',
    'GET /team/annex?attributes',
    'GET /other?location',
    'PUT /team/shared/s',
    'PUT /team/shared/s?tagging',
    'DELETE /team/shared/s',
    'POST /team/annex?uploads',
    'PUT /team?lifecycle',
    'PUT /team?versioning',
    'PUT /team?cors',
    'DELETE /team',
    'PUT /new',
  ];
  await ann.play([
    ...denied.map((line): Step => [line, DENIED]),
    ['HEAD /team', 200],
    ['PUT /team', '409 BucketAlreadyOwnedByYou'],
    ['GET /team?prefix=ann%2F', 200],
    ['GET /team/ann/../secret/x', '404 NoSuchKey'],
    ['PUT /team/ann/b', 200, { 'x-amz-copy-source': 'team/shared/s' }],
    ['PUT /team/ann/b', DENIED, { 'x-amz-copy-source': 'team/secret/x' }],
    [`PUT ${upload}&partNumber=1`, DENIED, { 'x-amz-copy-source': 'team/secret/x' }],
    ['PUT /team/ann/d/?renameObject', DENIED, { 'x-amz-rename-source': 'shared/' }],
  ]);
  const answer = await ann.ok(
    'POST /team?delete',
    {},
    '<Delete><Object><Key>annex</Key></Object><Object><Key>ann/b</Key></Object></Delete>',
  );
  assert.deepEqual([answer.all('Deleted'), answer.all('Code')], [['<Key>ann/b</Key>'], ['AccessDenied']]);
});

test('WebDAV shows a user the way to its folders, and no more', async () => {
  await dav.play([
    ['OPTIONS /', 200],
    ['GET /team/ann/a', 401],
  ]);
  assert.deepEqual((await annsMount.ok('PROPFIND /team', { depth: '1' })).all('D:href'), [
    '/team/',
    '/team/ann/',
    '/team/shared/',
  ]);
  for (const id of ['ann', annKey.id, 'stranger', ''])
    await dav.withPassword({ id, secret: 'wrong' }).play([['GET /team/ann/a', 401]]);
  const denied = [
    'GET /team/annex',
    'GET /team/absent',
    'PROPFIND /team/secret',
    'PUT /team/shared/s',
    'LOCK /team',
    'PROPPATCH /team/shared/s',
    'MKCOL /team/shared/d',
    'DELETE /team/shared',
    'DELETE /team',
  ];
  await annsMount.play([
    ...denied.map((line): Step => [line, 403, { depth: '0' }]),
    ['MOVE /team/shared/s', 403, { destination: '/team/ann/s' }],
    ['COPY /team/ann/a', 403, { destination: '/team/shared/s' }],
    ['COPY /team/shared', 201, { destination: '/team/ann/s' }],
    ['GET /team/ann/a', 403, { if: '</team/secret/x> (["guess"])' }],
  ]);
});

test("a lock's token works only for its user", async () => {
  const token = String(
    (await dav.withPassword(rootKey).ok('LOCK /team/ann/held', {}, EXCLUSIVE_LOCK)).headers['lock-token'],
  );
  await annsMount.play([
    ['PUT /team/ann/held', 423, { if: `(${token})` }],
    ['UNLOCK /team/ann/held', 403, { 'lock-token': token }],
  ]);
});

test('the past needs a right of its own besides that to the file, at both doors', async () => {
  await synod(endpoint, 'files snapshot team then --user root:root-password');
  const past = '/team_at_then';
  await ann.play([
    [`GET ${past}/shared/s`, 200],
    [`GET ${past}?prefix=shared%2F`, 200],
    ['PUT /team/ann/restored', 200, { 'x-amz-copy-source': `${past}/shared/s` }],
    [`GET ${past}/secret/x`, DENIED],
    [`GET ${past}/ann/a`, DENIED],
    [`GET ${past}/ann/a?attributes`, DENIED],
    [`GET ${past}/ann/a?tagging`, DENIED],
    [`GET ${past}?prefix=ann%2F`, DENIED],
    [`GET ${past}?list-type=2&prefix=ann%2F`, DENIED],
    ['PUT /team/ann/restored', DENIED, { 'x-amz-copy-source': `${past}/ann/a` }],
  ]);
  assert.match((await ann.send(`GET ${past}/ann/a`)).text, /the key \/\/past\/team\/ann\/a/);
  await annsMount.play([
    [`GET ${past}/shared/s`, 200],
    [`GET ${past}/ann/a`, 403],
    [`PROPFIND ${past}/ann/`, 403, { depth: '1' }],
    [`COPY ${past}/ann/`, 403, { destination: '/team/ann/again/' }],
  ]);
  assert.doesNotMatch((await annsMount.ok(`PROPFIND ${past}/`, { depth: '1' })).text, /\/ann\//);
});

test('a deleted user loses both doors', async () => {
  await synod(endpoint, 'user delete ann --user=root:root-password');
  await untilOutcome(ann, 'GET /team/ann/a', '403 InvalidAccessKeyId');
  await untilOutcome(annsMount, 'GET /team/ann/a', '401');
});
