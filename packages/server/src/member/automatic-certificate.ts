/** `--auto-tls` and `--peer-auto-tls`: creates a self-signed certificate in the data directory. */
import { generateKeyPairSync } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { closeToOthers, makeDirectory, writeWhole } from '@synod/network/files/durable-files.ts';
import { makeCertificate } from '@synod/network/tls/certificate.ts';
import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';

const YEAR_MS = 365 * 24 * 60 * 60 * 1000;

/** Creates the files if one of them is missing. @returns true if it did @throws CertificateFailure */
export function ensureCertificate({ own, selfSigning }: TlsConfig, nowMs: number): boolean {
  if (selfSigning === undefined) return false;
  if (existsSync(own.certificateFile) && existsSync(own.keyFile)) {
    // Early releases made the certificate readable for all users.
    closeToOthers(own.certificateFile);
    return false;
  }
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const certificate = makeCertificate({
    subject: { organization: 'synod' },
    publicKey,
    signingKey: privateKey,
    notBefore: new Date(nowMs),
    notAfter: new Date(nowMs + selfSigning.validityYears * YEAR_MS),
    hosts: selfSigning.hosts,
    isAuthority: false,
  });
  try {
    makeDirectory(dirname(own.certificateFile));
    writeWhole(own.keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }).toString());
    writeWhole(own.certificateFile, certificate);
  } catch (error) {
    throw new CertificateFailure(
      `the certificate of this member cannot be kept: ${(error as Error).message}`,
    );
  }
  return true;
}
