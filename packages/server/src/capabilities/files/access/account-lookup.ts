/** Looks up a client among the cluster's users and access keys. Runs in the member's thread. */
import { hash, timingSafeEqual } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type AccessKey,
  type AccessKeys,
  accessKeysModule,
} from '@synod/coordination/access-keys/access-keys-module.ts';
import { type Permission, ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { AuthState } from '@synod/coordination/auth/auth-state.ts';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { openSecret } from '../../../access-keys/secret-seal.ts';
import type { ProtocolHost } from '../../../host/protocol.ts';
import { ELECTION_RETRY_MS, ELECTION_WAIT_MS } from './limits.ts';

/** Who a client says that it is. */
export type AccountClaim =
  | { readonly kind: 'none' }
  /** The door checks the signature. */
  | { readonly kind: 'accessKey'; readonly id: string }
  /** Of a user, or the id and the secret of an access key. */
  | { readonly kind: 'password'; readonly name: string; readonly password: string };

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
  private readonly host: ProtocolHost;
  private readonly passphrases: readonly string[];
  /** By user record: a digest of the password that matched. Comparing with bcrypt for each request would be too slow. */
  private readonly matched = new WeakMap<object, Buffer>();

  constructor(host: ProtocolHost, passphrases: readonly string[]) {
    this.host = host;
    this.passphrases = passphrases;
  }

  /** Sees every change of users and keys that was acknowledged before. */
  async find(claim: AccountClaim): Promise<FileAccount> {
    const auth = await this.currentUsers();
    const keys = await new Promise<AccessKeys | ServiceFailure>((complete) =>
      this.host.service.ask(accessKeysModule, false, (state) => state, { complete }),
    );
    if ('code' in auth || 'code' in keys) return UNAVAILABLE;
    if (!auth.isEnabled && keys.byId.size === 0) return { kind: 'open' };
    if (claim.kind === 'none') return UNKNOWN;
    const key = keys.byId.get(claim.kind === 'accessKey' ? claim.id : claim.name);
    if (key === undefined) return claim.kind === 'password' ? await this.ofPassword(auth, claim) : UNKNOWN;
    if (claim.kind === 'password' && !this.isSecretOf(key, claim.password)) return UNKNOWN;
    return accountOf(auth, key.user, key);
  }

  private async currentUsers(): Promise<AuthState | ServiceFailure> {
    const endMs = performance.now() + ELECTION_WAIT_MS;
    for (;;) {
      const auth = await new Promise<AuthState | ServiceFailure>((complete) =>
        this.host.service.ask(authModule, true, (state) => state, { complete }),
      );
      if (!('code' in auth) || performance.now() > endMs) return auth;
      await delay(ELECTION_RETRY_MS, undefined, { ref: false });
    }
  }

  private isSecretOf(key: AccessKey, text: string): boolean {
    const secret = openSecret(this.passphrases, key);
    return secret !== undefined && timingSafeEqual(digestOf(secret), digestOf(text));
  }

  private async ofPassword(
    auth: AuthState,
    { name, password }: { readonly name: string; readonly password: string },
  ): Promise<FileAccount> {
    const user = auth.user(name);
    const account = accountOf(auth, name, undefined);
    const digest = digestOf(`${user?.passwordHash}:${password}`);
    if (user !== undefined && this.matched.get(user)?.equals(digest)) return account;
    const matches = await new Promise<boolean | undefined>((done) =>
      this.host.passwords.matches(password, user?.passwordHash, done),
    );
    if (matches === undefined) return UNAVAILABLE;
    if (!matches || user === undefined) return UNKNOWN;
    this.matched.set(user, digest);
    return account;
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

function digestOf(text: string): Buffer {
  return hash('sha256', text, 'buffer');
}
