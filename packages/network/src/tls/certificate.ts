/** Makes X.509 certificates (RFC 5280) with the few fields that a cluster needs. Node can only read certificates. */
import { createPublicKey, hash, type KeyObject, randomBytes, sign } from 'node:crypto';
import { isIP } from 'node:net';
import { bits, element, integer, objectId, octets, pem, sequence, setOf, time, truth, utf8 } from './der.ts';

export const ECDSA_WITH_SHA256 = sequence(objectId([0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02]));

export interface CertificateFields {
  readonly subject: { readonly organization?: string; readonly commonName?: string };
  /** The holder's public key, on an elliptic curve. */
  readonly publicKey: KeyObject;
  /** Undefined: the subject itself (self-signed). */
  readonly issuer?: CertificateFields['subject'];
  /** The issuer's private key, on the curve P-256. */
  readonly signingKey: KeyObject;
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** Names and IP addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  readonly isAuthority: boolean;
  /** The only side of a connection that may show it. Undefined: both. */
  readonly use?: 'server' | 'client' | undefined;
  readonly serial?: Uint8Array;
}

/** Returns the certificate in PEM. */
export function makeCertificate(fields: CertificateFields): string {
  const body = sequence(
    element(0xa0, integer(Buffer.from([2]))),
    integer(fields.serial ?? newSerial()),
    ECDSA_WITH_SHA256,
    nameOf(fields.issuer ?? fields.subject),
    sequence(time(fields.notBefore), time(fields.notAfter)),
    nameOf(fields.subject),
    fields.publicKey.export({ type: 'spki', format: 'der' }),
    element(0xa3, sequence(...extensions(fields))),
  );
  return pem('CERTIFICATE', signed(body, fields.signingKey));
}

/** Adds algorithm and signature to a body: the outer structure of certificates and revocation lists. */
export function signed(body: Uint8Array, key: KeyObject): Buffer {
  return sequence(body, ECDSA_WITH_SHA256, bits(sign('sha256', body, key)));
}

/** 127 random bits; never negative. */
function newSerial(): Uint8Array {
  const bytes = randomBytes(16);
  bytes[0] = (bytes[0]! & 0x7f) | 0x40;
  return bytes;
}

const ORGANIZATION = objectId([0x55, 0x04, 0x0a]);
const COMMON_NAME = objectId([0x55, 0x04, 0x03]);

export function nameOf({ organization, commonName }: CertificateFields['subject']): Buffer {
  const attributes = [];
  if (organization !== undefined) attributes.push(setOf(sequence(ORGANIZATION, utf8(organization))));
  if (commonName !== undefined) attributes.push(setOf(sequence(COMMON_NAME, utf8(commonName))));
  return sequence(...attributes);
}

const SUBJECT_ALT_NAME = objectId([0x55, 0x1d, 0x11]);
const SUBJECT_KEY_ID = objectId([0x55, 0x1d, 0x0e]);
const AUTHORITY_KEY_ID = objectId([0x55, 0x1d, 0x23]);
const BASIC_CONSTRAINTS = objectId([0x55, 0x1d, 0x13]);
const KEY_USAGE = objectId([0x55, 0x1d, 0x0f]);
const EXTENDED_KEY_USAGE = objectId([0x55, 0x1d, 0x25]);
const SERVER_AUTH = objectId([0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x01]);
const CLIENT_AUTH = objectId([0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x02]);
/** digitalSignature; keyCertSign and cRLSign. */
const SIGNS_HANDSHAKES = bits(Buffer.from([0x80]), 7);
const SIGNS_CERTIFICATES = bits(Buffer.from([0x06]), 1);

function extensions({ isAuthority, hosts, use, publicKey, signingKey }: CertificateFields): Buffer[] {
  const critical = (id: Buffer, value: Buffer): Buffer => sequence(id, truth(), octets(value));
  const made = [
    critical(BASIC_CONSTRAINTS, isAuthority ? sequence(truth()) : sequence()),
    critical(KEY_USAGE, isAuthority ? SIGNS_CERTIFICATES : SIGNS_HANDSHAKES),
    // Strict clients, such as Python's, refuse a chain without these two.
    sequence(SUBJECT_KEY_ID, octets(octets(keyIdOf(publicKey)))),
    sequence(AUTHORITY_KEY_ID, octets(sequence(element(0x80, keyIdOf(createPublicKey(signingKey)))))),
  ];
  const uses = [...(use === 'client' ? [] : [SERVER_AUTH]), ...(use === 'server' ? [] : [CLIENT_AUTH])];
  if (!isAuthority) made.push(sequence(EXTENDED_KEY_USAGE, octets(sequence(...uses))));
  if (hosts.length > 0) made.push(sequence(SUBJECT_ALT_NAME, octets(sequence(...hosts.map(altName)))));
  return made;
}

function keyIdOf(publicKey: KeyObject): Buffer {
  return hash('sha256', publicKey.export({ type: 'spki', format: 'der' }), 'buffer').subarray(0, 20);
}

/** An IP address as bytes, anything else as a DNS name. */
function altName(host: string): Buffer {
  switch (isIP(host)) {
    case 4:
      return element(0x87, Buffer.from(host.split('.').map(Number)));
    case 6:
      return element(0x87, bytesOfIpv6(host));
    default:
      return element(0x82, Buffer.from(host));
  }
}

/** The URL class normalises an address to at most one `::`, which stands for the missing zeros. */
function bytesOfIpv6(host: string): Buffer {
  const short = new URL(`http://[${host}]`).hostname.slice(1, -1);
  const [head = '', tail] = short.split('::');
  const words = (text: string): string[] => (text === '' ? [] : text.split(':'));
  const after = tail === undefined ? [] : words(tail);
  const zeros = Array.from({ length: 8 - words(head).length - after.length }, () => '0');
  const bytes = Buffer.alloc(16);
  for (const [at, word] of [...words(head), ...zeros, ...after].entries())
    bytes.writeUInt16BE(Number.parseInt(word, 16), at * 2);
  return bytes;
}
