/** Finds out who has signed a request, with S3's rules and errors. */
import { hash } from 'node:crypto';
import type { AccessKey } from '@synod/coordination/access-keys/access-keys-module.ts';
import { present } from '@synod/coordination/state/present.ts';
import { SignatureCheck, type SignatureRefusal } from '../../../../access-keys/signature-check.ts';
import { readSignature, type SignedRequest } from '../../../../access-keys/signature-v4.ts';
import { requestTarget } from '../../../../host/http/request-target.ts';
import type { DoorAdmission, DoorVisitor } from '../../access/admission.ts';
import { ChunkSignatures } from './chunk-signatures.ts';
import { S3Error, type S3ErrorCode } from './s3-error.ts';
import { encodeKey, type S3Request } from './s3-request.ts';

export interface S3Signer {
  readonly visitor: DoorVisitor;
  /** The SHA-256 that the body must have, or the name of its encoding. */
  readonly payload: string;
  /** For a body whose chunks are signed. Undefined if the cluster checks no signatures. */
  readonly chunkSignatures: ChunkSignatures | undefined;
}

export const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD';
const PAYLOAD_HEADER = 'x-amz-content-sha256';
const EMPTY_PAYLOAD = hash('sha256', '');

const CODES: Readonly<Record<SignatureRefusal['code'], S3ErrorCode>> = {
  unsigned: 'AccessDenied',
  keyUnknown: 'InvalidAccessKeyId',
  expired: 'RequestTimeTooSkewed',
  mismatch: 'SignatureDoesNotMatch',
  sealed: 'ServiceUnavailable',
};

export class S3Signers {
  private readonly admission: DoorAdmission;
  private readonly passphrases: readonly string[];
  private readonly checks = new WeakMap<AccessKey, SignatureCheck>();

  constructor(admission: DoorAdmission, passphrases: readonly string[]) {
    this.admission = admission;
    this.passphrases = passphrases;
  }

  async find(request: S3Request, isPageInvited: boolean): Promise<S3Signer> {
    const message = request.exchange.request;
    const isLink = !request.headers.has('authorization');
    const announced = request.headers.get(PAYLOAD_HEADER);
    const payload = announced ?? (isLink ? UNSIGNED_PAYLOAD : EMPTY_PAYLOAD);
    const signed = {
      method: request.method,
      target: request.exchange.url,
      headers: message.headersDistinct,
      payloadHash: payload,
    };
    const signature = readSignature(signed);
    const visitor = await this.admission.admit(
      message,
      signature === undefined ? { kind: 'none' } : { kind: 'accessKey', id: signature.keyId },
      isPageInvited,
    );
    if (visitor?.user === '')
      return { visitor, payload: announced ?? UNSIGNED_PAYLOAD, chunkSignatures: undefined };
    if (signature === undefined) throw errorOfUnsigned(request);
    if (visitor?.accessKey === undefined)
      throw new S3Error(
        'InvalidAccessKeyId',
        `The access key ${signature.keyId} does not exist. See \`synod access-key list\`.`,
        { AWSAccessKeyId: signature.keyId },
      );

    const check = this.checkOf(visitor.accessKey);
    const refusal = refusalOf(check, signed);
    if (refusal !== undefined)
      throw new S3Error(
        isLink && refusal.code === 'expired' ? 'AccessDenied' : CODES[refusal.code],
        refusal.message,
        { AWSAccessKeyId: signature.keyId },
      );
    // Otherwise the holder of a link for an upload could add `x-amz-copy-source`, and copy any file of its signer.
    const unsigned = Object.keys(message.headers).find(
      (name) =>
        name.startsWith('x-amz-') && name !== PAYLOAD_HEADER && !signature.signedHeaders.includes(name),
    );
    if (unsigned !== undefined)
      throw new S3Error('AccessDenied', `The signature must cover the header ${unsigned}.`, {
        HeadersNotSigned: unsigned,
      });
    if (!payload.startsWith('STREAMING-AWS4')) return { visitor, payload, chunkSignatures: undefined };
    const key = present(
      check.signingKeyOf(visitor.accessKey, signature.scope),
      'a key that has verified a signature can be decrypted',
    );
    return { visitor, payload, chunkSignatures: new ChunkSignatures(key, signature) };
  }

  private checkOf(key: AccessKey): SignatureCheck {
    const check =
      this.checks.get(key) ??
      new SignatureCheck({
        keys: { byId: new Map([[key.id, key]]) },
        passphrases: this.passphrases,
        service: 's3',
        decisiveHeaders: [],
      });
    this.checks.set(key, check);
    return check;
  }
}

/** Clients sign the path as they send it, or in its canonical form. Browsers and proxies may encode it anew. */
function refusalOf(check: SignatureCheck, signed: SignedRequest): SignatureRefusal | undefined {
  if (!('code' in check.signer(signed, Date.now()))) return undefined;
  const { path, query } = present(requestTarget(signed.target), 'an S3 request has a valid target');
  const outcome = check.signer({ ...signed, target: `${encodeKey(path)}?${query}` }, Date.now());
  return 'code' in outcome ? outcome : undefined;
}

function errorOfUnsigned({ headers, query }: S3Request): S3Error {
  const authorization = headers.get('authorization');
  if (authorization?.startsWith('AWS ') || query.has('AWSAccessKeyId'))
    return new S3Error(
      'InvalidRequest',
      "Signature Version 2 is not supported. Use AWS4-HMAC-SHA256; in boto3, Config(signature_version='s3v4').",
    );
  if (authorization !== undefined)
    return new S3Error(
      'AuthorizationHeaderMalformed',
      'The request needs x-amz-date, and an Authorization of AWS4-HMAC-SHA256 with Credential, SignedHeaders and Signature.',
    );
  if (query.has('X-Amz-Algorithm'))
    return new S3Error(
      'AuthorizationQueryParametersError',
      'The link is incomplete, or valid for more than seven days.',
    );
  return new S3Error(
    'AccessDenied',
    'The request must be signed. `synod access-key add USER` makes the credentials for it.',
  );
}
