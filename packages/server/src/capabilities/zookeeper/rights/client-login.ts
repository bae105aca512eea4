/** What one connection has proven about its client, and whether that is enough. Knows no socket and no session. */
import type { ZkIdentity } from '@synod/coordination/tree/znode.ts';
import { isSameSecret } from '../../../services/access-keys/secret-seal.ts';
import { ERROR } from '../records/error-codes.ts';
import type { AuthPacket } from '../records/records.ts';
import {
  type AuthenticationOptions,
  identitiesAfter,
  saslIdentities,
  withIdentities,
} from './authentication.ts';
import { digestChallenge, digestClaim, newNonce } from './digest-md5.ts';
import type { LoginOptions, LoginSecret, LoginUsers } from './login-users.ts';

export interface ClientLoginParts {
  readonly settings: AuthenticationOptions & LoginOptions & { readonly requiredSchemes: readonly string[] };
  readonly users: Pick<LoginUsers, 'secretsOf'>;
  /** @param user the name that the client gave, if any */
  readonly onFailed: (reason: string, user?: string) => void;
}

/** Any error ends the connection. */
export interface LoginAnswer {
  /** Defined if the client has tried a password. */
  readonly tried?: { readonly user: string; readonly isRight: boolean } | undefined;
  readonly error: number;
  /** Only in answers of SASL. */
  readonly token?: Uint8Array | null;
}

const WRONG_PASSWORD =
  "its name or password is wrong. A password is in --zookeeper-jaas-file, or is the secret of one of the user's access keys";

export class ClientLogin {
  /** The last one whose password it has shown. */
  user: string | undefined;
  private readonly parts: ClientLoginParts;
  identities: readonly ZkIdentity[];
  /** Of the challenge that waits for its answer. */
  private nonce: string | undefined;
  private readonly secrets: LoginSecret[] = [];

  constructor(first: readonly ZkIdentity[], parts: ClientLoginParts) {
    this.identities = first;
    this.parts = parts;
  }

  /** The member requires a login, and there has been none. Anybody can make up a digest. */
  get isMissing(): boolean {
    const { requiresLogin, superDigest } = this.parts.settings;
    return (
      requiresLogin &&
      !this.identities.some(
        ({ scheme, id }) =>
          scheme === 'sasl' || scheme === 'x509' || (scheme === 'digest' && id === superDigest),
      )
    );
  }

  get hasRequiredScheme(): boolean {
    const { requiredSchemes } = this.parts.settings;
    return (
      requiredSchemes.length === 0 || this.identities.some(({ scheme }) => requiredSchemes.includes(scheme))
    );
  }

  get isCurrent(): boolean {
    for (const secret of this.secrets) if (!secret.isCurrent()) return false;
    return true;
  }

  addAuth(packet: AuthPacket): LoginAnswer {
    const { settings, onFailed } = this.parts;
    const known = identitiesAfter(packet, this.identities, settings);
    if (known === undefined) {
      onFailed('its addAuth has another scheme than digest, or it has too many identities');
      return { error: ERROR.authFailed };
    }
    const isNew = known.length > this.identities.length;
    this.identities = known;
    if (!isNew || !settings.requiresLogin) return { error: ERROR.ok };
    return { error: ERROR.ok, tried: this.tryAsLogin(Buffer.from(packet.auth ?? []).toString()) };
  }

  sasl(token: Uint8Array | null): LoginAnswer {
    const { nonce } = this;
    if (token === null || token.length === 0) {
      this.nonce = newNonce();
      return { error: ERROR.ok, token: digestChallenge(this.nonce) };
    }
    this.nonce = undefined;
    const claim = nonce === undefined ? undefined : digestClaim(token, nonce);
    if (claim === undefined)
      return this.refuseSasl('its login is not DIGEST-MD5. Use DigestLoginModule; Synod has no Kerberos');
    for (const secret of this.parts.users.secretsOf(claim.user)) {
      const confirmation = claim.confirmation(secret.password);
      if (confirmation !== undefined && this.grant(claim.user, secret))
        return { error: ERROR.ok, token: confirmation, tried: { user: claim.user, isRight: true } };
    }
    return { ...this.refuseSasl(WRONG_PASSWORD, claim.user), tried: { user: claim.user, isRight: false } };
  }

  /** A pair that is no login is still a digest: its client may log in by other means, and need it for access lists. */
  private tryAsLogin(pair: string): LoginAnswer['tried'] {
    const user = pair.split(':', 1)[0]!;
    const secrets = this.parts.users.secretsOf(user);
    const secret = secrets.find(({ password }) => isSameSecret(`${user}:${password}`, pair));
    if (secret !== undefined) this.grant(user, secret);
    else if (secrets.length > 0) this.parts.onFailed(WRONG_PASSWORD, user);
    return secrets.length > 0 ? { user, isRight: secret !== undefined } : undefined;
  }

  /** False: the connection has too many identities. */
  private grant(user: string, secret: LoginSecret): boolean {
    const known = withIdentities(this.identities, saslIdentities(user, secret.isSuper));
    if (known === undefined) return false;
    if (known.length > this.identities.length) this.secrets.push(secret);
    this.identities = known;
    this.user = user;
    return true;
  }

  private refuseSasl(reason: string, user?: string): LoginAnswer {
    const { requiredSchemes, allowsFailedLogins } = this.parts.settings;
    this.parts.onFailed(reason, user);
    if (requiredSchemes.includes('sasl')) return { error: ERROR.authRequired, token: null };
    return { error: allowsFailedLogins && !this.isMissing ? ERROR.ok : ERROR.authFailed, token: null };
  }
}
