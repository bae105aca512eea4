/** A namespace's part in a rotation of secrets. Its root has no way to the cluster (NS1), and so gets time like an application. */
import { MEMBER_CALLER } from '@synod/coordination';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { type Namespace, namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { BasicHost } from '../../host/host.ts';
import type { OldSecret, Revocation } from '../../host/old-secrets.ts';
import { answered } from '../../host/own-calls.ts';
import { submit } from '../../host/service-calls.ts';
import { oldAccounts, revokeKeys, signOutAll } from '../access-keys/old-accounts.ts';

/** A valid bcrypt hash that no password has. */
export const LOCKED = `$2b$04$${'.'.repeat(53)}`;

/** `host` is the cluster's, and `service` the namespace's. Undefined: ask again when the namespace has its new root. */
export async function namespaceSecrets(
  host: BasicHost,
  service: CoordinationService,
  { name, group }: Namespace,
  { keyId, revokes }: Revocation,
): Promise<OldSecret[] | undefined> {
  const { auth, oldKeys, newKeys } = await oldAccounts(service, host.config.accessKeyPassphrases, {
    keyId,
    isLinearizable: true,
  });
  if (revokes === 'applications') {
    // The secret of root's key is also root's password.
    if (oldKeys.some(({ user }) => user === ROOT)) {
      const root = { edition: 0, passwordHash: LOCKED, key: undefined };
      answered(
        await submit(
          host.service,
          namespacesModule,
          { module: 'namespaces', kind: 'change', group, root },
          MEMBER_CALLER,
        ),
      );
      return undefined;
    }
    await revokeKeys(service, oldKeys);
  }
  if (revokes !== undefined) await signOutAll(service);
  return auth.userNames().flatMap((user): OldSecret[] => {
    const { passwordHash } = auth.user(user)!;
    const owner = `user ${user}`;
    const remedy =
      user === ROOT
        ? `synod namespace set ${name} --new-root-password`
        : 'synod user passwd, at the port of the namespace';
    if (oldKeys.some((key) => key.user === user)) return [{ owner, state: 'inGrace', remedy }];
    if (passwordHash === undefined || newKeys.some((key) => key.user === user)) return [];
    return [{ owner, state: passwordHash === LOCKED ? 'revoked' : 'chosen', remedy }];
  });
}
