/** Reads certificates and keys in PEM, in whatever encoding an editor or a shell saved them. */
import { textOfFile } from '../files/file-text.ts';

/** Converts PEM to UTF-8 with plain line ends. Anything else stays as it is. */
export function pemOf(bytes: Buffer): Buffer {
  const text = textOfFile(bytes);
  return text?.includes('-----BEGIN') === true ? Buffer.from(text.replace(/\r\n?/g, '\n')) : bytes;
}

export function certificateBlocks(text: string): string[] {
  return text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}

/** Why a file cannot be a certificate or a key, as far as its text shows; undefined: it can. */
export function pemProblem(pem: Buffer, what: 'certificate' | 'key'): string | undefined {
  const label = what === 'certificate' ? 'CERTIFICATE-----' : 'PRIVATE KEY-----';
  if (!pem.includes(label)) return `has no ${what === 'key' ? 'private key' : what} in PEM`;
  if (what === 'key' && pem.includes('ENCRYPTED'))
    return 'is encrypted, and a member cannot ask for the passphrase: write a copy without one (openssl pkey -in FILE -out OTHER_FILE)';
  return undefined;
}

/** A certificate, key or revocation file cannot be read or used. The message says which and why. */
export class CertificateFailure extends Error {
  override readonly name = 'CertificateFailure';
}
