/** The CAs that a credentials file has beside the cluster's: those of `--also-trust`, of the owner's certificate, and of Amazon. */
import { X509Certificate } from 'node:crypto';
import { getCACertificates } from 'node:tls';
import { certificateBlocks } from '@synod/network/tls/pem-file.ts';
import { pathWithHome } from '../../base/flags/home-path.ts';
import { isClusterAuthority } from '../../member/managed/authority.ts';
import { readAuthorities } from '../../terminal/commands/certificate-files.ts';

/** The word for this machine's CAs. */
export const SYSTEM = 'system';
/** The roots that https://www.amazontrust.com/repository recommends for a custom trust store. */
const AMAZON_ROOT = /^CN=(Amazon Root CA|Starfield Services Root) /m;

/** @throws CommandFailure */
export function authoritiesOf(sources: readonly string[]): X509Certificate[] {
  return sources.flatMap((source) =>
    source === SYSTEM
      ? systemAuthorities()
      : parsed(certificateBlocks(String(readAuthorities('--also-trust', pathWithHome(source))))),
  );
}

/**
 * What a client needs beside `given` to verify this chain. Undefined: this machine does not know its CA either.
 * A public CA may sign a renewal under another root, so the client gets all roots.
 */
export function authoritiesFor(
  pems: readonly string[],
  given: readonly X509Certificate[],
): X509Certificate[] | undefined {
  const chain = parsed(pems);
  const isIssuer = (authority: X509Certificate): boolean =>
    chain.some((one) => one.issuer === authority.subject && one.verify(authority.publicKey));
  const isRoot = (one: X509Certificate): boolean => one.issuer === one.subject && isIssuer(one);
  if (given.some(isRoot)) return [];
  const system = systemAuthorities();
  if (system.some(isIssuer)) return system;
  return chain.some(isRoot) ? chain.filter(isRoot) : undefined;
}

export function amazonAuthorities(): X509Certificate[] {
  return parsed(getCACertificates('bundled')).filter(({ subject }) => AMAZON_ROOT.test(subject));
}

/** To append to a CA file, or to a script that is its own CA file. A program cannot start with a variable of all the roots. */
export function authoritiesText(authorities: readonly X509Certificate[], format: 'shell' | 'pem'): string {
  const pems = [...new Set(authorities.map(String))];
  return pems.map((pem) => (format === 'pem' ? pem : `synod_ca='\n${pem}'\n`)).join('');
}

/** A sourced credentials file adds its cluster's CAs to the system's, and those may have been retired since. */
function systemAuthorities(): X509Certificate[] {
  return parsed([...getCACertificates('system'), ...getCACertificates('bundled')]).filter(
    (one) => !isClusterAuthority(one),
  );
}

function parsed(pems: readonly string[]): X509Certificate[] {
  return pems.map((pem) => new X509Certificate(pem));
}
