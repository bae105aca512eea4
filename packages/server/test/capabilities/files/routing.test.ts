/** No request for S3 is taken for another one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DoorExchange } from '../../../src/capabilities/files/exchange/door-exchange.ts';
import { operationOf } from '../../../src/capabilities/files/s3/operations/routing.ts';
import type { S3Error } from '../../../src/capabilities/files/s3/wire/s3-error.ts';
import { S3Request } from '../../../src/capabilities/files/s3/wire/s3-request.ts';
import type { Fields } from './door-client.ts';
import { MODEL } from './s3-model.ts';

const SIGNED = { authorization: 'AWS4-HMAC-SHA256' };
const SDK = { ...SIGNED, 'amz-sdk-invocation-id': '1' };

function routeOf(line: string, headers: Fields = {}): string {
  const [method, url] = line.split(' ');
  try {
    return operationOf(new S3Request({ method, url, request: { headers } } as DoorExchange, [])).name;
  } catch (error) {
    return (error as S3Error).code;
  }
}

test("each operation of Amazon's model reaches its own code or none, signed and as a link", () => {
  for (const { name, line, headers, answeredAs } of MODEL) {
    // The door refuses it before it looks for a route.
    if (name === 'WriteGetObjectResponse') continue;
    assert.equal(routeOf(line, { ...headers, ...SDK }), answeredAs, name);
    assert.equal(routeOf(line, headers), answeredAs, `a link for ${name}`);
  }
});

test("an operation that Amazon adds later is refused, and so are MinIO's", () => {
  const lines = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE'].flatMap((method) =>
    ['/?future', '/bucket?future=', '/bucket/key?future', '/bucket/key?x-id=Future'].map(
      (target) => `${method} ${target}`,
    ),
  );
  for (const line of [
    ...lines,
    'PUT /bucket/key?future=2',
    'DELETE /bucket?future=2',
    'PUT /bucket/key?tagging&future',
    'GET /bucket?replication-metrics=2',
  ])
    assert.equal(routeOf(line, SDK), 'NotImplemented', line);
  assert.equal(routeOf('GET /bucket/key?lambdaArn=a', SIGNED), 'NotImplemented');
  for (const header of ['x-amz-rename-source', 'x-amz-future-source'])
    assert.equal(routeOf('PUT /bucket/key', { [header]: 'other' }), 'NotImplemented', header);
});

test('the parameters that pages and clients add select nothing', () => {
  for (const [line, name, headers] of [
    ['GET /bucket/font.eot?', 'GetObject'],
    ['GET /bucket/font.woff2?dd670306&utm_term=', 'GetObject', SIGNED],
    ['GET /bucket/logo.png?1712&part&events=a&x-id=a', 'GetObject'],
    ['PUT /bucket/key?Content-Type=a&upload=7', 'PutObject'],
    ['DELETE /bucket/key?AWSAccessKeyId=a&Expires=1&Signature=b', 'DeleteObject'],
    ['GET /bucket?list-type=2&prefix=&delimiter=&start-after=&metadata=true', 'ListObjectsV2', SDK],
    ['GET /bucket?versions&key-marker=&version-id-marker=', 'ListObjectVersions', SDK],
    ['PUT /bucket/key?x-id=PutObject&x-trace=', 'PutObject', { ...SDK, 'x-amz-meta-data-source': 'a' }],
  ] as const)
    assert.equal(routeOf(line, headers), name, line);
});
