/** What each member and observer does for itself in a rotation of secrets: it takes the new key, and tells its ports whom to trust. */

import { existsSync } from 'node:fs';
import { STANDING_MS } from '@synod/coordination/control/managed/standings.ts';
import { question } from '@synod/coordination/control/questions.ts';
import { type ClusterSetup, isInGrace, type SecretRotation } from '@synod/coordination/setup/setup-module.ts';
import type { TrustNotice } from '@synod/network/tls/tls-config.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { degraded, type HealthFinding, warning } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { oldAccounts } from '../../services/access-keys/old-accounts.ts';
import { passphraseId } from '../../services/access-keys/secret-seal.ts';
import { canOpen } from './authority.ts';
import { OFFERED_KEYS_MAX } from './limits.ts';
import { type MemberHome, writeIfChanged } from './member-home.ts';

/** The member has the key on its disk before it answers (MC10). */
export const OFFER_KEY = question<{ key: string; hasGrace: boolean }, object>(
  'managed-offer-key',
  2 * STANDING_MS,
);
/** No member can connect to an observer, so an observer asks. */
const FETCH_KEYS = question<object, readonly string[]>('managed-fetch-keys', 2 * STANDING_MS);

export function serveKeys(
  { members, config }: Host,
  home: MemberHome,
  capabilities: readonly Capability[],
): void {
  members.serve(OFFER_KEY, ({ key, hasGrace }) => {
    for (const { name, managed } of capabilities) {
      const objection =
        hasGrace && name in config.capabilities && managed?.objectToGrace?.(config.capabilities[name]);
      if (objection)
        throw new Error(
          `${objection}, so old credentials could read the new secrets. Turn that off, or add --now`,
        );
    }
    home.update({ offeredKeys: [key, ...(home.record.offeredKeys ?? [])].slice(0, OFFERED_KEYS_MAX) });
    return {};
  });
  members.serve(FETCH_KEYS, () => (home.record.setup.rotation?.stage === 'members' ? home.passphrases : []));
}

/** Puts the key of this setup into `cluster.key`. Rejects if it has none: with that setup, the member could not start again. */
export async function takeKey({ health }: Host, home: MemberHome, setup: ClusterSetup): Promise<void> {
  if (canOpen(setup.members, home.passphrases)) return;
  const { observes, offeredKeys = [] } = home.record;
  const offered = observes ? await health.uplink.ask(FETCH_KEYS, {}) : offeredKeys;
  const key = offered.find((one) => canOpen(setup.members, [one]));
  if (key === undefined)
    throw new Error(
      'it lacks the new cluster.key. If this lasts, start it with `synod join` and a new token',
    );
  home.keepPassphrases([key, ...home.passphrases]);
  home.update({ offeredKeys: undefined });
}

/** The last rotation, by default as this member has recorded it. One that was restored without its key does not count. */
export function rotationAt(
  { record, passphrases }: MemberHome,
  { rotation } = record.setup,
): SecretRotation | undefined {
  return passphrases.some((one) => passphraseId(one) === rotation?.keyId) ? rotation : undefined;
}

/** The old CA's key can sign any name. So it counts only for users whose old access keys give the same rights anyway (MC12). */
export async function usersInGrace(
  { service }: Host,
  home: MemberHome,
  setup: ClusterSetup,
): Promise<string[]> {
  const rotation = rotationAt(home, setup);
  if (rotation === undefined || !isInGrace(rotation)) return [];
  const { auth, oldKeys } = await oldAccounts(service, home.passphrases, {
    ...rotation,
    isLinearizable: false,
  });
  return [...new Set(oldKeys.map(({ user }) => user))].filter((user) => !auth.hasRootRole(user));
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
