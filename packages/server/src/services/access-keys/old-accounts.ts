/** What the users of one group, the cluster's or a namespace's, have from before a rotation of secrets. Rejects with OwnCallError. */

import { MEMBER_CALLER } from '@synod/coordination';
import { type AccessKey, accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { setupModule } from '@synod/coordination/setup/setup-module.ts';
import type { Passphrases } from '../../host/member-config.ts';
import { answered } from '../../host/own-calls.ts';
import { read, submit } from '../../host/service-calls.ts';
import { currentPassphrases, openSecret, passphraseId } from './secret-seal.ts';

/** The passphrase that sealed each key. Members ask twice a second during a grace period. */
const sealers = new WeakMap<AccessKey, string | undefined>();

/** A key is old unless the rotation's passphrase or a newer one opens it. So it does not matter when it was made. */
export async function oldAccounts(
  service: CoordinationService,
  passphrases: Passphrases,
  { keyId, isLinearizable }: { readonly keyId: string; readonly isLinearizable: boolean },
) {
  const keys = answered(
    await read(service, accessKeysModule, isLinearizable, ({ byId }) => [...byId.values()]),
  );
  const auth = answered(await read(service, authModule, false, (state) => state));
  const lines = currentPassphrases(passphrases);
  const newLines = lines.slice(0, lines.map(passphraseId).indexOf(keyId) + 1);
  if (newLines.length === 0) throw new Error('its cluster.key lacks the new key');
  const isNew = (key: AccessKey): boolean => {
    const sealer = sealers.get(key) ?? lines.find((line) => openSecret([line], key) !== undefined);
    sealers.set(key, sealer);
    return newLines.some((line) => line === sealer);
  };
  return { auth, oldKeys: keys.filter((key) => !isNew(key)), newKeys: keys.filter(isNew) };
}

export async function revokeKeys(service: CoordinationService, keys: readonly AccessKey[]): Promise<void> {
  for (const { id } of keys)
    answered(
      await submit(
        service,
        accessKeysModule,
        { module: 'accessKeys', kind: 'deleteAccessKey', id },
        MEMBER_CALLER,
      ),
    );
}

export async function signOutAll(service: CoordinationService): Promise<void> {
  answered(await submit(service, setupModule, { module: 'setup', kind: 'signOutAll' }, MEMBER_CALLER));
}
