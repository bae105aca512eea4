/** What the leader of a set does with secrets: it hands the cluster's to the platform, and takes root's password from there. */
import { existsSync, readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { MEMBER_CALLER } from '@synod/coordination';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { onlyLineOf } from '@synod/network/files/file-text.ts';
import type { Host } from '../../../host/host.ts';
import { answered } from '../../../host/own-calls.ts';
import { read, submit } from '../../../host/service-calls.ts';
import type { ClusterParts } from '../cluster-calls.ts';
import { adminKey, adminText } from '../root-account.ts';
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

/** Resolves to whether root's password has changed. A missing file changes nothing. */
export async function followRootPassword({ service, passwords }: Host, file: string): Promise<boolean> {
  if (!existsSync(file)) return false;
  const password = onlyLineOf(readFileSync(file));
  if (!password) throw new Error(`${file} must have the password as its only line`);
  const hash = answered(await read(service, authModule, true, (auth) => auth.user(ROOT)?.passwordHash));
  const attempt = { user: ROOT, password, address: undefined };
  if ((await passwords.verify(attempt, hash)) !== false) return false;
  const passwordHash = await new Promise<string | undefined>((done) => passwords.hash(password, done));
  if (passwordHash === undefined) return false;
  const command = { module: 'auth', kind: 'changePassword', user: ROOT, passwordHash } as const;
  answered(await submit(service, authModule, command, MEMBER_CALLER));
  return true;
}
