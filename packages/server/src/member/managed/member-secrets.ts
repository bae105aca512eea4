/** Connects the rotation of secrets to a member's cryptography, files and ports, and to health. */

import { existsSync } from 'node:fs';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import type { ControlPorts } from '@synod/coordination/control/ports.ts';
import {
  MemberKeys,
  rotationAt as rotationWith,
  type Sealing,
} from '@synod/coordination/control/rotation/member-keys.ts';
import type { ClusterSetup, SecretRotation } from '@synod/coordination/setup/setup-module.ts';
import type { TrustNotice } from '@synod/network/tls/tls-config.ts';
import { degraded, type HealthFinding, warning } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { oldAccounts } from '../../services/access-keys/old-accounts.ts';
import {
  loginKeyId,
  newPassphrase,
  passphraseId,
  sealSecret,
} from '../../services/access-keys/secret-seal.ts';
import { canOpen, newAuthority } from './authority.ts';
import { type MemberHome, writeIfChanged } from './member-home.ts';

const SEALING: Sealing = {
  newKey: newPassphrase,
  idOf: passphraseId,
  canOpen,
  newAuthority,
  rootKey(key, secret) {
    const owner = { id: loginKeyId(secret), user: ROOT };
    return { ...owner, sealedSecret: sealSecret(key, owner, secret), createdMs: Date.now() };
  },
};

export function memberKeys({ service }: Host, ports: ControlPorts, home: MemberHome): MemberKeys {
  return new MemberKeys({
    ports,
    home,
    sealing: SEALING,
    oldKeys: async (wanted) => (await oldAccounts(service, home.passphrases, wanted)).oldKeys,
  });
}

export function rotationAt(home: MemberHome, setup?: ClusterSetup): SecretRotation | undefined {
  return rotationWith({ home, sealing: SEALING }, setup);
}

/** The member's certificates must follow its record already. */
export function writeNotices(home: MemberHome, commonNames: readonly string[]): void {
  const { keyId = '', stage = '', formerAuthorities = [] } = rotationAt(home) ?? {};
  // An observer outlasts the restore of a backup from before the rotation.
  if (keyId === '' && !existsSync(home.files.clients.notice)) return;
  const edition = `${keyId} ${stage}`;
  const leakedAuthorities = commonNames.length > 0 ? formerAuthorities.join('') : '';
  const write = (path: string, notice: TrustNotice) => writeIfChanged(path, JSON.stringify(notice));
  write(home.files.clients.notice, { edition, leakedAuthorities, commonNames });
  write(home.files.members.notice, { edition, leakedAuthorities: '', commonNames: [] });
}

export function rotationFindings(home: MemberHome, setup: ClusterSetup | undefined): HealthFinding[] {
  if (!canOpen(home.record.setup.members, home.passphrases.slice(0, 1)))
    return [
      warning(
        'The secrets are older than the first line of cluster.key, as after the restore of a backup from before a rotation.',
        'Run `synod secrets rotate --now`.',
      ),
    ];
  const stage = rotationAt(home, setup)?.stage ?? 'done';
  if (stage === 'done') return [];
  const problem = `A rotation of secrets is unfinished: the old credentials of ${stage === 'grace' ? 'applications' : stage} still work.`;
  return stage === 'grace'
    ? [warning(problem, 'Replace those that `synod secrets status` lists, and run `synod secrets finish`.')]
    : [degraded(problem, 'The members go on by themselves. If it lasts, see `synod secrets status`.')];
}
