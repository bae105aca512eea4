/** Signs a call of SQS's JSON form or of SNS, independently of the code that checks signatures. */
import { createHmac, createSecretKey, hash, type KeyObject } from 'node:crypto';
import type { RequestOptions } from 'node:http';

export interface TestKey {
  readonly id: string;
  readonly secret: string;
}

/** By secret and scope. The benchmark signs on the processors that it measures. */
const signingKeys = new Map<string, KeyObject>();

export function signed(key: TestKey, action: string, input: object, atMs = Date.now()): RequestOptions {
  return signedPost(
    key,
    { service: 'sqs', target: `AmazonSQS.${action}`, body: JSON.stringify(input) },
    atMs,
  );
}

export function signedPost(
  { id, secret }: TestKey,
  { service, target, body }: { service: 'sqs' | 'sns' | 'sts'; target?: string; body: string },
  atMs = Date.now(),
): RequestOptions {
  const time = new Date(atMs).toISOString().replace(/[-:]|\.\d+/g, '');
  const scope = `${time.slice(0, 8)}/eu-west-1/${service}/aws4_request`;
  const names = `host;x-amz-date${target ? ';x-amz-target' : ''}`;
  const targetLine = target ? `x-amz-target:${target}\n` : '';
  const request = `POST\n/\n\nhost:127.0.0.1\nx-amz-date:${time}\n${targetLine}\n${names}\n${hash('sha256', body)}`;
  const signature = createHmac('sha256', signingKeyOf(secret, scope))
    .update(`AWS4-HMAC-SHA256\n${time}\n${scope}\n${hash('sha256', request)}`)
    .digest('hex');
  const authorization = `AWS4-HMAC-SHA256 Credential=${id}/${scope}, SignedHeaders=${names}, Signature=${signature}`;
  return { headers: { host: '127.0.0.1', 'x-amz-date': time, authorization } };
}

function signingKeyOf(secret: string, scope: string): KeyObject {
  const name = `${secret}/${scope}`;
  if (!signingKeys.has(name)) {
    let key = Buffer.from(`AWS4${secret}`);
    for (const text of scope.split('/')) key = createHmac('sha256', key).update(text).digest();
    signingKeys.set(name, createSecretKey(key));
  }
  return signingKeys.get(name)!;
}
