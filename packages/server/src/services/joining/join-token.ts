/** The text of a token: `synod1.ROLE.ID.REST`. REST is base64url of the secret, the pin, the cluster's id, the addresses, and a checksum of all. */
import { hash, X509Certificate } from 'node:crypto';
import { TOKEN_ROLES, type TokenRole } from '@synod/coordination/setup/setup-module.ts';

export interface JoinToken {
  readonly role: TokenRole;
  /** This and the next three are hexadecimal. */
  readonly id: string;
  readonly secret: string;
  /** SHA-256 of the certificate of the clients' authority. */
  readonly pin: string;
  /** A restored cluster has the former authority, and a new id. */
  readonly clusterId: string;
  /** The members' https:// addresses for clients. */
  readonly endpoints: readonly string[];
}

/** The message says what to do, and never has the secret. */
export class JoinRefusal extends Error {
  override readonly name = 'JoinRefusal';
}

/** On the addresses for clients. It needs no credentials. */
export const AUTHORITY_PATH = '/authority.pem';
export const TOKEN_SECRET_BYTES = 16;

const FORMAT = 'synod1';
const SCHEME = 'https://';
const PIN_END = TOKEN_SECRET_BYTES + 32;
const CLUSTER_ID_END = PIN_END + 8;
const CHECKSUM_BYTES = 4;
const COMMANDS: Readonly<Record<TokenRole, string>> = {
  voter: 'synod join',
  agent: 'synod agent',
  observer: 'synod join',
};

export function joinTokenText({ role, id, secret, pin, clusterId, endpoints }: JoinToken): string {
  const head = `${FORMAT}.${role}.${id}.`;
  const addresses = endpoints.map((url) => url.replace(SCHEME, '')).join();
  const body = Buffer.concat([Buffer.from(secret + pin + clusterId, 'hex'), Buffer.from(addresses)]);
  const checksum = hash('sha256', head + body.toString('hex'), 'buffer').subarray(0, CHECKSUM_BYTES);
  return head + Buffer.concat([body, checksum]).toString('base64url');
}

/** Ignores the line breaks and quotation marks that come with copying. @throws JoinRefusal */
export function parseJoinToken(given: string, wanted: TokenRole, alsoTaken?: TokenRole): JoinToken {
  // An environment file of systemd or Docker keeps a comment after the value.
  const text = given.replace(/#.*|[\s"'`“”]/g, '');
  const [format = '', roleText, id = '', rest = ''] = text.split('.');
  if (format !== FORMAT)
    throw new JoinRefusal(
      /^synod\d+$/.test(format)
        ? 'the token is from a newer release of Synod. Install that release on this machine.'
        : `this is not a token, which begins with ${FORMAT}. ${newTokenAdvice(wanted)}`,
    );
  const bytes = Buffer.from(rest, 'base64url');
  const token: JoinToken = {
    role: TOKEN_ROLES.find((role) => role === roleText) ?? wanted,
    id,
    secret: bytes.toString('hex', 0, TOKEN_SECRET_BYTES),
    pin: bytes.toString('hex', TOKEN_SECRET_BYTES, PIN_END),
    clusterId: bytes.toString('hex', PIN_END, CLUSTER_ID_END),
    endpoints: String(bytes.subarray(CLUSTER_ID_END, -CHECKSUM_BYTES))
      .split(',')
      .map((address) => SCHEME + address),
  };
  if (joinTokenText(token) !== text)
    throw new JoinRefusal('the token is cut short or mistyped. Copy it again, up to its last character.');
  if (token.role !== wanted && token.role !== alsoTaken)
    throw new JoinRefusal(wrongRoleText(token.role, wanted));
  return token;
}

export function pinOf(certificate: string): string {
  return hash('sha256', new X509Certificate(certificate).raw);
}

export function wrongRoleText(role: TokenRole, wanted: TokenRole): string {
  return `the token has the role ${role}, so it is for \`${COMMANDS[role]}\`. ${newTokenAdvice(wanted)}`;
}

export function newTokenAdvice(role: TokenRole): string {
  return `Get one with \`synod token create --role ${role}\` at a member.`;
}
