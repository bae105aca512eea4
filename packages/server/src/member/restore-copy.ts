/** Takes the original's secrets out of the rows of a restore `--as-copy`, before they reach the disk (B13). */

import { randomBytes } from 'node:crypto';
import { latin1Decode } from '@synod/consensus';
import { accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { decodeUser, encodeUser, ROW_KIND, rowKey } from '@synod/coordination/auth/account-rows.ts';
import { TABLE } from '@synod/coordination/backend/backend.ts';
import { NAMESPACE_ROW, NAMESPACES_TABLE } from '@synod/coordination/namespaces/namespaces-module.ts';
import { type ClusterSetup, setupIn, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { TREE_TABLE, withSessionPassword } from '@synod/coordination/tree/tree-rows.ts';
import type { RowRewrite } from '../host/contract/backup.ts';
import type { Capability } from '../host/contract/capability.ts';
import { LOCKED } from '../services/namespaces/namespace-secrets.ts';

export interface CopyOrder {
  /** Gets the setup of a managed original, which the copy does not keep. It ends the restore by throwing. */
  readonly sawSetup: (setup: ClusterSetup) => void;
}

const DROPPED_TABLES = new Set(
  [...setupModule.tables, ...accessKeysModule.tables].map(({ number }) => number),
);

/** For group 0 and the namespaces. Users keep their roles, and need new passwords. */
export async function withoutSecrets(
  capabilities: readonly Capability[],
  { sawSetup }: CopyOrder,
): Promise<RowRewrite> {
  const tests = await Promise.all(capabilities.map(({ managed }) => managed?.loadTokenTest?.()));
  const isToken = (user: string) => tests.some((test) => test?.(user));
  return (store) => {
    const dropped = new Map<string, Uint8Array>();
    return {
      put(table, key, value) {
        if (DROPPED_TABLES.has(table))
          return void dropped.set(`${table} ${latin1Decode(key)}`, value.slice());
        const row = copiedRow(table, key, value, isToken);
        if (row !== undefined) store.put(table, key, row);
      },
      end() {
        const setup = setupIn({ get: (table, key) => dropped.get(`${table} ${latin1Decode(key)}`) });
        if (setup !== undefined) sawSetup(setup);
      },
    };
  };
}

function copiedRow(
  table: number,
  key: Uint8Array,
  value: Uint8Array,
  isToken: (user: string) => boolean,
): Uint8Array | undefined {
  if (table === TABLE.auth && rowKey.read(key).kind === ROW_KIND.user) {
    const user = decodeUser(value);
    return isToken(user.name)
      ? undefined
      : encodeUser({ ...user, passwordHash: user.passwordHash && LOCKED });
  }
  if (table === NAMESPACES_TABLE) {
    const { root, ...namespace } = NAMESPACE_ROW.decode(value);
    return NAMESPACE_ROW.encode({
      ...namespace,
      root: root && { ...root, passwordHash: LOCKED, key: undefined },
    });
  }
  // The password would resume the session at the original.
  if (table === TREE_TABLE) return withSessionPassword(key, value, () => randomBytes(16).toString('latin1'));
  return value;
}
