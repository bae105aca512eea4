/** Finds out who has signed a request, with S3's rules and errors. */
import { hash, timingSafeEqual } from 'node:crypto';
import type { AccessKey } from '@synod/coordination/access-keys/access-keys-module.ts';
import { present } from '@synod/coordination/state/present.ts';
import { requestTarget } from '../../../../host/http/request-target.ts';
import type { Passphrases } from '../../../../host/member-config.ts';
import { openSecret } from '../../../../services/access-keys/secret-seal.ts';
import {
  SignatureCheck,
  type SignatureRefusal,
  sealedRefusal,
} from '../../../../services/access-keys/signature-check.ts';
import {
  hmac,
  readSignature,
  type SignedRequest,
  signingKey,
} from '../../../../services/access-keys/signature-v4.ts';
import type { DoorAdmission, DoorVisitor } from '../../access/admission.ts';
import { DoorRefusal } from '../../exchange/door-refusal.ts';
import { ChunkSignatures } from './chunk-signatures.ts';
import { S3Error, type S3ErrorCode } from './s3-error.ts';
import { encodeKey, type S3Request } from './s3-request.ts';
import { adoptLinkHeaders, signedTextsV2, signV2 } from './signature-v2.ts';

export interface S3Signer {
  readonly visitor: DoorVisitor;
  /** The SHA-256 that the body must have, or the name of its encoding. */
  readonly payload: string;
  /** For a body whose chunks are signed. Undefined if the cluster checks no signatures. */
  readonly chunkSignatures: ChunkSignatures | undefined;
}

export const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD';
export const PLAIN_BODY = { payload: UNSIGNED_PAYLOAD, chunkSignatures: undefined } as const;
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
  private readonly passphrases: Passphrases;
  private readonly checks = new WeakMap<AccessKey, SignatureCheck>();

  constructor(admission: DoorAdmission, passphrases: Passphrases) {
    this.admission = admission;
    this.passphrases = passphrases;
  }

  async find(request: S3Request, isPageInvited: boolean): Promise<S3Signer> {
    const message = request.exchange.request;
    const isLink = !request.headers.has('authorization');
    if (isLink && request.query.has('AWSAccessKeyId')) return await this.findOfLinkV2(request, isPageInvited);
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
    if (visitor?.accessKey === undefined) throw unknownKey(signature.keyId);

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

  /** The user who signed a request for STS. Empty if the cluster checks no signatures. */
  async findOfSts(request: S3Request, payloadHash: string): Promise<string> {
    const { method, url: target, request: message } = request.exchange;
    const signed = { method, target, headers: message.headersDistinct, payloadHash };
    const id = readSignature(signed)?.keyId;
    const visitor = await this.admission.admit(
      message,
      id === undefined ? { kind: 'none' } : { kind: 'accessKey', id },
    );
    if (visitor?.user === '') return '';
    if (id === undefined) throw errorOfUnsigned(request);
    if (visitor?.accessKey === undefined) throw unknownKey(id);
    const outcome = this.newCheck(visitor.accessKey, 'sts').signer(signed, Date.now());
    if ('code' in outcome) throw new S3Error(CODES[outcome.code], outcome.message);
    return visitor.user;
  }

  /** @param fields of a form, by their names in lower case */
  async findOfForm(
    request: S3Request,
    fields: ReadonlyMap<string, string>,
    isPageInvited: boolean,
  ): Promise<S3Signer> {
    const policy = fields.get('policy') ?? '';
    const [, keyId, scope] =
      /^([^/]+)\/(\d{8}\/[^/]*\/s3\/aws4_request)$/.exec(fields.get('x-amz-credential') ?? '') ?? [];
    const signature = fields.get(scope === undefined ? 'signature' : 'x-amz-signature');
    const id = signature && policy && (keyId ?? fields.get('awsaccesskeyid'));
    if (!id) {
      const visitor = await this.admission.admit(request.exchange.request, { kind: 'none' }, isPageInvited);
      if (visitor !== undefined) return { visitor, ...PLAIN_BODY };
      throw new S3Error(
        'AccessDenied',
        'A form needs the field policy, with x-amz-credential and x-amz-signature, or with AWSAccessKeyId and signature. They stand before the file.',
      );
    }
    return await this.findBySecret(request, { id, signature, isPageInvited }, (secret) => [
      scope === undefined
        ? signV2(secret, Buffer.from(policy))
        : hmac(signingKey(secret, scope), policy).toString('hex'),
    ]);
  }

  private async findOfLinkV2(request: S3Request, isPageInvited: boolean): Promise<S3Signer> {
    const [id = '', signature = '', expires = ''] = ['AWSAccessKeyId', 'Signature', 'Expires'].map((name) =>
      request.parameter(name),
    );
    adoptLinkHeaders(request);
    const signer = await this.findBySecret(request, { id, signature, isPageInvited }, (secret) => {
      // The holder of a link could change the prefix of a listing, or turn it into a request for a setting.
      if (request.place.key === '') throw onlyVersion4('a link to a bucket');
      if (!/^\d{1,12}$/.test(expires) || signature === '')
        throw new S3Error(
          'AccessDenied',
          'The link needs AWSAccessKeyId, Signature, and Expires in seconds since 1970.',
        );
      return signedTextsV2(request).map((text) => signV2(secret, text));
    });
    if (signer.visitor.user === '' || Date.now() <= Number(expires) * 1000) return signer;
    throw new S3Error(
      'AccessDenied',
      `The link expired at ${new Date(Number(expires) * 1000).toISOString()}. Sign it again.`,
    );
  }

  /** @param rightOnes the signatures that the holder of a secret may have made */
  private async findBySecret(
    { exchange }: S3Request,
    { id, signature, isPageInvited }: { id: string; signature: string; isPageInvited: boolean },
    rightOnes: (secret: string) => string[],
  ): Promise<S3Signer> {
    const visitor = await this.admission.admit(exchange.request, { kind: 'accessKey', id }, isPageInvited);
    if (visitor?.user === '') return { visitor, ...PLAIN_BODY };
    if (visitor?.accessKey === undefined) throw unknownKey(id);
    const secret = openSecret(this.passphrases, visitor.accessKey);
    if (secret === undefined) throw new S3Error(CODES.sealed, sealedRefusal(id).message);
    const digest = (text: string): Buffer => hash('sha256', text, 'buffer');
    if (rightOnes(secret).some((right) => timingSafeEqual(digest(right), digest(signature))))
      return { visitor, ...PLAIN_BODY };
    throw new S3Error(
      'SignatureDoesNotMatch',
      'The signature does not match the request. Check the secret, and that the request has the path, type and fields that were signed.',
      { AWSAccessKeyId: id },
    );
  }

  private checkOf(key: AccessKey): SignatureCheck {
    const check = this.checks.get(key) ?? this.newCheck(key, 's3');
    this.checks.set(key, check);
    return check;
  }

  private newCheck(key: AccessKey, service: string): SignatureCheck {
    const keys = { byId: new Map([[key.id, key]]) };
    return new SignatureCheck({ keys, passphrases: this.passphrases, service, decisiveHeaders: [] });
  }
}

/** Clients sign the path as they send it, or in its canonical form. Browsers and proxies may encode it anew. */
function refusalOf(check: SignatureCheck, signed: SignedRequest): SignatureRefusal | undefined {
  if (!('code' in check.signer(signed, Date.now()))) return undefined;
  const { path, query } = present(requestTarget(signed.target), 'an S3 request has a valid target');
  const outcome = check.signer({ ...signed, target: `${encodeKey(path)}?${query}` }, Date.now());
  return 'code' in outcome ? outcome : undefined;
}

function unknownKey(id: string): S3Error {
  return new S3Error(
    'InvalidAccessKeyId',
    `The access key ${id} does not exist. See \`synod access-key list\`.`,
    { AWSAccessKeyId: id },
  );
}

function onlyVersion4(what: string): S3Error {
  return new S3Error(
    'InvalidRequest',
    `Signature Version 2 is not supported for ${what}. Use AWS4-HMAC-SHA256; in boto3, Config(signature_version='s3v4').`,
  );
}

function errorOfUnsigned({ headers, query }: S3Request): Error {
  const authorization = headers.get('authorization');
  if (authorization?.startsWith('AWS ')) return onlyVersion4('the header Authorization');
  if (authorization !== undefined)
    return new S3Error(
      'AuthorizationHeaderMalformed',
      'The request needs x-amz-date, and an Authorization of AWS4-HMAC-SHA256 with Credential, SignedHeaders and Signature. Sign each header once.',
    );
  if (query.has('X-Amz-Algorithm'))
    return new S3Error(
      'AuthorizationQueryParametersError',
      'The link is incomplete, repeats signed headers, or is valid for more than seven days.',
    );
  return new DoorRefusal(
    'denied',
    'The request must be signed, unless it reads what is public. `synod access-key add USER` makes the credentials for it.',
  );
}
