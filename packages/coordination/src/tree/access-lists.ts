/** Access lists of znodes: whether they are valid, and what they permit. Nothing is inherited from a parent. */
import type { ByteReader, ByteWriter } from '@synod/consensus';
import { MalformedBytes } from '@synod/consensus/bytes/malformed.ts';
import { type Acl, type AclEntry, OPEN_ACL, type ZkIdentity } from './znode.ts';

/** The cluster version from which access lists may have the scheme `sasl`. */
export const SASL_SINCE = 6;
/** As in ZooKeeper, this user of SASL has the rights of all the others. */
export const SASL_SUPER = 'super';

export interface AclAuthor {
  readonly identities: readonly ZkIdentity[];
  readonly clusterVersion: number;
}

/** Whether somebody with these identities has one of the permissions. */
export function permits(acl: Acl, permissions: number, identities: readonly ZkIdentity[]): boolean {
  if (acl === OPEN_ACL) return true;
  if ((grantedBy(acl, EVERYBODY) & permissions) !== 0) return true;
  return identities.some((one) => one.scheme === 'super' || (grantedBy(acl, one) & permissions) !== 0);
}

const EVERYBODY: ZkIdentity = { scheme: 'world', id: 'anyone' };
/** A longer list remembers what it grants, because one multi may check it thousands of times. */
const SHORT_ACL_ENTRIES = 64;
const grants = new WeakMap<Acl, WeakMap<ZkIdentity, number>>();

function grantedBy(acl: Acl, identity: ZkIdentity): number {
  const scan = (): number =>
    acl.reduce((all, entry) => (matches(entry, identity) ? all | entry.permissions : all), 0);
  if (acl.length <= SHORT_ACL_ENTRIES) return scan();
  const known = grants.get(acl) ?? new WeakMap<ZkIdentity, number>();
  const granted = known.get(identity) ?? scan();
  grants.set(acl, known.set(identity, granted));
  return granted;
}

/**
 * The list as it is stored: without duplicates, and with the client's own identities for the scheme `auth`. Undefined: it is not
 * valid.
 */
export function resolvedAcl(acl: Acl, { identities, clusterVersion }: AclAuthor): Acl | undefined {
  if (acl === OPEN_ACL) return acl;
  const isKnown = ({ scheme }: ZkIdentity): boolean => scheme !== 'sasl' || clusterVersion >= SASL_SINCE;
  const resolved = new Map<string, AclEntry>();
  for (const entry of acl) {
    const { permissions, scheme } = entry;
    if (scheme === 'auth') {
      const proven = identities.filter(
        (identity) => PROVEN_SCHEMES.has(identity.scheme) && isKnown(identity),
      );
      if (proven.length === 0) return undefined;
      for (const identity of proven) addOnce(resolved, { permissions, ...identity });
    } else if (isEverybody(entry) || (hasValidId(entry) && isKnown(entry))) addOnce(resolved, entry);
    else return undefined;
  }
  return resolved.size === 0 ? undefined : canonicalAcl([...resolved.values()]);
}

/** Lists equal to OPEN_ACL become it, so that most znodes share one list. */
export function canonicalAcl(acl: Acl): Acl {
  const [only] = acl;
  const [open] = OPEN_ACL;
  return acl.length === 1 && isSameEntry(only!, open!) ? OPEN_ACL : acl;
}

/** Identities that a client has shown to have, other than by its address. */
const PROVEN_SCHEMES: ReadonlySet<string> = new Set(['digest', 'x509', 'sasl']);

function hasValidId({ scheme, id }: ZkIdentity): boolean {
  // As Java splits it: colons at the end do not count.
  if (scheme === 'digest') return /^[^:]*:[^:]+:*$/.test(id);
  if (scheme === 'ip') return addressSpan(id) !== undefined;
  return (scheme === 'x509' || scheme === 'sasl') && id !== '';
}

function isEverybody({ scheme, id }: ZkIdentity): boolean {
  return scheme === 'world' && id === 'anyone';
}

function matches(entry: ZkIdentity, identity: ZkIdentity): boolean {
  if (entry.scheme !== identity.scheme) return false;
  if (identity.scheme === 'sasl' && identity.id === SASL_SUPER) return true;
  return entry.id === identity.id || (entry.scheme === 'ip' && isWithin(identity.id, entry.id));
}

function addOnce(entries: Map<string, AclEntry>, entry: AclEntry): void {
  entries.set(`${entry.permissions} ${entry.scheme} ${entry.id}`, entry);
}

export function isSameEntry(one: AclEntry, other: AclEntry): boolean {
  return one.permissions === other.permissions && one.scheme === other.scheme && one.id === other.id;
}

interface AddressSpan {
  readonly bytes: readonly number[];
  /** The first bits, which all addresses of the span share. */
  readonly bits: number;
}

/** Reads `address` or `address/bits`. */
function addressSpan(text: string): AddressSpan | undefined {
  const slash = text.indexOf('/');
  const bytes = addressBytes(slash < 0 ? text : text.slice(0, slash));
  if (bytes === undefined) return undefined;
  if (slash < 0) return { bytes, bits: bytes.length * 8 };
  const bits = text.slice(slash + 1);
  return /^\d{1,3}$/.test(bits) && Number(bits) <= bytes.length * 8
    ? { bytes, bits: Number(bits) }
    : undefined;
}

function isWithin(address: string, span: string): boolean {
  const expected = addressSpan(span);
  const bytes = addressBytes(address);
  if (expected === undefined || bytes?.length !== expected.bytes.length) return false;
  for (let bit = 0; bit < expected.bits; bit += 8) {
    const mask = 0xff & (0xff << Math.max(0, 8 - (expected.bits - bit)));
    if (((bytes[bit >> 3]! ^ expected.bytes[bit >> 3]!) & mask) !== 0) return false;
  }
  return true;
}

/** No text above this length is an address. */
const ADDRESS_LENGTH_MAX = 64;

/** The 4 or 16 bytes of an address. */
export function addressBytes(address: string): number[] | undefined {
  if (address.length > ADDRESS_LENGTH_MAX) return undefined;
  return address.includes(':') ? bytesOfV6(address) : bytesOfV4(address);
}

function bytesOfV4(address: string): number[] | undefined {
  const parts = address.split('.');
  const bytes = parts.map((part) => (/^\d{1,3}$/.test(part) ? Number(part) : 256));
  return parts.length === 4 && bytes.every((byte) => byte <= 255) ? bytes : undefined;
}

function bytesOfV6(address: string): number[] | undefined {
  const halves = address.split('::');
  if (halves.length > 2) return undefined;
  const [front = [], back = []] = halves.map((half) =>
    half === '' ? [] : half.split(':').flatMap(groupBytes),
  );
  const missing = 16 - front.length - back.length;
  const isComplete = halves.length === 2 ? missing >= 2 : missing === 0;
  const bytes = [...front, ...new Array<number>(Math.max(0, missing)).fill(0), ...back];
  return isComplete && bytes.every((byte) => byte >= 0) ? bytes : undefined;
}

/** The two bytes of a group, or four of an IPv4 address at the end. -1: malformed. */
function groupBytes(group: string): number[] {
  if (group.includes('.')) return bytesOfV4(group) ?? [-1];
  if (!/^[\da-f]{1,4}$/i.test(group)) return [-1];
  const value = Number.parseInt(group, 16);
  return [value >> 8, value & 0xff];
}

/** The most common list is one byte. */
const OPEN = 0;

/** Access lists and identities as bytes, in commands and in rows. */
export function writeAcl(writer: ByteWriter, acl: Acl): void {
  if (canonicalAcl(acl) === OPEN_ACL) {
    writer.varint(OPEN);
    return;
  }
  writer.varint(acl.length + 1);
  for (const entry of acl) {
    writer.varint(entry.permissions >>> 0);
    writeIdentity(writer, entry);
  }
}

/** @throws MalformedBytes */
export function readAcl(reader: ByteReader): Acl {
  const code = reader.varint();
  if (code === OPEN) return OPEN_ACL;
  const acl: AclEntry[] = [];
  for (let left = code - 1; left > 0; left--)
    acl.push({ permissions: reader.varint() | 0, ...readIdentity(reader) });
  return acl;
}

export function writeIdentities(writer: ByteWriter, identities: readonly ZkIdentity[]): void {
  writer.varint(identities.length);
  for (const identity of identities) writeIdentity(writer, identity);
}

/** @throws MalformedBytes */
export function readIdentities(reader: ByteReader): ZkIdentity[] {
  const identities: ZkIdentity[] = [];
  for (let left = reader.varint(); left > 0; left--) identities.push(readIdentity(reader));
  return identities;
}

/** Numbers are part of the log and the store. Any other scheme is written out behind SPELLED. */
const SCHEMES = ['world', 'auth', 'digest', 'ip', 'x509', 'super'] as const;
const SPELLED = 255;

function writeIdentity(writer: ByteWriter, { scheme, id }: ZkIdentity): void {
  const at = (SCHEMES as readonly string[]).indexOf(scheme);
  writer.u8(at < 0 ? SPELLED : at);
  if (at < 0) writer.latin1(scheme);
  writer.latin1(id);
}

function readIdentity(reader: ByteReader): ZkIdentity {
  const number = reader.u8();
  const scheme = number === SPELLED ? reader.latin1() : SCHEMES[number];
  if (scheme === undefined) throw new MalformedBytes(`an identity of the scheme ${number}`);
  return { scheme, id: reader.latin1() };
}
