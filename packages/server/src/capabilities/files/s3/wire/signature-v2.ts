/** Links with AWS Signature Version 2, which boto3 signs by default. */
import { createHmac } from 'node:crypto';
import { encodeKey, headerValueOf, type S3Request } from './s3-request.ts';

/** The parameters of an object that the signature covers, beside those that stand for headers. */
const SIGNED_PARAMETER =
  /^(acl|partNumber|restore|select|select-type|tagging|torrent|uploadId|uploads|versionId|response-(cache-control|expires|content-(disposition|encoding|language|type)))$/;

export function signV2(secret: string, text: Buffer): string {
  return createHmac('sha1', secret).update(text).digest('base64');
}

/** A link names these headers as parameters too, and its user need not send them. */
export function adoptLinkHeaders({ query, headers }: S3Request): void {
  for (const name of ['content-md5', 'content-type']) {
    const value = query.get(name);
    if (value !== null && !headers.has(name)) headers.set(name, headerValueOf(value));
  }
}

/** The texts that the signer of this link may have signed. */
export function signedTextsV2(request: S3Request): Buffer[] {
  const { method, headers, query, place, bucketName } = request;
  const own = new Map([...headers].filter(([name]) => name.startsWith('x-amz-')));
  for (const [name, value] of query)
    if (/^x-amz-/i.test(name)) own.set(name.toLowerCase(), headerValueOf(value));
  const lines = [...own.keys()].sort().map((name) => `${name}:${own.get(name)?.trim()}\n`);
  const parameters = new URLSearchParams([...query].filter(([name]) => SIGNED_PARAMETER.test(name)));
  parameters.sort();
  const pairs = [...parameters].map(([name, value]) => (value === '' ? name : `${name}=${value}`));
  const rest = Buffer.from(pairs.length === 0 ? '' : `?${pairs.join('&')}`);
  const sentPath = (request.isBucketInHost ? `/${bucketName}` : '') + request.exchange.sentPath;
  // As with version 4, a link that names no type takes any: browsers always send one.
  return [...new Set([headers.get('content-type') ?? '', ''])].flatMap((type) =>
    [sentPath, `/${bucketName}/${encodeKey(place.key)}`].map((path) => {
      const head = [
        method,
        headers.get('content-md5') ?? '',
        type,
        query.get('Expires'),
        lines.join('') + path,
      ];
      return Buffer.concat([Buffer.from(head.join('\n'), 'latin1'), rest]);
    }),
  );
}
