/** Finds certificates that have expired or soon will. Open connections outlive them, so nothing else shows it in time. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { certificateBlocks, pemOf } from '@synod/network/tls/pem-file.ts';
import { Revocations } from '@synod/network/tls/revocation-list.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { failure, type HealthFinding, warning } from '../../host/health.ts';

const WARNING_MS = 30 * 24 * 3_600_000;
/** Tools renew a short-lived certificate when a third of its life is left. */
const WARNING_SHARE = 1 / 4;
const RENEW = 'Put a new one in its place. The member needs no restart.';

export function certificateFindings(
  configs: readonly (TlsConfig | undefined)[],
  nowMs: number,
): HealthFinding[] {
  const all = configs.flatMap((tls) => (tls === undefined ? [] : findingsOfSide(tls, nowMs)));
  // Clients and peers may share a file.
  return [...new Map(all.map((finding) => [finding.problem, finding])).values()];
}

function findingsOfSide(tls: TlsConfig, nowMs: number): HealthFinding[] {
  const { own, outgoing = own, authoritiesFile, revocationFile, selfSigning } = tls;
  const remedy = selfSigning === undefined ? RENEW : 'Delete it and its key, and restart the member.';
  const ofChain = (path: string): HealthFinding[] =>
    certificatesIn(path).flatMap((one) => validity(one, `The certificate in ${path}`, remedy, nowMs));
  try {
    return [
      ...ofChain(own.certificateFile),
      ...ofChain(outgoing.certificateFile),
      ...(authoritiesFile === undefined ? [] : ofAuthority(authoritiesFile, own.certificateFile, nowMs)),
      ...(revocationFile === undefined ? [] : ofRevocations(revocationFile, nowMs)),
    ];
  } catch (error) {
    const problem = `A file for TLS cannot be used, so new connections fail: ${(error as Error).message}.`;
    return [failure(problem, RENEW)];
  }
}

/** A bundle may keep authorities that have expired. What counts is the last one to expire of those that issued our chain, or else of all. */
function ofAuthority(path: string, chainFile: string, nowMs: number): HealthFinding[] {
  const chain = certificatesIn(chainFile);
  const all = certificatesIn(path);
  const issuers = all.filter((one) => chain.some((issued) => issued.checkIssued(one)));
  const last = (issuers.length > 0 ? issuers : all).reduce((a, b) => (b.validToDate > a.validToDate ? b : a));
  const remedy = 'Add a new authority to this file at all members and clients, then issue new certificates.';
  return validity(last, `The authority in ${path}`, remedy, nowMs);
}

/** As in etcd, a list that is out of date stays in force. */
function ofRevocations(path: string, nowMs: number): HealthFinding[] {
  const { nextUpdate } = new Revocations(path).read();
  if (nextUpdate === undefined || nextUpdate.getTime() > nowMs) return [];
  const problem = `The list of revoked certificates is out of date. ${path} still counts, but lacks what was revoked after ${nextUpdate.toISOString()}.`;
  return [warning(problem, RENEW)];
}

function validity(
  certificate: X509Certificate,
  what: string,
  remedy: string,
  nowMs: number,
): HealthFinding[] {
  const { validFromDate: from, validToDate: to } = certificate;
  if (to.getTime() <= nowMs)
    return [failure(`${what} expired at ${to.toISOString()}. New connections fail.`, remedy)];
  if (from.getTime() > nowMs)
    return [failure(`${what} is not valid before ${from.toISOString()}.`, 'Correct the clock.')];
  return expiresSoon(certificate, nowMs) ? [warning(`${what} expires at ${to.toISOString()}.`, remedy)] : [];
}

export function expiresSoon(
  { validFromDate: from, validToDate: to }: X509Certificate,
  nowMs: number,
): boolean {
  return to.getTime() - nowMs < Math.min(WARNING_MS, WARNING_SHARE * (to.getTime() - from.getTime()));
}

/** Never empty. */
function certificatesIn(path: string): X509Certificate[] {
  const blocks = certificateBlocks(pemOf(readFileSync(path)).toString());
  if (blocks.length === 0) throw new Error(`${path} has no certificate`);
  return blocks.map((block) => new X509Certificate(block));
}
