/** Chooses a port's certificate by the name that a client asks for (T18). The files are read again for each choice. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import type { FurtherCertificates, SharedNames } from './tls-config.ts';

interface Loaded {
  readonly pem: Buffer;
  readonly certificate: X509Certificate;
  readonly options: SecureContextOptions;
}

export class CertificateChoice {
  private readonly further: FurtherCertificates;
  private readonly usual: SecureContextOptions;
  private readonly usualCertificate: X509Certificate;
  private readonly loaded = new Map<string, Loaded>();

  /** @param usual for all other names. The further certificates get the same CAs and rules. */
  constructor(further: FurtherCertificates, usual: SecureContextOptions) {
    this.further = further;
    this.usual = usual;
    this.usualCertificate = new X509Certificate(usual.cert as Buffer);
  }

  /** Returns the same object until a file changes. */
  optionsFor(name: string): SecureContextOptions {
    const { files, sharedNames } = this.further;
    const hasExpired = ({ certificate }: Loaded): number =>
      Number(certificate.validToDate.getTime() <= Date.now());
    const candidates = files
      .flatMap((file) => this.load(file) ?? [])
      .sort((a, b) => hasExpired(a) - hasExpired(b));
    return chooseFor(name, candidates, this.usualCertificate, sharedNames)?.options ?? this.usual;
  }

  private load(file: string): Loaded | undefined {
    try {
      const pem = readFileSync(file);
      if (!this.loaded.get(file)?.pem.equals(pem)) {
        const options = { ...this.usual, cert: pem, key: pem };
        createSecureContext(options);
        this.loaded.set(file, { pem, certificate: new X509Certificate(pem), options });
      }
      return this.loaded.get(file);
    } catch {
      // The writer of the file reports why there is none.
      return undefined;
    }
  }
}

/** The first candidate that has the name itself, or else by a wildcard. Undefined: the usual certificate serves the name. */
export function chooseFor<Candidate extends { readonly certificate: X509Certificate }>(
  name: string,
  candidates: readonly Candidate[],
  usual: X509Certificate,
  sharedNames: SharedNames,
): Candidate | undefined {
  const has = (certificate: X509Certificate, wildcards: boolean): boolean =>
    certificate.checkHost(name, { subject: 'never', wildcards }) !== undefined;
  const first = (wildcards: boolean) => candidates.find(({ certificate }) => has(certificate, wildcards));
  if (sharedNames === 'further' || !has(usual, true)) return first(false) ?? first(true);
  return sharedNames === 'furtherUnlessWildcard' ? first(false) : undefined;
}
