/** The logins that a user of a managed cluster has beside its password: the secrets of its credentials files, and its database role. */
import { CallFailure } from '@synod/client/call-failure.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { LOGIN_KEY_PREFIX } from '@synod/coordination/access-keys/access-keys-module.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { CLUSTER_CALLS } from '../../member/managed/declared-calls.ts';
import { ACCESS_KEY_CALLS } from '../../services/access-keys/declared-calls.ts';
import type { CommandContext } from '../../terminal/commands/client-command.ts';
import { CommandFailure, callFailureText } from '../../terminal/commands/command-failure.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import { printable } from '../../terminal/process/help-layout.ts';
import { POLL_MS } from './cluster-call.ts';

type Context = Pick<CommandContext, 'client' | 'terminal'>;

/** A takeover of the database ends within this time. */
const TAKEOVER_MS = 30_000;

/** After the deletion of a user. Says on standard error what became of its database role. @throws CommandFailure */
export async function untilLoginsEnd(context: Context, user: string): Promise<void> {
  const { client, terminal } = context;
  const tell = (text: string): void => terminal.error(`${printable(text)}\n`);
  const look = async (waitedMs: () => number) => {
    const { accounts } = await callOwn(client, CLUSTER_CALLS, 'endLogins', { user });
    if (accounts.every(({ outcome }) => outcome !== 'waiting')) return accounts;
    terminal.progress('Waiting for the database to end the login');
    if (waitedMs() < TAKEOVER_MS && !terminal.interrupted.aborted) return undefined;
    throw new CommandFailure(
      EXIT_FAILED,
      'the user is deleted, but its database role may still log in. That ends by itself when the primary serves and runs this release: see `synod health`',
    );
  };
  const accounts = await pollUntil(look, { everyMs: POLL_MS })
    .finally(() => terminal.progress(''))
    .catch(async (error: unknown) => {
      if (!(error instanceof CallFailure)) throw error;
      // A user may have deleted itself.
      if (error.status.code !== STATUS.unimplemented)
        tell(
          `Warning: the end of its database login, if it has one, is not checked: ${callFailureText(error)}`,
        );
      else
        for (const { noun, howToEnd } of await loginsIn(context))
          tell(
            `Warning: this member runs an earlier release, so a ${noun} ${user} may keep its login. ${howToEnd(user)}`,
          );
      return [];
    });
  for (const { capability, outcome, skipped } of accounts)
    for (const { noun, howToEnd } of await loginsOf([capability])) {
      if (outcome === 'chosen')
        tell(
          `Warning: the ${noun} ${user} keeps its login, because its password is from no credentials file. ${howToEnd(user)}`,
        );
      if (outcome !== 'ended') continue;
      tell(`The ${noun} ${user} has lost its password and its sessions. It keeps all that it owns.`);
      if (skipped.length > 0)
        tell(
          `Warning: ${listText(skipped)} did not confirm that. Each does the same when it serves and runs this release.`,
        );
    }
}

/** After the deletion of an access key. */
export async function warnOfDatabasePassword(context: Context, keyId: string): Promise<void> {
  for (const { noun } of keyId.startsWith(LOGIN_KEY_PREFIX) ? await loginsIn(context) : [])
    context.terminal.error(
      `Warning: the password of the user's ${noun} stays valid, because all its credentials files share it. docs/use/connect.md says how to replace it.\n`,
    );
}

/** After the change of a password. */
export async function warnOfCredentialsFiles({ client, terminal }: Context, name: string): Promise<void> {
  // etcd has no access keys, and only root may list them.
  const { keys } = await callOwn(client, ACCESS_KEY_CALLS, 'list', {}).catch(() => ({ keys: [] }));
  const ids = keys.flatMap(({ id, user }) => (user === name && id.startsWith(LOGIN_KEY_PREFIX) ? id : []));
  if (ids.length > 0)
    terminal.error(
      `Warning: the user's credentials files stay valid. \`synod access-key delete\` revokes them: ${listText(ids)}\n`,
    );
}

function loginsIn({ client }: Context) {
  return callOwn(client, CLUSTER_CALLS, 'show', {}).then(
    ({ settings }) => loginsOf(settings['with']?.split(',') ?? []),
    // The cluster is not managed, or the command has revoked its own credentials.
    () => [],
  );
}

async function loginsOf(capabilities: readonly string[]) {
  const { CAPABILITIES } = await import('../../capabilities/list.ts');
  return CAPABILITIES.flatMap(({ name, managed }) => (capabilities.includes(name) && managed?.logins) || []);
}
