/** What web applications use: links of Signature Version 2, forms, public files and the health route. */
import assert from 'node:assert/strict';
import { createHmac, randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import { signedPost } from '../queues/signing.ts';
import { denial, policyOf } from '../tls-policy.ts';
import { answerOf, type Credentials, type Fields, presigned, type Step } from './door-client.ts';
import { MODEL } from './s3-model.ts';
import { addUserWithKey, serveDoors, synod, untilOutcome } from './served-doors.ts';

const { s3, dav, endpoint } = await serveDoors({ after });
const DENIED = '403 AccessDenied';
const PUBLIC = { 'x-amz-acl': 'public-read' };
const FORM = { 'content-type': 'multipart/form-data; boundary=b' };
const NAMED = 'up/$' + '{filename}';
const [rootKey, dropKey] = await Promise.all([
  addUserWithKey(endpoint, 'root'),
  addUserWithKey(endpoint, 'drop'),
]);
for (const line of [
  'role add drop',
  'role grant-permission drop write --prefix //files/acls/',
  'role grant-permission drop write --prefix //files/new-',
  'user grant-role drop drop',
  'auth enable',
])
  await synod(endpoint, line);
await untilOutcome(s3, 'GET /', DENIED);
const root = s3.signingWith(rootKey);
const drop = s3.signingWith(dropKey);
for (const bucket of ['links', 'forms', 'acls', 'site', 'blocked']) await root.ok(`PUT /${bucket}`);
await untilOutcome(root, 'PUT /links/upgraded?x-amz-acl=public-read', '200');

const signV2 = ({ secret }: Credentials, text: string) =>
  createHmac('sha1', secret).update(text).digest('base64');

function linkV2(
  line: string,
  { type = '', headers = '', seconds = 60, key = rootKey, resource = '' } = {},
): string {
  const [method, target = ''] = line.split(' ');
  const Expires = String(Math.floor(Date.now() / 1000) + seconds);
  const Signature = signV2(key, `${method}\n\n${type}\n${Expires}\n${headers}${resource || target}`);
  return `${line}${line.includes('?') ? '&' : '?'}${new URLSearchParams({ AWSAccessKeyId: key.id, Expires, Signature })}`;
}

function signedFields(conditions: unknown[], { key = rootKey, seconds = 60 } = {}): Fields {
  const expiration = new Date(Date.now() + seconds * 1000).toISOString();
  const policy = btoa(JSON.stringify({ expiration, conditions: [{ bucket: 'forms' }, ...conditions] }));
  return { AWSAccessKeyId: key.id, policy, signature: signV2(key, policy) };
}

function formOf(fields: Fields, file = 'data', filename = 'a.txt'): string {
  const part = (name: string, more = '') =>
    `--b\r\nContent-Disposition: form-data; name="${name}"${more}\r\n\r\n`;
  const head = Object.entries(fields).map(([name, value]) => `${part(name)}${value}\r\n`);
  return `${head.join('')}${part('file', `; filename="${filename}"`)}${file}\r\n${part('submit')}Send\r\n--b--\r\n`;
}

const allow = (Action: unknown, resource: string, more = {}) => ({
  Effect: 'Allow',
  Principal: '*',
  Action,
  Resource: `arn:aws:s3:::${resource}`,
  ...more,
});
const blockOf = (name: string) =>
  `<PublicAccessBlockConfiguration><${name}>true</${name}></PublicAccessBlockConfiguration>`;

test('a link of version 2 does one thing, for a time', async () => {
  const MISMATCH = '403 SignatureDoesNotMatch';
  const upload = `${linkV2('PUT /links/a%20b', { type: 'text/csv', headers: 'x-amz-meta-by:me\n' })}&content-type=text%2Fcsv&x-amz-meta-by=me`;
  const download = linkV2('GET /links/a%20b');
  await s3.play([
    [linkV2('PUT /links/any'), 200, { 'content-type': 'image/png' }],
    [upload, MISMATCH, { 'content-type': 'text/html' }],
    [upload, MISMATCH, PUBLIC],
    [`${upload}&x-amz-copy-source=links/any`, MISMATCH],
    [`${upload}&acl`, MISMATCH],
    [upload, 200, {}, 'one'],
    [download.replace('GET', 'DELETE'), MISMATCH],
    [download.replace(/Expires=\d/, 'Expires=9'), MISMATCH],
    [`${download}&response-content-type=text/html`, MISMATCH],
    [`${download}&versionId=null`, MISMATCH],
    [download, MISMATCH, { host: 'site.localhost' }],
    [linkV2('GET /a%20b', { resource: '/links/a%20b' }), 200, { host: 'links.localhost' }],
    [linkV2('GET /links/a%20b', { seconds: -5 }), DENIED],
    [linkV2('GET /links/a%20b', { key: dropKey }), DENIED],
    [linkV2('GET /links'), '400 InvalidRequest'],
    [linkV2('GET /links/a%20b', { seconds: Number.POSITIVE_INFINITY }), DENIED],
  ]);
  const { text, headers } = await s3.ok(linkV2('GET /links/a%20b?response-content-disposition=inline'));
  assert.deepEqual(
    [text, headers['content-type'], headers['x-amz-meta-by'], headers['content-disposition']],
    ['one', 'text/csv', 'me', 'inline'],
  );
});

test('a link of version 4 is refused if it is incomplete, or valid for more than seven days', async () => {
  const INVALID = '400 AuthorizationQueryParametersError';
  const link = presigned(rootKey, s3, 'GET /links/upgraded');
  const lasting = (seconds: number) => link.replace('X-Amz-Expires=60', `X-Amz-Expires=${seconds}`);
  await s3.play([
    [link, 200],
    [link.replace(/&X-Amz-Signature=.*/, ''), INVALID],
    [lasting(7 * 86_400), '403 SignatureDoesNotMatch'],
    [lasting(7 * 86_400 + 1), INVALID],
  ]);
});

test('a form stores only what its policy allows', async () => {
  const conditions = [
    ['starts-with', '$key', 'up/'],
    ['starts-with', '$Content-Type', 'image/'],
    ['content-length-range', 2, 5],
  ];
  const good = { key: NAMED, 'Content-Type': 'image/png', ...signedFields(conditions) };
  const refused: [outcome: string, body: string][] = [
    [DENIED, formOf({ ...good, key: 'other/a' })],
    [DENIED, formOf({ ...good, 'Content-Type': 'image/png, text/html' })],
    [DENIED, formOf({ ...good, acl: 'public-read' })],
    [DENIED, formOf({ key: 'up/a' })],
    [DENIED, formOf({ ...good, ...signedFields(conditions, { seconds: -5 }) })],
    [DENIED, formOf({ ...good, ...signedFields(conditions, { key: dropKey }) })],
    ['403 SignatureDoesNotMatch', formOf({ ...good, policy: signedFields([])['policy']! })],
    ['400 InvalidPolicyDocument', formOf({ ...good, ...signedFields([['ends-with', '$key', 'a']]) })],
    ['400 InvalidPolicyDocument', formOf({ ...good, policy: 'ew==', signature: signV2(rootKey, 'ew==') })],
    ['400 InvalidArgument', formOf({ ...good, KEY: 'other/a' })],
    ['400 InvalidArgument', formOf(good, 'data', '')],
    ['400 EntityTooSmall', formOf(good, '1')],
    ['400 EntityTooLarge', formOf(good, '123456')],
    ['400 MalformedPOSTRequest', formOf(good).replace(/ta\r\n--b\r\n.*?"submit.*/s, '')],
    ['400 MaxPostPreDataLengthExceededError', formOf({ ...good, 'x-ignore-me': 'x'.repeat(3_000_000) })],
  ];
  await s3.play(refused.map(([outcome, body]) => ['POST /forms', outcome, FORM, body]));
  await s3.play([['POST /links', DENIED, FORM, formOf(good)]]);
  assert.deepEqual((await root.ok('GET /forms')).all('Key'), []);
  await s3.play([
    ['POST /forms?x-amz-acl=public-read', 204, { ...FORM, ...PUBLIC }, formOf(good, '12345', 'C:/ü $&.png')],
    ['GET /forms/up/%C3%BC%20%24%26.png', DENIED],
  ]);
  const { text, headers } = await root.ok('GET /forms/up/%C3%BC%20%24%26.png');
  assert.deepEqual([text, headers['content-type']], ['12345', 'image/png']);
});

test('a form is refused as soon as its file is too large', async () => {
  const fields = { key: 'endless', ...signedFields([{ key: 'endless' }, ['content-length-range', 0, 1000]]) };
  const sent = s3.open('POST /forms', { ...FORM, 'content-length': String(2 ** 30) });
  sent.write(formOf(fields, 'x'.repeat(9000)).slice(0, -5000));
  assert.equal((await answerOf(sent)).outcome, '400 EntityTooLarge');
  sent.destroy();
});

test('a form chooses its answer', async () => {
  const file = randomBytes(1_500_000).toString('hex');
  const send = (fields: Fields, text?: string) =>
    s3.send(
      'POST /forms',
      FORM,
      formOf({ key: 'a b', ...fields, ...signedFields([{ key: 'a b' }, fields]) }, text),
    );
  const { status, headers } = await send({ success_action_redirect: 'https://app.test/done?id=1' });
  assert.deepEqual(
    [status, headers.location],
    [303, 'https://app.test/done?id=1&bucket=forms&key=a+b&etag=%228d777f385d3dfec8815d20f7496026dc%22'],
  );
  assert.equal((await send({ success_action_redirect: 'javascript:1' })).status, 204);
  assert.equal((await send({ 'x-amz-checksum-crc32': 'AAAAAA==' })).outcome, '400 BadDigest');
  const created = await send({ success_action_status: '201', acl: 'public-read' }, file);
  assert.deepEqual([created.status, created.all('Location')], [201, [`http://${s3.host}/forms/a%20b`]]);
  assert.ok((await s3.text('/forms/a%20b')) === file);
});

test('public-read opens one object under one name, and none of its past', async () => {
  await root.ok(
    'PUT /acls?versioning',
    {},
    '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>',
  );
  const old = (await root.ok('PUT /acls/open', PUBLIC, 'old')).headers['x-amz-version-id'];
  for (const key of ['open', 'moved', 'replaced', 'closed', 'deleted'])
    await root.ok(`PUT /acls/${key}`, PUBLIC, '<script>');
  await synod(endpoint, 'files snapshot acls then --user=root:root-password');
  await root.play([
    ['PUT /acls/copy', 200, { 'x-amz-copy-source': 'acls/open' }],
    ['PUT /acls/replaced', 200],
    ['PUT /acls/closed?acl', 200, { 'x-amz-acl': 'private' }],
    ['DELETE /acls/deleted', 204],
  ]);
  await dav.withPassword(rootKey).play([
    ['COPY /acls/open', 201, { destination: '/acls/dav-copy' }],
    ['MOVE /acls/moved', 201, { destination: '/acls/dav-moved' }],
  ]);
  await drop.play([
    ['GET /acls/open', 200],
    ['PUT /acls/copy?acl', DENIED, PUBLIC],
    ['PUT /acls?acl', DENIED, PUBLIC],
    ['PUT /acls?policy', DENIED, {}, policyOf(allow('s3:GetObject', 'acls/*'))],
    ['DELETE /acls?publicAccessBlock', DENIED],
  ]);
  const hidden = [
    'copy',
    'replaced',
    'closed',
    'deleted',
    'dav-copy',
    'dav-moved',
    'none',
    'open?tagging',
    'open?acl',
    `open?versionId=${old}`,
    '',
  ];
  await s3.play([
    ...hidden.map((rest) => [`GET /acls/${rest}`, DENIED] as const),
    ['GET /acls_at_then/open', DENIED],
    ['GET /no-bucket/open', DENIED],
    ['PUT /acls/open', DENIED],
    ['DELETE /acls/open', DENIED],
    ['GET /acls/open?response-content-type=text/html', '400 InvalidRequest'],
    ['GET /acls/open', 206, { range: 'bytes=1-2' }],
  ]);
  await dav.play([['GET /acls/open', 401]]);
  assert.match(String((await s3.ok('HEAD /acls/open')).headers['content-security-policy']), /^sandbox/);
  await root.ok('PUT /acls/copy?acl', {}, await root.text('/acls/open?acl'));
  await root.ok('PUT /acls?acl', PUBLIC);
  await s3.play([
    ['GET /acls/copy', 200],
    ['GET /acls', 200],
    ['GET /acls/closed', DENIED],
    ['GET /acls?versions', DENIED],
  ]);
});

test('a new bucket is public only if its creator may read it, and its ownership allows ACLs', async () => {
  await drop.play([
    ['PUT /new-public', DENIED, PUBLIC],
    ['PUT /new-private', 200],
  ]);
  await root.play([
    [
      'PUT /new-public',
      '400 AccessControlListNotSupported',
      { ...PUBLIC, 'x-amz-object-ownership': 'BucketOwnerEnforced' },
    ],
    ['HEAD /new-public', 404],
    ['PUT /new-public', 200, PUBLIC],
    ['PUT /new-public/a', 200],
  ]);
  await s3.play([
    ['GET /new-public', 200],
    ['GET /new-public/a', DENIED],
    ['PUT /new-public/b', DENIED],
    ['GET /new-private', DENIED],
  ]);
});

test('a grant that would not be enforced is refused, and opens nothing', async () => {
  const open = await root.text('/links/upgraded?acl');
  await root.ok('PUT /links/granted');
  const others = [
    open.replace('>READ<', '>WRITE<'),
    open.replace('AllUsers', 'AuthenticatedUsers'),
    open.replace('>FULL_CONTROL<', '>READ<'),
    open.replaceAll('<ID>', '<ID>other'),
  ];
  await root.play(
    others.map((acl) => ['PUT /links/granted?acl', '400 AccessControlListNotSupported', {}, acl]),
  );
  await s3.play([['GET /links/granted', DENIED]]);
});

test('a policy opens what it names', async () => {
  for (const key of ['pub/a', 'pub2', 'img/x/1.png', 'img/1.png.txt']) await root.ok(`PUT /site/${key}`);
  const policy = policyOf(
    allow(['s3:GetBucketLocation'], 'site', { Principal: { AWS: ['*'] } }),
    allow('s3:ListBucket', 'site', { Condition: { StringEquals: { 's3:prefix': ['pub/'] } } }),
    allow('s3:GetObject', 'site/pub/*'),
    allow('s3:getobject', 'site/img/*/?.png'),
  );
  await root.ok('PUT /site?policy', {}, policy);
  assert.equal(await root.text('/site?policy'), policy);
  assert.deepEqual((await root.ok('GET /site?policyStatus')).all('IsPublic'), ['true']);
  await s3.play([
    ...['/pub/a', '/img/x/1.png', '?location', '?list-type=2&prefix=pub/'].map(
      (rest) => [`GET /site${rest}`, 200] as const,
    ),
    ...['/pub2', '/img/1.png.txt', '', '?prefix=pub', '?policy', '/pub/a?versionId=null', '_at_1/pub/a'].map(
      (rest) => [`GET /site${rest}`, DENIED] as const,
    ),
    ['GET /site/pub/none', '404 NoSuchKey'],
    [presigned(dropKey, s3, 'GET /site/pub/a?response-content-type=a'), 200],
  ]);
  await root.ok('DELETE /site?policy');
  await s3.play([['GET /site/pub/a', DENIED]]);
});

test('a policy that would not be enforced is refused, with its statement', async () => {
  const changes = [
    { Effect: 'Deny' },
    denial('s3:GetObjekt', 'arn:aws:s3:::site/*'),
    denial('s3:*', 'arn:aws:s3:::site2/*'),
    { Principal: { AWS: 'arn:aws:iam::1:user/ann' } },
    { Action: 's3:PutObject' },
    { Action: 's3:*' },
    { NotResource: 'arn:aws:s3:::site/secret/*' },
    { Resource: 'arn:aws:s3:::site2/*' },
    { Resource: 'arn:aws:s3:::site' },
    { Condition: { IpAddress: { 'aws:SourceIp': '10.0.0.0/8' } } },
    { Condition: { StringLike: { 'aws:Referer': 'https://a.test/*' } } },
    { Condition: { StringLike: { 's3:prefix': 'a' } } },
  ];
  const good = allow('s3:GetObject', 'site/*');
  for (const change of changes) {
    const { outcome, all } = await root.send(
      'PUT /site?policy',
      {},
      policyOf(good, { ...good, Sid: 'Odd', ...change }),
    );
    assert.match(`${outcome} ${all('Message')}`, /^400 MalformedPolicy Statement 2 \("Odd"\)/);
  }
  await root.play([
    ['PUT /site?policy', '400 MalformedPolicy', {}, policyOf(good).slice(0, -1)],
    ['GET /site?policy', '404 NoSuchBucketPolicy'],
  ]);
});

test('each switch of the public access block is enforced, and so is the ownership', async () => {
  const policy = policyOf(allow('s3:GetObject', 'blocked/by-policy'));
  await root.play([
    ['PUT /blocked/by-acl', 200, PUBLIC],
    ['PUT /blocked/by-policy', 200],
    ['PUT /blocked?policy', 204, {}, policy],
  ]);
  const statuses = async () => [
    (await root.send('POST /blocked/new?uploads', PUBLIC)).status,
    (await s3.send('GET /blocked/by-acl')).status,
    (await root.send('PUT /blocked?policy', {}, policy)).status,
    (await s3.send('GET /blocked/by-policy')).status,
  ];
  for (const [at, name] of [
    'BlockPublicAcls',
    'IgnorePublicAcls',
    'BlockPublicPolicy',
    'RestrictPublicBuckets',
  ].entries()) {
    await root.ok('PUT /blocked?publicAccessBlock', {}, blockOf(name));
    assert.deepEqual(await statuses(), [200, 200, 204, 200].with(at, 403), name);
  }
  await root.play([
    ['PUT /blocked?publicAccessBlock', '400 MalformedXML', {}, blockOf('BlockPublicAcl')],
    ['DELETE /blocked?publicAccessBlock', 204],
    [
      'PUT /blocked?ownershipControls',
      200,
      {},
      '<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>',
    ],
    [
      'PUT /blocked?accelerate',
      '501 NotImplemented',
      {},
      '<AccelerateConfiguration><Status>Enabled</Status></AccelerateConfiguration>',
    ],
  ]);
  assert.deepEqual(await statuses(), [400, 403, 204, 200]);
});

test('a policy that requires TLS shuts out plain requests at both doors, and can be removed', async () => {
  await root.ok('PUT /safe');
  await root.ok('PUT /safe/key', PUBLIC, 'secret');
  const policy = policyOf(denial('s3:*', ['arn:aws:s3:::safe', 'arn:aws:s3:::safe/*']));
  await root.play([
    ['PUT /safe?policy', 204, {}, policy],
    ['GET /safe/key', DENIED],
    ['GET /safe/key', DENIED, { 'x-forwarded-proto': 'https' }],
    ['PUT /safe/key', DENIED],
    ['GET /safe', DENIED],
    ['PUT /links/copy', DENIED, { 'x-amz-copy-source': 'safe/key' }],
  ]);
  assert.equal(await root.text('/safe?policy'), policy);
  await s3.play([
    ['GET /safe/key', DENIED],
    [presigned(rootKey, s3, 'GET /safe/key'), DENIED],
    [linkV2('GET /safe/key'), DENIED],
  ]);
  assert.match((await s3.send('GET /safe/key')).text, /without TLS/);
  assert.doesNotMatch((await s3.send('GET /safe/private')).text, /TLS/);
  await dav.withPassword(rootKey).play([
    ['GET /safe/key', 403],
    ['PROPFIND /safe/', 403, { depth: '1' }],
    ['COPY /links/upgraded', 403, { destination: '/safe/copy' }],
  ]);
  await root.play([
    ['DELETE /safe?policy', 204],
    ['GET /safe/key', 200],
  ]);
});

test('a policy that requires TLS denies only the actions and keys that it names', async () => {
  for (const key of ['kept/a', 'free']) await root.ok(`PUT /forms/${key}`);
  const policy = policyOf(denial(['s3:PutObject', 's3:Delete*'], 'arn:aws:s3:::forms/kept/a*'));
  await root.play([
    ['PUT /forms?policy', 204, {}, policy],
    ['GET /forms/kept/a', 200],
    ['PUT /forms/free', 200],
    ['POST /forms/kept/a?uploads', DENIED],
    ['POST /forms?delete', DENIED, {}, '<Delete><Object><Key>kept/a</Key></Object></Delete>'],
    ['PUT /forms/moved/?renameObject', DENIED, { 'x-amz-rename-source': '/forms/kept/' }],
  ]);
  await s3.play([
    ['POST /forms', DENIED, FORM, formOf({ key: 'kept/a', ...signedFields([{ key: 'kept/a' }]) })],
  ]);
  await dav.withPassword(rootKey).play([['DELETE /forms/kept/', 403]]);
  await root.ok('DELETE /forms?policy');
});

test("what Synod lacks of Amazon's model is refused as not implemented, and changes nothing", async () => {
  await root.ok('PUT /bucket');
  await root.ok('PUT /bucket/key', {}, 'data');
  const lacking = MODEL.filter(({ answeredAs }) => answeredAs === 'NotImplemented');
  const directory =
    '<CreateBucketConfiguration><Bucket><Type>Directory</Type></Bucket></CreateBucketConfiguration>';
  await root.play([
    ...lacking.map(({ line, headers }): Step => [line, '501 NotImplemented', headers]),
    ['PUT /a--x-s3', '501 NotImplemented', {}, directory],
    ['GET /v20180820/tags/a', '501 NotImplemented', { 'x-amz-account-id': '0' }],
    ['PUT /bucket/key', '501 NotImplemented', { 'x-amz-meta-snowball-auto-extract': 'true' }],
    ['PUT /bucket/key/below', 200],
    ['DELETE /bucket/key', '501 NotImplemented', { 'x-minio-force-delete': 'true' }],
    ['DELETE /bucket/key/below', 204, { 'x-minio-force-delete': 'true' }],
  ]);
  assert.equal(await root.text('/bucket/key'), 'data');
});

test('STS names the user who has signed, and does nothing else', async () => {
  const ask = (key: Credentials, action = 'GetCallerIdentity') => {
    const body = `Action=${action}&Version=2011-06-15`;
    return s3.send('POST /', signedPost(key, { service: 'sts', body }).headers as Fields, body);
  };
  assert.deepEqual((await ask(dropKey)).all('Arn'), ['arn:aws:iam::000000000000:user/drop']);
  assert.equal((await ask({ ...dropKey, secret: 'wrong' })).outcome, '403 SignatureDoesNotMatch');
  assert.equal((await ask({ ...dropKey, id: 'none' })).outcome, '403 InvalidClientTokenId');
  assert.equal((await ask(rootKey, 'AssumeRole')).outcome, '400 InvalidAction');
  await s3.play([['GET /?Action=GetCallerIdentity', DENIED]]);
});

test("the health routes need no signature, and MinIO's paths hide no object", async () => {
  await untilOutcome(s3, 'GET /minio/health/cluster', '200');
  await s3.play([
    ['GET /_health', 200],
    ['HEAD /minio/health/live', 200],
    ['GET /minio/health/ready', 200],
    ['GET /minio/health/cluster/read', 200],
    ['GET /minio/health/cluster?maintenance=true', 412],
    ['GET /minio/v2/metrics/cluster', 501],
    ['GET /site?events=b&events=a', '501 NotImplemented'],
    ['GET /_health', DENIED, { host: 'site.localhost' }],
  ]);
  assert.equal(JSON.parse((await root.send('GET /minio/admin/v3/info')).text).Code, 'NotImplemented');
  await root.play([
    ['PUT /minio', 200],
    ['PUT /minio/health/live', 200],
    ['GET /minio/health/cluster', '404 NoSuchKey'],
    ['PUT /minio/admin/v3/add-user', 501, { 'user-agent': 'MinIO madmin-go/3.0.70' }],
    ['PUT /minio/admin/v3/notes', 200],
  ]);
  await s3.play([
    ['GET /minio/health/live', DENIED],
    ['GET /minio/health/cluster', 200],
  ]);
});
