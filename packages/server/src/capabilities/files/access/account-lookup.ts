/** Looks up a client among the cluster's users and access keys. Runs in the member's thread. */

import { type AccessKey, accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { type Permission, ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { AuthState } from '@synod/coordination/auth/auth-state.ts';
import type { BasicHost } from '../../../host/host.ts';
import type { Passphrases } from '../../../host/member-config.ts';
import { isServiceFailure, read } from '../../../host/service-calls.ts';
import { isSameSecret, openSecret } from '../../../services/access-keys/secret-seal.ts';

/** Who a client says that it is. */
export type AccountClaim =
  | { readonly kind: 'none' }
  /** The door checks the signature. */
  | { readonly kind: 'accessKey'; readonly id: string }
  /** Of a user, or the id and the secret of an access key. */
  | {
      readonly kind: 'password';
      readonly name: string;
      readonly password: string;
      readonly address: string | undefined;
    };

export type FileAccount =
  /** `open`: the cluster has neither authentication nor access keys. */
  | { readonly kind: 'open' | 'unknown' | 'unavailable' }
  | {
      readonly kind: 'user';
      readonly name: string;
      readonly permissions: readonly Permission[] | 'all';
      readonly accessKey: AccessKey | undefined;
    };

export type AccountSource = (claim: AccountClaim) => Promise<FileAccount>;

const UNKNOWN: FileAccount = { kind: 'unknown' };
const UNAVAILABLE: FileAccount = { kind: 'unavailable' };

export class AccountLookup {
  private readonly host: BasicHost;
  private readonly passphrases: Passphrases;

  constructor(host: BasicHost, passphrases: Passphrases) {
    this.host = host;
    this.passphrases = passphrases;
  }

  /** Sees every change of users and keys that was acknowledged before. */
  async find(claim: AccountClaim): Promise<FileAccount> {
    const { service } = this.host;
    const auth = await read(service, authModule, true, (state) => state);
    const keys = await read(service, accessKeysModule, false, (state) => state);
    if (isServiceFailure(auth) || isServiceFailure(keys)) return UNAVAILABLE;
    if (!auth.isEnabled && keys.byId.size === 0) return { kind: 'open' };
    if (claim.kind === 'none') return UNKNOWN;
    const key = keys.byId.get(claim.kind === 'accessKey' ? claim.id : claim.name);
    if (key === undefined) return claim.kind === 'password' ? await this.ofPassword(auth, claim) : UNKNOWN;
    if (claim.kind === 'password' && !this.isSecretOf(key, claim.password)) return UNKNOWN;
    return accountOf(auth, key.user, key);
  }

  private isSecretOf(key: AccessKey, text: string): boolean {
    const secret = openSecret(this.passphrases, key);
    return secret !== undefined && isSameSecret(secret, text);
  }

  private async ofPassword(
    auth: AuthState,
    { name, password, address }: Extract<AccountClaim, { kind: 'password' }>,
  ): Promise<FileAccount> {
    const account = accountOf(auth, name, undefined);
    const matches = await this.host.passwords.verify(
      { user: name, password, address },
      auth.user(name)?.passwordHash,
    );
    if (matches === undefined) return UNAVAILABLE;
    return matches ? account : UNKNOWN;
  }
}

function accountOf(auth: AuthState, name: string, accessKey: AccessKey | undefined): FileAccount {
  const roles = auth.user(name)?.roles;
  if (roles === undefined) return UNKNOWN;
  const permissions =
    !auth.isEnabled || roles.includes(ROOT)
      ? 'all'
      : roles.flatMap((role) => auth.role(role)?.permissions ?? []);
  return { kind: 'user', name, permissions, accessKey };
}
