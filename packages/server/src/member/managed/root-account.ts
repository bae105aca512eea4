/** Root in a managed cluster: the first entries of the log, and the login key of `admin.env`. All reject with OwnCallError. */
import { randomBytes } from 'node:crypto';
import { MEMBER_CALLER } from '@synod/coordination';
import { accessKeysModule, LOGIN_KEY_PREFIX } from '@synod/coordination/access-keys/access-keys-module.ts';
import { type AuthCommand, ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { type ClusterSetup, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { answered } from '../../host/own-calls.ts';
import { read, submit } from '../../host/service-calls.ts';
import { addAccessKey } from '../../services/access-keys/access-key-calls.ts';
import { openSecret } from '../../services/access-keys/secret-seal.ts';
import type { ClusterParts } from './cluster-calls.ts';
import { type CredentialsOrder, clientUrlsOf, credentialsText } from './credentials.ts';

/** Enables authentication, and then enters the setup, which marks the work as done. A founder that was killed repeats it. */
export async function secureCluster({ service, passwords }: Host, setup: ClusterSetup): Promise<void> {
  const stored = answered(await read(service, setupModule, false, (state) => state.setup));
  if ((stored?.version ?? 0) >= setup.version) return;
  const auth = answered(await read(service, authModule, false, (state) => state));
  const change = async (command: AuthCommand) =>
    answered(await submit(service, authModule, command, MEMBER_CALLER));
  if (auth.user(ROOT) === undefined) {
    const passwordHash = await new Promise<string | undefined>((done) =>
      passwords.hash(unknownPassword(), done),
    );
    await change({ module: 'auth', kind: 'addUser', user: ROOT, passwordHash });
  }
  if (auth.role(ROOT) === undefined) await change({ module: 'auth', kind: 'addRole', role: ROOT });
  await change({ module: 'auth', kind: 'grantRole', user: ROOT, role: ROOT });
  await change({ module: 'auth', kind: 'enable' });
  answered(
    await submit(service, setupModule, { module: 'setup', kind: 'replaceSetup', setup }, MEMBER_CALLER),
  );
}

/** Nobody learns this password. A user without any could never get one. */
export function unknownPassword(): string {
  return randomBytes(24).toString('hex');
}

/** The leader makes one if there is none, so to delete the key replaces it. Undefined: there is none yet. */
export async function adminKey({
  service,
  config,
}: Host): Promise<{ id: string; secret: string } | undefined> {
  const passphrases = config.accessKeyPassphrases;
  const keys = answered(await read(service, accessKeysModule, false, ({ byId }) => [...byId.values()]));
  const ofRoot = keys.filter(({ id, user }) => user === ROOT && id.startsWith(LOGIN_KEY_PREFIX));
  for (const key of ofRoot.sort((one, other) => one.createdMs - other.createdMs)) {
    const secret = openSecret(passphrases, key);
    if (secret !== undefined) return { id: key.id, secret };
  }
  if (service.status().leader !== service.memberId) return undefined;
  return await addAccessKey(service, passphrases, { user: ROOT, isLogin: true }, MEMBER_CALLER);
}

export async function adminText(
  { host: { service }, home, capabilities }: Omit<ClusterParts, 'ports'>,
  setup: ClusterSetup,
  key: { readonly id: string; readonly secret: string },
  authorityFile: string,
  form: Pick<CredentialsOrder, 'format' | 'via'> = { format: 'shell' },
): Promise<string> {
  return credentialsText({
    ...form,
    capabilities,
    user: ROOT,
    keyId: key.id,
    secret: key.secret,
    generation: answered(await read(service, setupModule, false, (state) => state.passwordGeneration(ROOT))),
    authorityFile,
    setup,
    clientUrls: clientUrlsOf(await membersOf(service), service.memberId),
    passphrases: home.passphrases,
  });
}
