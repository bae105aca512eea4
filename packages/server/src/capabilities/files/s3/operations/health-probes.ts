/** The routes for load balancers and for `mc ready`. They need no signature. */
import type { S3Need } from '../../api/door-api.ts';
import type { S3Request } from '../wire/s3-request.ts';
import type { S3Parts } from './s3-call.ts';

/** No bucket has an underscore in its name. */
const OWN_PATH = '/_health';
const NEEDS: ReadonlyMap<string, S3Need | 'nothing'> = new Map([
  [OWN_PATH, 'requests'],
  ['/minio/health/live', 'nothing'],
  ['/minio/health/ready', 'requests'],
  ['/minio/health/cluster', 'writes'],
  ['/minio/health/cluster/read', 'reads'],
]);

/** @returns false if the request is for S3 */
export async function answerProbe({ member }: S3Parts, request: S3Request): Promise<boolean> {
  const { exchange, method, isBucketInHost, place } = request;
  const need = NEEDS.get(exchange.sentPath);
  if (need === undefined || isBucketInHost || (method !== 'GET' && method !== 'HEAD')) return false;
  // A probe has no signature, so a bucket named minio takes only the paths of its objects from it.
  const held = exchange.sentPath === OWN_PATH ? 'nothing' : await member.holds(place);
  if (held === 'file' || (held === 'bucket' && request.isSigned)) return false;
  exchange.operation = 'Health';
  const trouble = need === 'nothing' ? undefined : await member.unreadiness(need);
  const asksToLeave = (need === 'writes' || need === 'reads') && request.parameter('maintenance') === 'true';
  const reason = trouble ?? (asksToLeave ? await member.whyNeeded() : undefined);
  // As at MinIO, 412 says that the member must not be switched off.
  const status = reason === undefined ? 200 : asksToLeave ? 412 : 503;
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' };
  exchange.send(status, headers, `${reason ?? 'ok'}\n`);
  return true;
}
