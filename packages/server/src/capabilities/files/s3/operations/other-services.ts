/** Requests on the port of S3 that are for another service: STS, MinIO's own routes, S3 Control and S3 Express. */
import { hash } from 'node:crypto';
import {
  callerIdentity,
  STS_ACTION,
  STS_NAMESPACE,
  stsActionIn,
  stsRefusal,
} from '../../../../services/access-keys/caller-identity.ts';
import { receiveText } from '../../exchange/xml-reader.ts';
import { toXml, XML_DECLARATION, XML_HEADERS, type XmlFields } from '../../exchange/xml-writer.ts';
import { STS_FORM_BYTES_MAX } from '../wire/limits.ts';
import { notImplemented, s3ErrorOf } from '../wire/s3-error.ts';
import type { S3Request } from '../wire/s3-request.ts';
import type { S3Signers } from '../wire/s3-signer.ts';
import type { S3Parts } from './s3-call.ts';

const MINIO_PATH = /^\/minio\/(admin|kms|health|metrics|prometheus|v\d+\/metrics)\//;
const METRICS_ADVICE = "Synod's metrics are at /metrics on the port for clients.";
const ADMIN_ADVICE = 'Use `synod health`, `synod user`, `synod role`, `synod access-key` and `synod files`.';
/** By the errors of S3, where STS has another code. */
const STS_CODES: Readonly<Record<string, string>> = {
  InvalidAccessKeyId: 'InvalidClientTokenId',
  RequestTimeTooSkewed: 'RequestExpired',
};

/** Their signatures follow other rules than those of S3, so this comes before the check. @returns false if the request is for S3 */
export async function answerOtherService(
  parts: S3Parts,
  request: S3Request,
  signers: S3Signers,
): Promise<boolean> {
  const { headers, place, query } = request;
  // mc does not sort the values of this parameter for its signature.
  if (place.key === '' && query.has('events'))
    throw notImplemented(
      "MinIO's listening for events. Send them to a queue, with `mc event add --event put,delete`",
    );
  if (headers.has('x-amz-account-id') && place.bucket === 'v20180820') throw notImplemented('S3 Control');
  if (headers.has('x-amz-request-route')) throw notImplemented('S3 Object Lambda');
  if (headers.get('authorization')?.includes('/s3express/aws4_request'))
    throw notImplemented('directory buckets');
  if (request.isBucketInHost) return false;
  return place.bucket === '' ? await answerSts(parts, request, signers) : await refuseMinio(parts, request);
}

async function refuseMinio({ member }: S3Parts, { exchange, headers }: S3Request): Promise<boolean> {
  const [, area] = MINIO_PATH.exec(exchange.sentPath) ?? [];
  if (area === undefined) return false;
  // This is the library of `mc admin`. Its PUT must not become an object in a bucket of that name.
  const isAdminClient = headers.get('user-agent')?.includes('madmin-go');
  if (!isAdminClient && (await member.holds({ bucket: 'minio', key: '' })) !== 'nothing') return false;
  const advice = /metrics|prometheus/.test(area) ? METRICS_ADVICE : ADMIN_ADVICE;
  const Message = `Synod does not implement MinIO's ${exchange.sentPath}. ${advice}`;
  exchange.send(
    501,
    { 'content-type': 'application/json' },
    JSON.stringify({ Code: 'NotImplemented', Message }),
  );
  return true;
}

async function answerSts({ settings }: S3Parts, request: S3Request, signers: S3Signers): Promise<boolean> {
  const { exchange, method } = request;
  const isPost = method === 'POST' && !request.isForm;
  if (!isPost && method !== 'GET') return false;
  const form = (isPost && (await receiveText(exchange, exchange.body(), STS_FORM_BYTES_MAX))) || '';
  const action = stsActionIn(`${exchange.url}&${form}`);
  if (action === undefined) return false;
  const RequestId = String(exchange.response.getHeader('x-amz-request-id'));
  const send = (status: number, root: string, fields: XmlFields): void =>
    exchange.send(
      status,
      { ...XML_HEADERS, 'x-amzn-requestid': RequestId },
      XML_DECLARATION + toXml({ [`${root} xmlns="${STS_NAMESPACE}"`]: fields }),
    );
  const refuse = (status: number, Code: string, Message: string): void =>
    send(status, 'ErrorResponse', {
      Error: { Type: status < 500 ? 'Sender' : 'Receiver', Code, Message },
      RequestId,
    });
  if (action !== STS_ACTION) {
    refuse(400, 'InvalidAction', stsRefusal(action));
    return true;
  }
  exchange.operation = action;
  try {
    exchange.user = await signers.findOfSts(request, hash('sha256', form));
    send(200, `${action}Response`, {
      [`${action}Result`]: callerIdentity(settings.account, exchange.user),
      ResponseMetadata: { RequestId },
    });
  } catch (error) {
    const { code, status, message } = s3ErrorOf(error);
    if (code === 'InternalError') throw error;
    refuse(status, STS_CODES[code] ?? code, message);
  }
  return true;
}
