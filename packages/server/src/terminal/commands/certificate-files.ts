/**
 * Reads the files of --cacert, --cert and --key as PEM. Accepts PEM saved as UTF-16, and DER, which Windows exports. Reports
 * unusable files before connecting to a server.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { pemOf } from '@synod/network/tls/pem-file.ts';
import { EXIT_BAD_CONNECTION } from '../process/exit-codes.ts';
import { CommandFailure } from './command-failure.ts';

export interface ClientCertificatePaths {
  /** Each path is '' if not given. */
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
}

export interface CertificateTexts {
  readonly authorities: Buffer | undefined;
  readonly certificate: Buffer | undefined;
  readonly key: Buffer | undefined;
}

/** `prefix`: of the flags, for errors. @throws CommandFailure */
export function readCertificateFiles(
  { cacert, cert, key }: ClientCertificatePaths,
  prefix = '--',
): CertificateTexts {
  const read = <Kind extends Buffer>(flag: string, path: string, pem: (bytes: Buffer) => Kind) =>
    path === '' ? undefined : usable(`${prefix}${flag}: ${path}`, path, pem);
  const texts = {
    authorities: read('cacert', cacert, certificatePem),
    certificate: read('cert', cert, certificatePem),
    key: read('key', key, keyPem),
  };
  if (texts.certificate !== undefined) checkPair(texts, { cert, key }, prefix);
  return texts;
}

/** @throws CommandFailure */
export function readAuthorities(flag: string, path: string): Buffer {
  return usable(`${flag}: ${path}`, path, certificatePem);
}

function usable(name: string, path: string, pem: (bytes: Buffer) => Buffer): Buffer {
  try {
    return pem(readFileSync(path));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const isOfSystem = code !== undefined && !code.startsWith('ERR_');
    throw unusable(isOfSystem ? `${name.split(':')[0]}: ${message}` : `${name} ${message}`);
  }
}

const DER_SEQUENCE = 0x30;

function certificatePem(bytes: Buffer): Buffer {
  if (bytes[0] === DER_SEQUENCE)
    return inPem('a certificate', () => Buffer.from(new X509Certificate(bytes).toString()));
  return pemWith(/-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----/, 'certificate', bytes);
}

function keyPem(bytes: Buffer): Buffer {
  if (bytes[0] !== DER_SEQUENCE) return pemWith(/-----BEGIN (\w+ )*PRIVATE KEY-----/, 'private key', bytes);
  return inPem('a private key', () => {
    for (const type of ['pkcs8', 'sec1', 'pkcs1'] as const)
      try {
        const key = createPrivateKey({ key: bytes, format: 'der', type });
        return Buffer.from(key.export({ format: 'pem', type: 'pkcs8' }));
      } catch {
        // Try the next type.
      }
    throw new Error('none of the types');
  });
}

function inPem(what: string, convert: () => Buffer): Buffer {
  try {
    return convert();
  } catch {
    throw new Error(`is not ${what} in PEM or DER. "openssl pkcs12 -nodes" extracts both from a .p12 file`);
  }
}

function pemWith(begin: RegExp, what: string, bytes: Buffer): Buffer {
  const pem = pemOf(bytes);
  if (!begin.test(pem.toString('latin1')))
    throw new Error(`has no ${what}: one begins with -----BEGIN ${what.toUpperCase()}-----`);
  return pem;
}

/** @throws CommandFailure */
function checkPair(
  { certificate, key }: CertificateTexts,
  paths: Pick<ClientCertificatePaths, 'cert' | 'key'>,
  prefix: string,
): void {
  // OpenSSL's error for an encrypted key varies, so check first.
  if (key?.includes('ENCRYPTED') === true)
    throw unusable(
      `${prefix}key: ${paths.key} is encrypted. "openssl pkey -in ${paths.key} -out FILE" writes a decrypted copy`,
    );
  try {
    createSecureContext({ cert: certificate, key });
  } catch (error) {
    const { message } = error as Error;
    if (/key values mismatch/.test(message))
      throw unusable(`${prefix}key: ${paths.key} is not the key of the certificate in ${paths.cert}`);
    throw unusable(`${prefix}cert: ${paths.cert} and ${paths.key} cannot be used (${message})`);
  }
}

function unusable(text: string): CommandFailure {
  return new CommandFailure(EXIT_BAD_CONNECTION, text);
}
