/**
 * Copies the certificates of `--cert-file` into the data directory, where every port finds them. Only a usable certificate
 * replaces a copy, so the former one outlasts a bad renewal and a restart (MC19).
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { chooseFor } from '@synod/network/tls/further-certificates.ts';
import { certificateBlocks } from '@synod/network/tls/pem-file.ts';
import type { CertificatePaths } from '@synod/network/tls/tls-config.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { degraded, type HealthFinding, warning } from '../../host/health.ts';
import { expiresSoon } from '../../services/health/certificate-findings.ts';
import { checkPair, namesOf, readPair } from './certificate-pair.ts';
import type { MemberHome } from './member-home.ts';

const MEND =
  'Mend the files, which needs no restart. Or start the member with another --cert-file and --key-file.';

export class OwnerCertificates {
  private readonly home: MemberHome;
  private readonly given: readonly CertificatePaths[];
  private readonly log: Log;
  /** Why the last look did not take a certificate. */
  private readonly problems = new Map<CertificatePaths, string>();

  constructor(home: MemberHome, given: readonly CertificatePaths[], log: Log) {
    this.home = home;
    this.given = given;
    this.log = log;
  }

  /** Deletes the keys of certificates that the member is no longer given. */
  dropFormer(): void {
    const wanted = this.given.map(this.home.files.ownerCopy);
    for (const copy of copiesIn(this.home)) if (!wanted.includes(copy)) rmSync(copy);
  }

  async follow(): Promise<void> {
    for (const paths of this.given) {
      try {
        this.keep(paths, await readPair(paths));
        this.problems.delete(paths);
      } catch (error) {
        const { message } = error as Error;
        if (message !== this.problems.get(paths))
          this.log.warn(`cannot take its certificate: ${message}. ${MEND}`);
        this.problems.set(paths, message);
      }
    }
  }

  /** None is a failure, which would keep other members from restarting. */
  *findings(nowMs: number): Generator<HealthFinding> {
    for (const paths of this.given) {
      const [pem, problem] = [this.copyOf(paths), this.problems.get(paths)];
      if (pem === '') {
        yield degraded(
          `It does not serve ${paths.certificateFile}: ${problem ?? 'it has not read the file yet'}.`,
          MEND,
        );
        continue;
      }
      const certificate = new X509Certificate(pem);
      const [what, end] = [`Its certificate for ${namesOf(certificate)}`, certificate.validToDate];
      const renew = `Renew ${paths.certificateFile}. The member needs no restart.`;
      if (end.getTime() <= nowMs) yield degraded(`${what} expired at ${end.toISOString()}.`, renew);
      else if (expiresSoon(certificate, nowMs))
        yield warning(`${what} expires at ${end.toISOString()}.`, renew);
      if (problem !== undefined) yield warning(`${what} stays the former one, because ${problem}.`, MEND);
    }
  }

  private keep(paths: CertificatePaths, pem: string): void {
    const former = this.copyOf(paths);
    if (pem === former) return;
    const certificate = checkPair(paths, pem, former);
    writeWhole(this.home.files.ownerCopy(paths), pem);
    this.log.info(
      `serves a certificate for ${namesOf(certificate)} until ${certificate.validToDate.toISOString()}`,
    );
  }

  /** Empty if there is none. */
  private copyOf(paths: CertificatePaths): string {
    const copy = this.home.files.ownerCopy(paths);
    return existsSync(copy) ? readFileSync(copy, 'utf8') : '';
  }
}

/** For a first start, where a mistake is cheap to mend. Rejects with ConfigFailure. */
export async function checkOwnerCertificates(given: readonly CertificatePaths[]): Promise<void> {
  for (const paths of given)
    await readPair(paths)
      .then((pem) => checkPair(paths, pem))
      .catch(({ message }: Error) => refuse(`${message}. Mend the files of --cert-file and --key-file.`));
}

/**
 * The owner's chain, if a client with credentials may get it.
 * @param via the host in the credentials. It counts also while `certificate-hosts` has it, because the owner may take it out there.
 */
export function ownerChainFor(home: MemberHome, via: string | undefined): string[] | undefined {
  const candidates = copiesIn(home)
    .map((copy) => readFileSync(copy, 'utf8'))
    .map((pem) => ({ pem, certificate: new X509Certificate(pem) }));
  const ofCluster = new X509Certificate(readFileSync(home.files.clients.own));
  const chosen = chooseFor(
    via || home.record.address,
    candidates,
    ofCluster,
    via ? 'further' : 'furtherUnlessWildcard',
  );
  return chosen && certificateBlocks(chosen.pem);
}

function copiesIn({ files }: MemberHome): string[] {
  const directory = dirname(files.clients.own);
  return readdirSync(directory).flatMap((name) =>
    /^owner-\w+\.pem$/.test(name) ? join(directory, name) : [],
  );
}
