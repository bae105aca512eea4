/**
 * Loads the certificate files of one side of TLS as options for OpenSSL. They are read again at each use, so
 * replacing a certificate needs no restart. Also enforces a TrustNotice.
 */
import { constants, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { createSecureContext, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { NOTICE_POLL_MS } from './limits.ts';
import { CertificateFailure, certificateBlocks, pemOf, pemProblem } from './pem-file.ts';
import { Revocations } from './revocation-list.ts';
import type { CertificatePaths, TlsConfig, TrustNotice } from './tls-config.ts';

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
  /** As read by the last `options`. The same object until its file changes. */
  notice: (TrustNotice & { readonly text: string }) | undefined;
  /** The open connections that have a certificate, each with the last notice that it has passed. */
  private readonly certified = new Map<
    TLSSocket,
    { readonly certificate: X509Certificate; passed: TrustNotice | undefined }
  >();
  private timer: NodeJS.Timeout | undefined;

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
    // A notice is written after the CAs that it relies on, and so is read before them.
    const notice = this.readNotice();
    const contents = this.read();
    this.revocations?.read();
    if (this.latest === undefined || notice !== this.notice || !areSame(this.latest.contents, contents))
      this.latest = { contents, options: this.make(contents, notice?.leakedAuthorities) };
    this.notice = notice;
    return this.latest.options;
  }

  /** Whether the list read by the last `options` has this certificate. */
  isRevoked(certificate: X509Certificate): boolean {
    return this.revocations?.includes(certificate) === true;
  }

  /**
   * Whether the notice allows a verified connection. If so, a later notice may close it.
   * @param noticeAtStart `notice` when the handshake began, which the other side can delay
   */
  admits(
    socket: TLSSocket,
    certificate: X509Certificate | undefined,
    noticeAtStart: TrustNotice | undefined,
  ): boolean {
    if (this.config.noticeFile === undefined || certificate === undefined || socket.destroyed) return true;
    const { notice, certified } = this;
    if ((notice !== noticeAtStart || notice?.leakedAuthorities) && !this.isTrusted(certificate)) return false;
    certified.set(socket, { certificate, passed: notice });
    socket.once('close', () => certified.delete(socket));
    this.timer ??= setTimeout(() => this.review(), NOTICE_POLL_MS).unref();
    return true;
  }

  private review(): void {
    this.timer = this.certified.size > 0 ? this.timer?.refresh() : undefined;
    try {
      if (this.readNotice() !== this.notice) this.options();
    } catch (error) {
      // The next connection reports it.
      if (error instanceof CertificateFailure) return;
      throw error;
    }
    for (const [socket, known] of this.certified) {
      if (known.passed === this.notice) continue;
      if (this.isTrusted(known.certificate)) known.passed = this.notice;
      else socket.destroy();
    }
  }

  /** Checks the signature itself, because a leaked key can sign an intermediate CA of any name. */
  private isTrusted(certificate: X509Certificate): boolean {
    const name = certificate.toLegacyObject().subject?.CN;
    if (this.notice?.commonNames.some((one) => one === name)) return true;
    return certificateBlocks(String(this.latest?.contents.authorities)).some((authority) =>
      certificate.verify(new X509Certificate(authority).publicKey),
    );
  }

  private readNotice(): CertificateFiles['notice'] {
    const { noticeFile } = this.config;
    if (noticeFile === undefined || !existsSync(noticeFile)) return undefined;
    try {
      const text = readFileSync(noticeFile, 'utf8');
      return text === this.notice?.text ? this.notice : { ...JSON.parse(text), text };
    } catch (error) {
      throw new CertificateFailure(`${noticeFile} cannot be read: ${(error as Error).message}`);
    }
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

  private make({ certificate, key, authorities }: Contents, leaked = ''): SecureContextOptions {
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
      ...(authorities === undefined ? {} : { ca: leaked ? [authorities, leaked] : authorities }),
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
