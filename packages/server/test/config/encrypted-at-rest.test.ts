/** S3 and SQS with the declaration that the volumes are encrypted, and after it is withdrawn. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { s3At } from '../backup/test-backups.ts';
import { SETTINGS, untilOutcome } from '../capabilities/files/served-doors.ts';
import { ANY_PORT, clientAt } from '../capabilities/queues/queue-member.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { accepted } from './read.ts';

const HEADER = 'x-amz-server-side-encryption';
const AES = { [HEADER]: 'AES256' };
const DECLARED = { isEncryptedAtRest: true };
const ON = { SqsManagedSseEnabled: 'true' };
const OFF = { SqsManagedSseEnabled: 'false' };
const cluster = await TestCluster.started(
  { after },
  { size: 1, files: { ...SETTINGS, ...DECLARED }, sqs: { ...ANY_PORT, groups: 1, ...DECLARED } },
);
const member = cluster.members[0]!;
await untilOutcome(s3At(member), 'PUT /box', '200');

const configuration = (algorithm: string): string =>
  `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>${algorithm}</SSEAlgorithm></ApplyServerSideEncryptionByDefault><BucketKeyEnabled>true</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>`;
const setQueue = (Attributes: object) =>
  clientAt(member).call('SetQueueAttributes', { QueueUrl: 'q', Attributes });
const ofQueue = async () =>
  (await clientAt(member).call('GetQueueAttributes', { QueueUrl: 'q', AttributeNames: Object.keys(ON) }))
    .Attributes;

test('the flag reaches both capabilities, and health compares it', () => {
  assert.partialDeepStrictEqual(accepted('--encrypted-at-rest --listen-s3-urls=http://127.0.0.1:9000'), {
    capabilities: { files: DECLARED, queues: DECLARED },
    sharedFlags: { 'encrypted-at-rest': 'true' },
  });
});

test('every way to write or read an object names AES256', async () => {
  const s3 = s3At(member);
  const encrypted: typeof s3.ok = async (...request) => {
    const answer = await s3.ok(...request);
    assert.equal(answer.headers[HEADER], 'AES256', request[0]);
    return answer;
  };
  await encrypted('PUT /box/a', AES, 'a');
  for (const line of ['PUT /box/unasked', 'GET /box/a', 'HEAD /box/a']) await encrypted(line);
  await encrypted('PUT /box/a', { ...AES, 'x-amz-copy-source': 'box/a' });
  const upload = `/box/b?uploadId=${(await encrypted('POST /box/b?uploads', AES)).all('UploadId')}`;
  await encrypted(`PUT ${upload}&partNumber=1`, { 'x-amz-copy-source': 'box/a' });
  const { etag } = (await encrypted(`PUT ${upload}&partNumber=1`, {}, 'b')).headers;
  const part = `<Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part>`;
  await encrypted(`POST ${upload}`, {}, `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`);
  const fields = Object.entries({ key: 'c', ...AES, file: 'c' }).map(
    ([name, value]) => `--x\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`,
  );
  await encrypted(
    'POST /box',
    { 'content-type': 'multipart/form-data; boundary=x' },
    `${fields.join('')}--x--\r\n`,
  );
  assert.equal((await s3.send('GET /box/absent')).headers[HEADER], undefined);
});

test('a bucket has the default encryption, and takes no other', async () => {
  const s3 = s3At(member);
  await s3.play([
    ['PUT /box?encryption', 200, {}, configuration('AES256')],
    ['PUT /box?encryption', '501 NotImplemented', {}, configuration('aws:kms')],
    ['PUT /box?encryption', '400 MalformedXML', {}, '<ServerSideEncryptionConfiguration/>'],
    ['GET /absent?encryption', '404 NoSuchBucket'],
    ['PUT /box/a', '400 InvalidArgument', { [HEADER]: 'DES' }],
    ['PUT /box/a', '501 NotImplemented', { [HEADER]: 'aws:kms' }],
    ['PUT /box/a', '501 NotImplemented', { ...AES, [`${HEADER}-aws-kms-key-id`]: 'k' }],
    ['PUT /box/a', '501 NotImplemented', { [`${HEADER}-customer-algorithm`]: 'AES256' }],
  ]);
  assert.match(await s3.text('/box?encryption'), /AES256.*>true</);
  await s3.ok('DELETE /box?encryption');
  assert.match(await s3.text('/box?encryption'), /AES256.*>false</);
});

test('a new queue has SqsManagedSseEnabled, and keeps what it is given', async () => {
  await clientAt(member).call('CreateQueue', { QueueName: 'q' });
  assert.deepEqual(await ofQueue(), ON);
  for (const wanted of [OFF, ON]) assert.deepEqual(await setQueue(wanted).then(ofQueue), wanted);
  await assert.rejects(setQueue({ KmsMasterKeyId: 'k' }), /KMS/);
});

test('without the declaration nothing claims encryption, and refusals name the setting', async () => {
  await s3At(member).ok('PUT /box?encryption', {}, configuration('AES256'));
  await cluster.stop(member);
  for (const name of ['files', 'queues'])
    Object.assign(member.config.capabilities[name]!, { isEncryptedAtRest: false });
  await cluster.startAll();
  const s3 = s3At(member);
  await untilOutcome(s3, 'GET /box?encryption', '404 ServerSideEncryptionConfigurationNotFoundError');
  assert.equal((await s3.ok('GET /box/a')).headers[HEADER], undefined);
  assert.match((await s3.send('PUT /box/a', AES)).text, /encrypted-at-rest/);
  assert.match((await s3.send('PUT /box?encryption', {}, configuration('AES256'))).text, /encrypted-at-rest/);
  assert.deepEqual(await ofQueue(), OFF);
  await assert.rejects(setQueue(ON), /encrypted-at-rest/);
});
