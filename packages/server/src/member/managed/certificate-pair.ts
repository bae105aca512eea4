/** Reads an owner's certificate with its key, and finds the faults for which clients would reject it. The messages name the file. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createSecureContext } from 'node:tls';
import { alternativeNames } from '@synod/network/tls/certificate-names.ts';
import { certificateBlocks, pemOf, pemProblem } from '@synod/network/tls/pem-file.ts';
import type { CertificatePaths } from '@synod/network/tls/tls-config.ts';

const KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]+-----END [A-Z ]*PRIVATE KEY-----/;
const SERVER_AUTHENTICATION = '1.3.6.1.5.5.7.3.1';
const UNREADABLE: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  EISDIR: 'is a directory',
  EACCES: 'is not readable for the member’s user',
};

/** Resolves to the chain and the key in one text. */
export async function readPair({ certificateFile, keyFile }: CertificatePaths): Promise<string> {
  const text = await readPem(certificateFile, 'certificate');
  const chain = certificateBlocks(text);
  if (chain.length !== text.split('BEGIN CERTIFICATE').length - 1)
    throw new Error(`${certificateFile} is cut short`);
  const key = KEY.exec(await readPem(keyFile, 'key'));
  if (key === null) throw new Error(`${keyFile} is cut short`);
  return `${[...chain, key[0]].join('\n')}\n`;
}

/** @param former the pair that this one is to replace, or '' @throws Error */
export function checkPair(
  { certificateFile, keyFile }: CertificatePaths,
  pem: string,
  former = '',
): X509Certificate {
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
  const fault = faultOf(certificate) ?? chainFault(certificate, restOf(pem), restOf(former));
  if (fault !== undefined) throw new Error(`${certificateFile} ${fault}`);
  return certificate;
}

export function namesOf(certificate: X509Certificate): string {
  return alternativeNames(certificate).dnsNames.join(', ');
}

function faultOf(certificate: X509Certificate): string | undefined {
  if (namesOf(certificate) === '')
    return 'has no host name among its subject alternative names, and clients choose a certificate only by host name';
  // Node gives the extended usages under this name.
  if (certificate.keyUsage?.includes(SERVER_AUTHENTICATION) === false)
    return 'lacks the extended key usage serverAuth';
  return timeFault(certificate);
}

/** Looks only at the first issuer. Above it, a chain may keep an expired certificate for old clients. */
function chainFault(
  certificate: X509Certificate,
  rest: readonly X509Certificate[],
  formerRest: readonly X509Certificate[],
): string | undefined {
  if (isSelfSigned(certificate)) return undefined;
  const faults = rest.filter((one) => certificate.verify(one.publicKey)).map(timeFault);
  if (faults.length > 0) return faults.includes(undefined) ? undefined : `has an issuer that ${faults[0]}`;
  // A root may sign a certificate itself, and stay out of the file. So only a sign of an intermediate CA counts.
  return [...rest, ...formerRest].every(isSelfSigned)
    ? undefined
    : `lacks the certificate of its issuer, ${certificate.issuer.replaceAll('\n', ', ')}. Append that certificate, as in certbot’s fullchain.pem`;
}

function timeFault({ validFromDate: from, validToDate: to }: X509Certificate): string | undefined {
  if (to.getTime() <= Date.now()) return `expired at ${to.toISOString()}`;
  return from.getTime() > Date.now() ? `is not valid before ${from.toISOString()}` : undefined;
}

function isSelfSigned({ subject, issuer }: X509Certificate): boolean {
  return subject === issuer;
}

/** The certificates after the first. */
function restOf(pem: string): X509Certificate[] {
  return certificateBlocks(pem)
    .slice(1)
    .map((block) => new X509Certificate(block));
}

async function readPem(path: string, what: 'certificate' | 'key'): Promise<string> {
  const pem = await readFile(path).then(pemOf, ({ code }: NodeJS.ErrnoException) => {
    throw new Error(`${path} ${UNREADABLE[String(code)] ?? `cannot be read (${code})`}`);
  });
  const problem = pemProblem(pem, what);
  if (problem !== undefined) throw new Error(`${path} ${problem}`);
  return String(pem);
}
