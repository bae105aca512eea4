/** The routes for load balancers. They need no signature. */
import type { S3Request } from '../wire/s3-request.ts';
import type { S3Parts } from './s3-call.ts';

/** No bucket has an underscore in its name. */
const OWN_PATH = '/_health';
const MINIO_PATH = /^\/minio\/health\/(live|ready)$/;

/** @returns false if the request is for S3 */
export async function answerProbe(
  { member }: S3Parts,
  { exchange, method, isBucketInHost }: S3Request,
): Promise<boolean> {
  const path = exchange.sentPath;
  if (isBucketInHost || (method !== 'GET' && method !== 'HEAD')) return false;
  if (path !== OWN_PATH && (!MINIO_PATH.test(path) || (await member.hasBucket('minio')))) return false;
  exchange.operation = 'Health';
  const trouble = path.endsWith('/live') ? undefined : await member.unreadiness();
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' };
  exchange.send(trouble === undefined ? 200 : 503, headers, `${trouble ?? 'ok'}\n`);
  return true;
}
