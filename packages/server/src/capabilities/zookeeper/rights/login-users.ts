/** Who may log in: the users of a JAAS file, and the cluster's own users with the secrets of their access keys. */
import { type AccessKeys, accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { AuthState } from '@synod/coordination/auth/auth-state.ts';
import { SASL_SUPER } from '@synod/coordination/tree/access-lists.ts';
import type { Host } from '../../../host/host.ts';
import { currentPassphrases, openSecret, passphraseId } from '../../../services/access-keys/secret-seal.ts';

export interface LoginOptions {
  /** Secret. The passwords of the JAAS file, by user. */
  readonly saslPasswords: ReadonlyMap<string, string>;
  readonly saslSuperUsers: readonly string[];
  /** A client whose login failed stays connected. */
  readonly allowsFailedLogins: boolean;
  /** Clients may do nothing before they have shown a password or certificate that the member can verify. */
  readonly requiresLogin: boolean;
}

export interface LoginSecret {
  readonly password: string;
  readonly isSuper: boolean;
  /** False once it gives other rights than it did, or none. */
  isCurrent(): boolean;
}

export class LoginUsers {
  private readonly host: Pick<Host, 'config' | 'service' | 'follow'>;
  private readonly options: LoginOptions;
  /** Both are set after `follow`. */
  private auth: AuthState | undefined;
  private keys: AccessKeys | undefined;

  constructor(host: LoginUsers['host'], options: LoginOptions) {
    this.host = host;
    this.options = options;
  }

  get offersSasl(): boolean {
    return this.options.saslPasswords.size > 0 || this.hasOwnUsers;
  }

  /** Of the newest line of `cluster.key`. Empty: the cluster is not managed. */
  get keyId(): string {
    const { accessKeyPassphrases: passphrases, isManaged } = this.host.config;
    return isManaged ? passphraseId(currentPassphrases(passphrases)[0]!) : '';
  }

  /** While authentication is disabled, anybody can add a user with the role root. */
  private get hasOwnUsers(): boolean {
    return this.host.service.authEnabled || this.options.requiresLogin;
  }

  follow(): void {
    this.host.follow(authModule, (auth) => {
      this.auth = auth;
    });
    this.host.follow(accessKeysModule, (keys) => {
      this.keys = keys;
    });
  }

  secretsOf(user: string): LoginSecret[] {
    const { auth, keys, options } = this;
    const isListed = options.saslSuperUsers.includes(user);
    const ofFile = options.saslPasswords.get(user);
    const secrets: LoginSecret[] =
      ofFile === undefined ? [] : [{ password: ofFile, isSuper: isListed, isCurrent: () => true }];
    if (keys === undefined || !this.hasOwnUsers || user === SASL_SUPER) return secrets;
    const isSuperNow = (): boolean => isListed || auth?.user(user)?.roles.includes(ROOT) === true;
    const isSuper = isSuperNow();
    for (const key of keys.byId.values()) {
      const password = key.user === user ? openSecret(this.host.config.accessKeyPassphrases, key) : undefined;
      if (password !== undefined)
        secrets.push({
          password,
          isSuper,
          isCurrent: () => keys.byId.has(key.id) && isSuperNow() === isSuper,
        });
    }
    return secrets;
  }
}
