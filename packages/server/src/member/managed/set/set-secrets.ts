/** What a set does with secrets: it hands the cluster's to the platform, and takes root's password from there. */
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { MEMBER_CALLER } from '@synod/coordination';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { onlyLineOf } from '@synod/network/files/file-text.ts';
import { answered } from '../../../host/own-calls.ts';
import { read, submit } from '../../../host/service-calls.ts';
import type { ClusterParts } from '../cluster-calls.ts';
import { adminKey, adminText, unknownPassword } from '../root-account.ts';
import type { StatefulSet } from './stateful-set.ts';

export const CA_NAME = 'ca.crt';
/** The variables expect the Secret at this place in a client's pod. */
const CA_FILE = `/etc/synod/${CA_NAME}`;

/** Resolves to whether the Secret has changed. */
export async function fillAdminSecret(
  parts: Omit<ClusterParts, 'ports'>,
  statefulSet: StatefulSet,
): Promise<boolean> {
  const { setup } = parts.home.record;
  const key = (await adminKey(parts.host))!;
  const via = `${statefulSet.name}.${statefulSet.namespace}.svc`;
  const textAs = (format: 'plain' | 'shell') => adminText(parts, setup, key, CA_FILE, { format, via });
  return await statefulSet.fillSecret('admin', {
    ...(parseEnv(await textAs('plain')) as Record<string, string>),
    [CA_NAME]: setup.clients.trusted.join(''),
    // The chart compares its value with this.
    protocol: parts.home.record.consensus,
    'admin.env': await textAs('shell'),
  });
}

/**
 * Root has the password of the file, and loses it with the file (MS7). Only a member that has found this very password in its own
 * file revokes it. So a password that an operator has set stays, and so does one whose file has not reached this member yet.
 * @param mayGive whether this member is the one that sets the password
 */
export async function followRootPassword(
  { host: { service, passwords, log }, home }: Pick<ClusterParts, 'host' | 'home'>,
  file: string | undefined,
  mayGive: boolean,
): Promise<void> {
  const hasFile = file !== undefined && existsSync(file);
  if (!hasFile && home.record.filedRootPassword === undefined) return;
  const stored = answered(await read(service, authModule, true, (auth) => auth.user(ROOT)?.passwordHash));
  const change = async (password: string): Promise<string> => {
    const passwordHash = await new Promise<string | undefined>((done) => passwords.hash(password, done));
    if (passwordHash === undefined) throw new Error('too many passwords wait to be checked');
    const command = { module: 'auth', kind: 'changePassword', user: ROOT, passwordHash } as const;
    answered(await submit(service, authModule, command, MEMBER_CALLER));
    return passwordHash;
  };
  const digestOf = (passwordHash = ''): string => hash('sha256', passwordHash);
  if (!hasFile) {
    if (home.record.filedRootPassword === digestOf(stored)) {
      await change(unknownPassword());
      log.info('revoked root’s password, because --root-password-file is gone');
    }
    return home.update({ filedRootPassword: undefined });
  }
  const password = onlyLineOf(readFileSync(file));
  if (!password) throw new Error(`${file} must have the password as its only line`);
  const matches = await passwords
    .withoutLoginKeys()
    .verify({ user: ROOT, password, address: undefined }, stored);
  if (matches) home.update({ filedRootPassword: digestOf(stored) });
  else if (matches === false && mayGive) {
    home.update({ filedRootPassword: digestOf(await change(password)) });
    log.info('gave root the password of --root-password-file');
  }
}
