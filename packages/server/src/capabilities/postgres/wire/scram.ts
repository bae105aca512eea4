/** The client's side of SCRAM-SHA-256 (RFC 5802 and 7677). */
import { createHmac, hash, pbkdf2Sync, randomBytes } from 'node:crypto';

export const SCRAM_MECHANISM = 'SCRAM-SHA-256';

export interface ScramKeys {
  readonly clientKey: Buffer;
  readonly serverKey: Buffer;
}

export type ScramSecret = (salt: Buffer, iterations: number) => ScramKeys;

/** The first three messages of a login. */
export type ScramTranscript = readonly [clientFirst: string, serverFirst: string, clientFinal: string];

export class ScramLogin {
  private readonly nonce = randomBytes(18).toString('base64');
  readonly first = `n,,n=,r=${this.nonce}`;
  private expected: string | undefined;

  final(serverFirst: string, secret: ScramSecret): string {
    const [, nonce = '', salt = '', iterations] = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(serverFirst) ?? [];
    if (!nonce.startsWith(this.nonce)) throw new Error("the server's SCRAM challenge is not valid");
    const keys = secret(Buffer.from(salt, 'base64'), Number(iterations));
    const withoutProof = `c=biws,r=${nonce}`;
    const { clientFinal, serverFinal } = finalMessages([this.first, serverFirst, withoutProof], keys);
    this.expected = serverFinal;
    return clientFinal;
  }

  verify(serverFinal: string): void {
    if (serverFinal !== this.expected) throw new Error('the server does not know the password');
  }
}

/** What both sides send last if they have these keys. Ignores a proof in the transcript. */
export function finalMessages(transcript: ScramTranscript, { clientKey, serverKey }: ScramKeys) {
  const signed = signedText(transcript);
  const proof = xor(clientKey, hmac(hash('sha256', clientKey, 'buffer'), signed));
  return {
    clientFinal: `${transcript[2].split(',p=')[0]},p=${proof.toString('base64')}`,
    serverFinal: `v=${hmac(serverKey, signed).toString('base64')}`,
  };
}

/** A password as `pg_authid` has it. @param salt in base64 */
export function verifierOf(password: string, salt: string, iterations: number): string {
  const { clientKey, serverKey } = passwordSecret(password)(Buffer.from(salt, 'base64'), iterations);
  return `${SCRAM_MECHANISM}$${iterations}:${salt}$${hash('sha256', clientKey, 'base64')}:${serverKey.toString('base64')}`;
}

export function passwordSecret(password: string): ScramSecret {
  return (salt, iterations) => {
    const salted = pbkdf2Sync(password.normalize('NFKC'), salt, iterations, 32, 'sha256');
    return { clientKey: hmac(salted, 'Client Key'), serverKey: hmac(salted, 'Server Key') };
  };
}

/**
 * The keys of a client that has logged in before, from its proof and its row in `pg_authid`. They are wrong if the
 * proof was wrong or the password has changed, so PostgreSQL still decides who gets in.
 */
export function provenSecret(transcript: ScramTranscript, verifier: string): ScramSecret {
  const [, storedKey = '', serverKey = ''] = /\$([^$:]+):([^$:]+)$/.exec(verifier) ?? [];
  const proof = Buffer.from(transcript[2].split(',p=')[1] ?? '', 'base64');
  const clientKey = xor(proof, hmac(Buffer.from(storedKey, 'base64'), signedText(transcript)));
  return () => ({ clientKey, serverKey: Buffer.from(serverKey, 'base64') });
}

function signedText([clientFirst, serverFirst, clientFinal]: ScramTranscript): string {
  return [clientFirst.replace(/^[^,]*,[^,]*,/, ''), serverFirst, clientFinal.split(',p=')[0]].join(',');
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}

function xor(one: Buffer, other: Buffer): Buffer {
  return Buffer.from(one.map((byte, at) => byte ^ (other[at] ?? 0)));
}
