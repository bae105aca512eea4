/**
 * Finds the operation of a request. S3 tells its operations apart by parameters and headers, and Amazon adds new ones. So an unknown
 * `DELETE /bucket?setting` must not delete the bucket, nor an unknown `GET /bucket/key?setting` answer with the object.
 */
import { notImplemented, S3Error } from '../wire/s3-error.ts';
import type { S3Request } from '../wire/s3-request.ts';
import { OPERATIONS, type S3Operation } from './operation-list.ts';

/** The parameters that select an operation, also in a link. */
const SELECTORS = new Set([
  ...[...OPERATIONS.keys()]
    .flatMap((route) => route.split(' ').slice(2, 3))
    .filter((word) => word !== 'copy'),
  ...`abac analytics annotation default-storage-class intelligent-tiering inventory lambdaArn legal-hold metadataConfiguration
    metadataTable metrics restore retention select session torrent`.split(/\s+/),
]);
/** MinIO's. They have values, and a link to an object may use the same words for something else. */
const MINIO_SELECTORS = /^replication-[\w-]+$/;
/** The parameters of the operations that Synod has, and of links. */
const ARGUMENTS =
  /^(x-.*|response-.*|versionId|partNumber|prefix|delimiter|encoding-type|fetch-owner|start-after|continuation-token|bucket-region|max-(keys|uploads|parts|buckets)|((key|version-id|upload-id|part-number)-)?marker|AWSAccessKeyId|Signature|Expires)$/i;
const NAMES = new Set(Array.from(OPERATIONS.values(), ({ name }) => name));

export function operationOf(request: S3Request): S3Operation {
  const { method, query } = request;
  if (method !== 'GET' && method !== 'HEAD' && query.has('partNumber') && !query.has('uploadId'))
    throw new S3Error('InvalidArgument', 'A partNumber needs an uploadId.');
  const operation = findOperation(request);
  if (operation !== undefined) return operation;
  const selectors = selectorsOf(request);
  if (selectors.length > 0) throw notImplemented(`${method} with ${selectors.join(' and ')}`);
  throw new S3Error('MethodNotAllowed', `S3 has no ${method} for this path.`);
}

export function findOperation(request: S3Request): S3Operation | undefined {
  const { method, place, headers } = request;
  const container = place.bucket === '' ? 'service' : 'bucket';
  const copy = method === 'PUT' && headers.has('x-amz-copy-source') ? ['copy'] : [];
  return OPERATIONS.get(
    [method, place.key === '' ? container : 'object', ...selectorsOf(request), ...copy].join(' '),
  );
}

function selectorsOf(request: S3Request): string[] {
  const { query, headers, method } = request;
  const selectors = [...query.keys()].filter((name) => selects(request, name));
  // The SDKs for Go, JavaScript and Rust name some operations.
  const named = query.get('x-id');
  if (selectors.length === 0 && named && !NAMES.has(named) && !isPlainRead(request)) return [`x-id=${named}`];
  // Such a PUT has no body. Taken for PutObject, it would empty the object.
  if (method === 'PUT' && selectors.length === 0)
    return [...headers.keys()].filter((name) => /^x-amz-(?!copy-source$|meta-).*-source$/.test(name));
  return selectors;
}

/** Amazon's selectors have no value, as a rule. Applications add parameters with values to their links. */
function selects(request: S3Request, name: string): boolean {
  if (SELECTORS.has(name)) return true;
  if (ARGUMENTS.test(name) || isPlainRead(request)) return false;
  const { method, query, headers } = request;
  if (query.get(name) === '' || MINIO_SELECTORS.test(name)) return true;
  return method === 'DELETE' || (method !== 'GET' && method !== 'HEAD' && headers.has('authorization'));
}

/** A download that no SDK has sent. Pages add any parameter to its link, as in `logo.png?1712`, and a proxy may sign it. */
function isPlainRead({ method, headers, place, query }: S3Request): boolean {
  const isRead = method === 'GET' || method === 'HEAD';
  return isRead && place.key !== '' && !headers.has('amz-sdk-invocation-id') && !query.has('uploadId');
}
