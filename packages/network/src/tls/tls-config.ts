/** The TLS settings of a member's client or peer ports: files and rules, validated but not yet read. */

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

export interface CertificatePaths {
  /** PEM, with the chain after the certificate. */
  readonly certificateFile: string;
  readonly keyFile: string;
}

/** Accepts only verified certificates with one of these names. The list is never empty. */
export interface AllowedNames {
  readonly kind: 'commonName' | 'hostname';
  readonly names: readonly string[];
}

export interface SelfSigning {
  /** Names and IP addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  readonly validityYears: number;
}

/**
 * Tells the ports in all threads and processes that the key of a CA has leaked. Whenever the notice changes, they close the
 * connections whose certificates are no longer trusted.
 */
export interface TrustNotice {
  /** Any text. It lets a notice differ from the one before. */
  readonly edition: string;
  /** PEM. These CAs are trusted only for the `commonNames`. */
  readonly leakedAuthorities: string;
  readonly commonNames: readonly string[];
}

/** Which certificate serves a name that both `own` and a further certificate have. */
export type SharedNames = 'own' | 'further' | 'furtherUnlessWildcard';

/** A port shows these to clients that ask for one of their names. */
export interface FurtherCertificates {
  /** PEM, each with a chain and its key. A missing file is skipped. */
  readonly files: readonly string[];
  readonly sharedNames: SharedNames;
}

export interface TlsConfig {
  readonly own: CertificatePaths;
  readonly further?: FurtherCertificates;
  /** The certificate for outgoing connections; undefined: the same. */
  readonly outgoing?: CertificatePaths;
  /** If set, missing files of `own` are created at the start, and peers' certificates are not verified. */
  readonly selfSigning?: SelfSigning;
  /** Undefined: the authorities that come with Node. */
  readonly authoritiesFile?: string;
  /** Clients must show a certificate of a trusted authority. */
  readonly requiresCertificate: boolean;
  /** Clients that show none are served too. One that is shown must pass all checks. Applies only if one is required. */
  readonly admitsWithoutCertificate?: boolean;
  /** Added to the reason why a client without a certificate is refused. */
  readonly missingCertificateRemedy?: string;
  /** The certificate must also be valid for the client's address. Applies only if one is required. */
  readonly checksAddress: boolean;
  /** The common name of a client's certificate is its user. */
  readonly commonNameIsUser: boolean;
  readonly revocationFile?: string;
  /** Has a TrustNotice as JSON, or does not exist. Needs an `authoritiesFile` whose CAs sign without intermediates. */
  readonly noticeFile?: string;
  readonly allowedNames?: AllowedNames;
  readonly versionMin: TlsVersion;
  /** Undefined: the newest version. */
  readonly versionMax?: TlsVersion;
  /** In OpenSSL's format; undefined: Node's default. */
  readonly ciphers?: string;
}
