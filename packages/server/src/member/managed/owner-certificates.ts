/**
 * Copies the certificates of `--cert-file` into the data directory, where every port finds them. Only a usable certificate
 * replaces a copy, so the former one outlasts a bad renewal and a restart (MC19).
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { alternativeNames } from '@synod/network/tls/certificate-names.ts';
import { chooseFor } from '@synod/network/tls/further-certificates.ts';
import { certificateBlocks, pemOf, pemProblem } from '@synod/network/tls/pem-file.ts';
import type { CertificatePaths } from '@synod/network/tls/tls-config.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { degraded, type HealthFinding, warning } from '../../host/health.ts';
import { expiresSoon } from '../../services/health/certificate-findings.ts';
import type { MemberHome } from './member-home.ts';

const MEND = 'Mend the files of --cert-file and --key-file. The member needs no restart.';

export class OwnerCertificates {
  private readonly home: MemberHome;
  private readonly given: readonly CertificatePaths[];
  private readonly log: Log;
  /** Why the last look did not take a certificate, by its place in `given`. */
  private readonly problems = new Map<number, string>();

  constructor(home: MemberHome, given: readonly CertificatePaths[], log: Log) {
    this.home = home;
    this.given = given;
    this.log = log;
  }

  /** Deletes the keys of certificates that the member is no longer given. */
  dropFormer(): void {
    const wanted = this.given.map((_, at) => this.home.files.ownerCopy(at));
    for (const copy of copiesIn(this.home)) if (!wanted.includes(copy)) rmSync(copy);
  }

  async follow(): Promise<void> {
    for (const [at, paths] of this.given.entries()) {
      try {
        this.keep(at, await pemAt(paths));
        this.problems.delete(at);
      } catch (error) {
        const { message } = error as Error;
        if (message !== this.problems.get(at))
          this.log.warn(`cannot take its certificate: ${message}. ${MEND}`);
        this.problems.set(at, message);
      }
    }
  }

  /** None is a failure, which would keep other members from restarting. */
  *findings(nowMs: number): Generator<HealthFinding> {
    for (const [at, { certificateFile }] of this.given.entries()) {
      const copy = this.home.files.ownerCopy(at);
      const problem = this.problems.get(at);
      if (!existsSync(copy)) {
        yield degraded(
          `It does not serve ${certificateFile}: ${problem ?? 'it has not read the file yet'}.`,
          MEND,
        );
        continue;
      }
      const certificate = new X509Certificate(readFileSync(copy));
      const [what, end] = [`Its certificate for ${namesOf(certificate)}`, certificate.validToDate];
      const renew = `Renew ${certificateFile}. The member needs no restart.`;
      if (end.getTime() <= nowMs) yield degraded(`${what} expired at ${end.toISOString()}.`, renew);
      else if (expiresSoon(certificate, nowMs))
        yield warning(`${what} expires at ${end.toISOString()}.`, renew);
      if (problem !== undefined) yield warning(`${what} stays the former one, because ${problem}.`, MEND);
    }
  }

  private keep(at: number, pem: string): void {
    const copy = this.home.files.ownerCopy(at);
    if (existsSync(copy) && readFileSync(copy, 'utf8') === pem) return;
    const certificate = usableCertificate(this.given[at]!, pem);
    writeWhole(copy, pem);
    this.log.info(
      `serves a certificate for ${namesOf(certificate)} until ${certificate.validToDate.toISOString()}`,
    );
  }
}

/** For a first start, where a mistake is cheap to mend. Rejects with ConfigFailure. */
export async function checkOwnerCertificates(given: readonly CertificatePaths[]): Promise<void> {
  for (const paths of given)
    await pemAt(paths)
      .then((pem) => usableCertificate(paths, pem))
      .catch(({ message }: Error) => refuse(`${message}. Mend the files of --cert-file and --key-file.`));
}

/** The owner's chain, if a client with credentials may get it when it asks for this host. */
export function ownerChainFor(home: MemberHome, host: string): string[] | undefined {
  const candidates = copiesIn(home)
    .map((copy) => readFileSync(copy, 'utf8'))
    .map((pem) => ({ pem, certificate: new X509Certificate(pem) }));
  if (candidates.length === 0) return undefined;
  const ofCluster = new X509Certificate(readFileSync(home.files.clients.own));
  const chosen = chooseFor(host, candidates, ofCluster, 'furtherUnlessWildcard');
  return chosen && certificateBlocks(chosen.pem);
}

function copiesIn({ files }: MemberHome): string[] {
  const directory = dirname(files.ownerCopy(0));
  return readdirSync(directory).flatMap((name) =>
    /^owner-\d+\.pem$/.test(name) ? join(directory, name) : [],
  );
}

/** The chain and the key in one text. */
async function pemAt({ certificateFile, keyFile }: CertificatePaths): Promise<string> {
  const read = async (path: string, what: 'certificate' | 'key'): Promise<string> => {
    const pem = await readFile(path).then(pemOf, ({ code }: NodeJS.ErrnoException) => {
      throw new Error(`${path} ${UNREADABLE[String(code)] ?? `cannot be read (${code})`}`);
    });
    const problem = pemProblem(pem, what);
    if (problem !== undefined) throw new Error(`${path} ${problem}`);
    return String(pem);
  };
  const text = await read(certificateFile, 'certificate');
  const chain = certificateBlocks(text);
  if (chain.length !== text.split('BEGIN CERTIFICATE').length - 1)
    throw new Error(`${certificateFile} is cut short`);
  const key = KEY.exec(await read(keyFile, 'key'));
  if (key === null) throw new Error(`${keyFile} is cut short`);
  return `${[...chain, key[0]].join('\n')}\n`;
}

const KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]+-----END [A-Z ]*PRIVATE KEY-----/;
const UNREADABLE: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  EISDIR: 'is a directory',
  EACCES: 'is not readable for the member’s user',
};

/** @throws Error */
function usableCertificate({ certificateFile, keyFile }: CertificatePaths, pem: string): X509Certificate {
  try {
    createSecureContext({ cert: pem, key: pem });
  } catch (error) {
    const { message } = error as Error;
    if (!/key values mismatch/.test(message))
      throw new Error(`${certificateFile} cannot be used (${message})`);
  }
  const certificate = new X509Certificate(pem);
  // OpenSSL does not compare a key with a certificate of another kind.
  if (!certificate.checkPrivateKey(createPrivateKey(pem)))
    throw new Error(`${keyFile} is not the key of the first certificate in ${certificateFile}`);
  const { validFromDate: from, validToDate: to } = certificate;
  if (to.getTime() <= Date.now()) throw new Error(`${certificateFile} expired at ${to.toISOString()}`);
  if (from.getTime() > Date.now())
    throw new Error(`${certificateFile} is not valid before ${from.toISOString()}`);
  if (namesOf(certificate) === '')
    throw new Error(
      `${certificateFile} has no host name among its subject alternative names, and clients choose a certificate only by host name`,
    );
  return certificate;
}

function namesOf(certificate: X509Certificate): string {
  return alternativeNames(certificate).dnsNames.join(', ');
}
