/** `synod secrets`: begins and ends a rotation of secrets, and waits for the members, which do the work. */
import { resolve } from 'node:path';
import { CallFailure } from '@synod/client/call-failure.ts';
import { ControlRefusal } from '@synod/coordination/control/ports.ts';
import {
  FinishCommand,
  type RootCalls,
  RotateCommand,
} from '@synod/coordination/control/rotation/rotation-command.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { pathWithHome } from '../../base/flags/home-path.ts';
import type { OldSecret } from '../../host/old-secrets.ts';
import { SECRET_CALLS } from '../../member/managed/declared-calls.ts';
import { type CommandContext, clientCommand } from '../../terminal/commands/client-command.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { booleanFlag, textFlag } from '../../terminal/commands/flags.ts';
import { callService, firstWord, type OwnContext, report } from '../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import { alignedRows, shellWord } from '../../terminal/process/help-layout.ts';
import { RootLogin, troubleOf } from './root-login.ts';

const NO_WORDS = { min: 0, max: 0 };

const HEADINGS: Readonly<Record<OldSecret['state'], string>> = {
  revoked: 'These have lost their access:',
  inGrace: 'These old credentials still work, also for whoever has the old disk:',
  chosen: 'The old disk has hashes of these passwords. Change those that you have not changed since:',
};

const NOT_MANAGED = `this command needs a cluster of \`synod init\`, with this release at every member. In a cluster of \`synod start\`:
  1. Remove the member whose disk was lost, and revoke its certificates with --peer-crl-file and --client-crl-file.
  2. Put a new first line into --access-key-file and --backup-key-file, and restart the members.
  3. Replace every access key, and change every password, in the database and the namespaces too.
See docs/operate/secrets.md`;

export const secretsRotate = clientCommand({
  usage: '[options]',
  description:
    'Replaces cluster.key, both CAs and root’s credentials at once. Applications keep working until `synod secrets finish`. It ends by trying the old credentials. A member that is down needs a copy of the new cluster.key afterwards. If the command is interrupted, run it again. See docs/operate/secrets.md.',
  flags: {
    now: booleanFlag('also revoke the credentials of applications at once'),
    file: textFlag(
      'where to write root’s new credentials (default root.env; a member has them in admin.env)',
    ),
  },
  examples: ['synod secrets rotate', 'synod secrets rotate --now'],
  async run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    const { flags, terminal } = context;
    const login = new RootLogin(context, resolve(pathWithHome(flags.file || 'root.env')));
    const tell = (text: string): void => terminal.error(`${text}\n`);
    let file: string | undefined;
    const command = new RotateCommand({
      pollUntil,
      troubleOf,
      tell,
      as: (secret) => callsOf(login.contextOf(secret)),
      pending: login.pending,
      drawSecret: () => login.drawSecret(),
      oldLoginWorks: (secret) => login.oldLoginWorks(secret),
      async save(secret) {
        file = await login.save(secret, flags.file !== '');
        tell(`Root has new credentials. Load them with: . ${shellWord(file)}`);
      },
    });
    try {
      await command.rotate(!flags.now);
      const code = await command.patiently(() => showStatus(login.contextOf(command.secret), file));
      command.forgetPending();
      return code;
    } catch (error) {
      return failWith(error, context);
    } finally {
      login.close();
    }
  },
});

export const secretsStatus = clientCommand({
  usage: '',
  description: '',
  flags: {},
  examples: ['synod secrets status'],
  run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    return showStatus(context).catch((error) => failWith(error, context));
  },
});

export const secretsFinish = clientCommand({
  usage: '',
  description:
    'Ends the grace period of `synod secrets rotate`. Applications with new credentials keep working.',
  flags: {},
  examples: ['synod secrets finish'],
  async run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    await new FinishCommand({ pollUntil, troubleOf, as: () => callsOf(context) })
      .finish()
      .catch((error) => failWith(error, context));
    return showStatus(context);
  },
});

function callsOf(context: OwnContext): RootCalls {
  return {
    stage: () => stageOf(context),
    rotate: (wanted) => callService(context, SECRET_CALLS, 'rotate', wanted),
    finish: () => callService(context, SECRET_CALLS, 'finish', {}),
    async leftInGrace() {
      const { secrets } = await callService(context, SECRET_CALLS, 'list', {});
      return secrets.flatMap(({ state, owner }) => (state === 'inGrace' ? owner : []));
    },
  };
}

function failWith(error: unknown, { terminal }: Pick<CommandContext, 'terminal'>): never {
  if (error instanceof CallFailure && error.kind === 'unauthenticated')
    terminal.error('If a rotation has replaced these credentials, load the admin.env of a member.\n');
  throw error instanceof ControlRefusal ? new CommandFailure(EXIT_FAILED, error.message) : error;
}

async function stageOf(context: OwnContext) {
  try {
    return await callService(context, SECRET_CALLS, 'stage', {});
  } catch (error) {
    const isUnknown = error instanceof CallFailure && error.status.code === STATUS.unimplemented;
    throw isUnknown ? new CommandFailure(EXIT_FAILED, NOT_MANAGED) : error;
  }
}

async function showStatus(context: OwnContext, file?: string): Promise<number> {
  const { stage } = await stageOf(context);
  const output = { stage, file, ...(await callService(context, SECRET_CALLS, 'list', {})) };
  if (stage === undefined) return report(context, output, ['The secrets were never rotated.']);
  const lists = Object.entries(HEADINGS).flatMap(([state, heading]) => {
    const rows = output.secrets
      .filter((one) => one.state === state)
      .map(({ owner, remedy }) => [`  ${owner}`, remedy]);
    return rows.length === 0 ? [] : ['', heading, ...alignedRows(rows)];
  });
  const next: Partial<Record<typeof stage, string>> = {
    grace: 'Give the applications new credentials, and then run `synod secrets finish`.',
    done: 'The rotation is finished. Take a backup: an older one would bring the old secrets back.',
  };
  return report(context, output, [
    `The new cluster.key is at ${output.keyHolders.join(', ')}. Keep a copy elsewhere: new backups need it.`,
    ...lists,
    '',
    ...output.troubles.map((trouble) => `The list may be incomplete: ${trouble}.`),
    next[stage] ??
      `The members are revoking the old credentials of ${stage}. If it lasts, see \`synod health\`.`,
  ]);
}
