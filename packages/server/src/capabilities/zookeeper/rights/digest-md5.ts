/** The messages of SASL's mechanism DIGEST-MD5 (RFC 2831) for both sides. As in ZooKeeper, it only authenticates. Knows no user. */
import { hash, randomBytes } from 'node:crypto';
import { isSameSecret } from '../../../services/access-keys/secret-seal.ts';

/** The fields of a message. Values are bytes as latin1 strings. */
type Directives = Readonly<Record<string, string>>;

export interface DigestClaim {
  /** Never the `authzid`, which a client may set to any name. */
  readonly user: string;
  /** The server's last message, if the client has used this password. */
  confirmation(password: string): Buffer | undefined;
}

const REALM = 'zk-sasl-md5';
const SERVICE = 'zookeeper/';
const FIRST_USE = '00000001';
const MESSAGE_BYTES_MAX = 4_096;
const DIRECTIVE = /([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s",]+))[\s,]*/gsy;

export function newNonce(): string {
  return randomBytes(30).toString('base64url');
}

export function digestChallenge(nonce: string): Buffer {
  return Buffer.from(`realm="${REALM}",nonce="${nonce}",charset=utf-8,algorithm=md5-sess`);
}

/** Undefined: the message is no answer to the challenge with this nonce. */
export function digestClaim(message: Uint8Array, nonce: string): DigestClaim | undefined {
  const fields = directivesOf(message);
  const { username, response = '', cnonce, nc, qop = 'auth' } = fields;
  if (!username || !cnonce || fields['nonce'] !== nonce || nc !== FIRST_USE || qop !== 'auth')
    return undefined;
  if (!fields['digest-uri']?.startsWith(SERVICE)) return undefined;
  const user = Buffer.from(username, 'latin1').toString();
  return {
    user,
    confirmation(password) {
      // Python's client hashes UTF-8, also where the RFC asks for Latin-1.
      const proofs = [latin1IfPossible, utf8Bytes]
        .map((encode) => proofsOf(fields, { user: encode(user), password: encode(password) }))
        .find(({ client }) => isSameSecret(client, response));
      return proofs?.server;
    },
  };
}

/** A client's answer, and the message with which a server that knows the password confirms it. */
export function digestAnswer(
  challenge: Uint8Array,
  { user, password }: Readonly<Record<'user' | 'password', string>>,
): { readonly answer: Buffer; readonly confirmation: Buffer } {
  const { realm = REALM, nonce = '' } = directivesOf(challenge);
  const fields = {
    username: utf8Bytes(user),
    realm,
    nonce,
    cnonce: newNonce(),
    'digest-uri': SERVICE + REALM,
  };
  const { client, server } = proofsOf(fields, {
    user: latin1IfPossible(user),
    password: latin1IfPossible(password),
  });
  const quoted = Object.entries(fields).map(
    ([name, value]) => `${name}="${value.replace(/["\\]/g, '\\$&')}"`,
  );
  const answer = `charset=utf-8,${quoted.join()},nc=${FIRST_USE},qop=auth,response=${client}`;
  return { answer: Buffer.from(answer, 'latin1'), confirmation: server };
}

export function utf8Bytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

function latin1IfPossible(text: string): string {
  return /[\u0100-\uffff]/.test(text) ? utf8Bytes(text) : text;
}

function proofsOf(
  { realm = '', nonce, cnonce, authzid, 'digest-uri': uri }: Directives,
  { user, password }: Readonly<Record<'user' | 'password', string>>,
): { readonly client: string; readonly server: Buffer } {
  const md5 = (text: string): string => hash('md5', Buffer.from(text, 'latin1'));
  const secret = Buffer.from(md5(`${user}:${realm}:${password}`), 'hex').toString('latin1');
  const key = md5(`${secret}:${nonce}:${cnonce}${authzid === undefined ? '' : `:${authzid}`}`);
  const proof = (method: string): string =>
    md5(`${key}:${nonce}:${FIRST_USE}:${cnonce}:auth:${md5(`${method}:${uri}`)}`);
  return { client: proof('AUTHENTICATE'), server: Buffer.from(`rspauth=${proof('')}`) };
}

/** Reads up to the first malformed field. Empty if the message is too long, or has a field twice. */
function directivesOf(message: Uint8Array): Directives {
  if (message.length > MESSAGE_BYTES_MAX) return {};
  const all = Array.from(
    Buffer.from(message).toString('latin1').trimStart().matchAll(DIRECTIVE),
    ([, name, quoted, plain]) => [name!.toLowerCase(), plain ?? quoted!.replace(/\\(.)/gs, '$1')] as const,
  );
  return new Map(all).size === all.length ? Object.fromEntries(all) : {};
}
