/**
 * Loads the certificate files of one side of TLS as options for OpenSSL. They are read again at each use, so
 * replacing a certificate needs no restart. Knows no socket.
 */
import { constants, type X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import { CertificateFailure, pemOf, pemProblem } from './pem-file.ts';
import { Revocations } from './revocation-list.ts';
import type { CertificatePaths, TlsConfig } from './tls-config.ts';

interface Contents {
  readonly certificate: Buffer;
  readonly key: Buffer;
  readonly authorities: Buffer | undefined;
}

export class CertificateFiles {
  private readonly paths: CertificatePaths;
  private readonly config: TlsConfig;
  private readonly revocations: Revocations | undefined;
  /** The last valid contents. Replaced when a file has changed. */
  private latest: { readonly contents: Contents; readonly options: SecureContextOptions } | undefined;

  constructor(paths: CertificatePaths, config: TlsConfig) {
    this.paths = paths;
    this.config = config;
    if (config.revocationFile !== undefined) this.revocations = new Revocations(config.revocationFile);
  }

  /**
   * Returns the same object until a file changes.
   * @throws CertificateFailure while the files cannot be read; connections are then refused, as in etcd
   */
  options(): SecureContextOptions {
    const contents = this.read();
    this.revocations?.read();
    if (this.latest === undefined || !areSame(this.latest.contents, contents))
      this.latest = { contents, options: this.make(contents) };
    return this.latest.options;
  }

  /** Whether the list read by the last `options` has this certificate. */
  isRevoked(certificate: X509Certificate): boolean {
    return this.revocations?.includes(certificate) === true;
  }

  private read(): Contents {
    const { authoritiesFile } = this.config;
    const { certificateFile, keyFile } = this.paths;
    const certificate = bytesOf(certificateFile);
    return {
      certificate,
      // A second read of one file could find the key of the next certificate.
      key: keyFile === certificateFile ? certificate : bytesOf(keyFile),
      authorities: authoritiesFile === undefined ? undefined : bytesOf(authoritiesFile),
    };
  }

  private make({ certificate, key, authorities }: Contents): SecureContextOptions {
    const { versionMin, versionMax, ciphers, authoritiesFile } = this.config;
    const { certificateFile, keyFile } = this.paths;
    if (authorities !== undefined) refuseUnlessPem(authoritiesFile!, authorities, 'certificate');
    refuseUnlessPem(certificateFile, certificate, 'certificate');
    refuseUnlessPem(keyFile, key, 'key');
    const options: SecureContextOptions = {
      cert: certificate,
      key,
      minVersion: versionMin,
      // Resumed sessions would skip the check for certificates that were revoked meanwhile.
      secureOptions: constants.SSL_OP_NO_TICKET,
      ...(versionMax === undefined ? {} : { maxVersion: versionMax }),
      ...(authorities === undefined ? {} : { ca: authorities }),
      ...(ciphers === undefined ? {} : { ciphers }),
    };
    try {
      createSecureContext(options);
      return options;
    } catch (error) {
      throw new CertificateFailure(
        `${certificateFile} and ${keyFile} cannot be used: ${(error as Error).message}`,
      );
    }
  }
}

function refuseUnlessPem(path: string, pem: Buffer, what: 'certificate' | 'key'): void {
  const problem = pemProblem(pem, what);
  if (problem !== undefined) throw new CertificateFailure(`${path} ${problem}`);
}

function bytesOf(path: string): Buffer {
  try {
    return pemOf(readFileSync(path));
  } catch (error) {
    throw new CertificateFailure(`${path} cannot be read: ${(error as Error).message}`);
  }
}

function areSame(one: Contents, other: Contents): boolean {
  const same = (a: Buffer | undefined, b: Buffer | undefined): boolean =>
    a === undefined || b === undefined ? a === b : a.equals(b);
  return (
    same(one.certificate, other.certificate) &&
    same(one.key, other.key) &&
    same(one.authorities, other.authorities)
  );
}
