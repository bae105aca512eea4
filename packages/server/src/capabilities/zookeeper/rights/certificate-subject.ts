/** The subject of a certificate as Java writes it (RFC 2253), because access lists name clients so. */
import type { X509Certificate } from 'node:crypto';

/** Java writes other attributes by number, and their values as hex. */
const PLAIN = new Set(['CN', 'C', 'L', 'ST', 'O', 'OU', 'STREET', 'DC', 'UID']);
const EMAIL = 'emailAddress';
const EMAIL_OID = '1.2.840.113549.1.9.1';
const IA5_STRING = 0x16;

export function subjectOf(certificate: Pick<X509Certificate, 'subject'>): string {
  return certificate.subject
    .split('\n')
    .reverse()
    .map((line) => {
      const [, name = line, value = ''] = /^([^=]*)=(.*)$/s.exec(line) ?? [];
      if (name === EMAIL) return `${EMAIL_OID}=#${derHex(value)}`;
      return PLAIN.has(name) ? `${name}=${escaped(value)}` : line;
    })
    .join(',');
}

function derHex(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return Buffer.concat([Buffer.from([IA5_STRING, bytes.length]), bytes]).toString('hex');
}

/** Node escapes some characters itself. */
function escaped(value: string): string {
  return value
    .replace(/\\(.)/g, '$1')
    .replace(/[,+"\\<>;]/g, '\\$&')
    .replace(/^[# ]/, '\\$&')
    .replace(/ $/, '\\ ');
}
