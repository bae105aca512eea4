/** The AWS SDK for JavaScript, with its default checksums. Run as a program, with endpoint and credentials in the environment. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { requireClient } from '../../harness/npm-clients.ts';

const { S3, GetObjectCommand, PutObjectCommand, paginateListObjectsV2 } = requireClient('@aws-sdk/client-s3');
const { Upload } = requireClient('@aws-sdk/lib-storage');
const { getSignedUrl } = requireClient('@aws-sdk/s3-request-presigner');

const endpoint = process.env['AWS_ENDPOINT_URL'] ?? assert.fail('AWS_ENDPOINT_URL must name a member');
const client = new S3({ endpoint, region: 'us-east-1', forcePathStyle: true });
const Bucket = 'javascript';
const large = randomBytes(11 * 1024 * 1024);
const small = large.subarray(0, 70_100);

/** The SDK compares the bytes with the checksum that comes with them. */
async function assertStored(Key: string, expected: Buffer, more: object = {}): Promise<void> {
  assert.ok(expected.equals(await buffer((await client.getObject({ Bucket, Key, ...more })).Body)), Key);
}

await client.createBucket({ Bucket });
for (const ChecksumAlgorithm of ['CRC32', 'CRC32C', 'CRC64NVME', 'SHA1', 'SHA256']) {
  const Key = `sums/${ChecksumAlgorithm} +%&ü(*)`;
  for (const Body of [small, Readable.from([small])]) {
    const answer = await client.putObject({
      Bucket,
      Key,
      Body,
      ContentLength: small.length,
      ChecksumAlgorithm,
    });
    assert.ok(answer[`Checksum${ChecksumAlgorithm}`]);
    await assertStored(Key, small);
  }
  await assertStored(Key, small.subarray(5, 10), { Range: 'bytes=5-9' });
}

const uploaded = await new Upload({
  client,
  params: { Bucket, Key: 'large', Body: Readable.from([large]) },
}).done();
assert.match(uploaded.ETag, /-3"$/);
await assertStored('large', large);
await assertStored('large', large.subarray(10 * 1024 * 1024), { PartNumber: 3 });

const link = await getSignedUrl(
  client,
  new PutObjectCommand({ Bucket, Key: 'link', Metadata: { by: 'link' } }),
);
assert.equal((await fetch(link, { method: 'PUT', body: 'sent' })).status, 200);
const fetched = await fetch(await getSignedUrl(client, new GetObjectCommand({ Bucket, Key: 'link' })));
assert.deepEqual([await fetched.text(), fetched.headers.get('x-amz-meta-by')], ['sent', 'link']);

await assert.rejects(client.putObject({ Bucket, Key: 'link', Body: 'x', IfNoneMatch: '*' }), {
  name: 'PreconditionFailed',
});
await client.renameObject({ Bucket, Key: 'moved/', RenameSource: `${Bucket}/sums/` });
assert.deepEqual((await client.listObjectsV2({ Bucket, Delimiter: '/' })).CommonPrefixes, [
  { Prefix: 'moved/' },
]);
for await (const { Contents } of paginateListObjectsV2({ client, pageSize: 2 }, { Bucket }))
  await client.deleteObjects({
    Bucket,
    Delete: { Objects: Contents.map(({ Key }: { Key: string }) => ({ Key })) },
  });
await client.deleteBucket({ Bucket });
