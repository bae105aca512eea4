/** Finds the access key that signed a request. Does not decide what its user may do. */
import type { AccessKey, AccessKeys } from '@synod/coordination/access-keys/access-keys-module.ts';
import type { Passphrases } from '../../host/member-config.ts';
import { openSecret } from './secret-seal.ts';
import {
  isSignedWith,
  type RequestSignature,
  readSignature,
  type SignedRequest,
  signingKey,
} from './signature-v4.ts';

/** The clocks of client and member may differ by this much. A recorded request can be replayed for as long. */
const SKEW_MS_MAX = 15 * 60 * 1000;

export interface SignatureRefusal {
  readonly code: 'unsigned' | 'keyUnknown' | 'expired' | 'mismatch' | 'sealed';
  /** For the client. */
  readonly message: string;
}

export interface SignatureCheckParts {
  readonly keys: Pick<AccessKeys, 'byId'>;
  readonly passphrases: Passphrases;
  /** The name of the service in the scope of signatures. */
  readonly service: string;
  /** Headers that change the meaning of a request, so that they must be signed if they are there. */
  readonly decisiveHeaders: readonly string[];
}

export class SignatureCheck {
  private readonly parts: SignatureCheckParts;
  /** The signing key that each access key used last. It changes once a day. */
  private readonly derived = new WeakMap<AccessKey, { readonly scope: string; readonly key: Buffer }>();

  constructor(parts: SignatureCheckParts) {
    this.parts = parts;
  }

  /** @param nowMs since 1970 */
  signer(request: SignedRequest, nowMs: number): AccessKey | SignatureRefusal {
    const signature = readSignature(request);
    if (signature === undefined)
      return {
        code: 'unsigned',
        message:
          'The request needs a Signature Version 4 that signs each header once. `synod access-key add USER` makes the credentials for it.',
      };
    const accessKey = this.parts.keys.byId.get(signature.keyId);
    if (accessKey === undefined)
      return {
        code: 'keyUnknown',
        message: `The access key ${signature.keyId} does not exist. See \`synod access-key list\`.`,
      };
    const refusal = refusalOfTime(signature, nowMs) ?? this.refusalOfScope(request, signature);
    if (refusal !== undefined) return refusal;
    const key = this.signingKeyOf(accessKey, signature.scope);
    if (key === undefined) return sealedRefusal(accessKey.id);
    if (isSignedWith(key, request, signature)) return accessKey;
    return {
      code: 'mismatch',
      message:
        'The signature does not match the request. Check the secret, and that no proxy changes the Host header or the path.',
    };
  }

  private refusalOfScope(
    { headers }: SignedRequest,
    { service, signedHeaders }: RequestSignature,
  ): SignatureRefusal | undefined {
    if (service !== this.parts.service)
      return {
        code: 'mismatch',
        message: `The signature is for the service ${service}, not ${this.parts.service}.`,
      };
    const unsigned = this.parts.decisiveHeaders.find(
      (name) => name in headers && !signedHeaders.includes(name),
    );
    return unsigned === undefined
      ? undefined
      : { code: 'mismatch', message: `The signature must cover the header ${unsigned}.` };
  }

  /** Undefined: no passphrase decrypts the access key. */
  signingKeyOf(accessKey: AccessKey, scope: string): Buffer | undefined {
    const last = this.derived.get(accessKey);
    if (last?.scope === scope) return last.key;
    const secret = openSecret(this.parts.passphrases, accessKey);
    if (secret === undefined) return undefined;
    const key = signingKey(secret, scope);
    this.derived.set(accessKey, { scope, key });
    return key;
  }
}

export function sealedRefusal(keyId: string): SignatureRefusal {
  return {
    code: 'sealed',
    message: `This member cannot decrypt the access key ${keyId}. Give all members the same --access-key-file.`,
  };
}

function refusalOfTime(
  { timeMs, lifetimeMs = SKEW_MS_MAX }: RequestSignature,
  nowMs: number,
): SignatureRefusal | undefined {
  if (nowMs >= timeMs - SKEW_MS_MAX && nowMs <= timeMs + lifetimeMs) return undefined;
  const [signed, now] = [timeMs, nowMs].map((ms) => new Date(ms).toISOString());
  return {
    code: 'expired',
    message: `The request was signed at ${signed}, and it is ${now} here. Sign it again, or correct the clock.`,
  };
}
