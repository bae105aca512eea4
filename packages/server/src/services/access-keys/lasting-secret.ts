/** The passwords of a capability that has accounts of its own. They follow from `cluster.key`, so every member and a restore have them. */
import { createHmac } from 'node:crypto';
import type { ClusterSetup } from '@synod/coordination/setup/setup-module.ts';
import { passphraseId } from './secret-seal.ts';

interface Account {
  readonly capability: string;
  readonly user: string;
  /** Each number gives the user another secret. */
  readonly generation: number;
}

export function lastingSecret(passphrase: string, { capability, user, generation }: Account): string {
  return createHmac('sha256', passphrase)
    .update(`synod secret of ${generation ? `${capability} ${generation}` : capability} for ${user}`)
    .digest('hex')
    .slice(0, 32);
}

/** That of the last rotation, or else the oldest. After the restore of an older backup, the file has newer ones. */
export function lastingPassphrase(passphrases: readonly string[], { rotation }: ClusterSetup): string {
  return passphrases.find((one) => passphraseId(one) === rotation?.keyId) ?? passphrases.at(-1)!;
}
