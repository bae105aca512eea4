/** `synod namespace create|list|set|delete`. */

import { readFileSync } from 'node:fs';
import { type ListedNamespace, NAMESPACE_FIGURES } from '@synod/dashboard/glance/namespace-list.ts';
import { onlyLineOf } from '@synod/network/files/file-text.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { CAPABILITIES } from '../../../capabilities/list.ts';
import { NAMESPACE_CALLS } from '../../../services/namespaces/declared-calls.ts';
import type { NamespaceChanged } from '../../../services/namespaces/namespace-calls.ts';
import { protocolsOf } from '../../../services/namespaces/protocols.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import {
  booleanFlag,
  type FlagValues,
  optionalSizeFlag,
  textFlag,
} from '../../../terminal/commands/flags.ts';
import {
  callService,
  columns,
  firstWord,
  type OwnContext,
  report,
} from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import { printable, shellWord } from '../../../terminal/process/help-layout.ts';
import { confirm } from '../confirm.ts';

const PROTOCOLS = protocolsOf(CAPABILITIES);
const [DEFAULT_PROTOCOL = ''] = PROTOCOLS.keys();
const POLL_MS = 100;
const OPENING_MS = 30_000;
/** Members that do not answer are waited for when a port is tried. */
export const NAMESPACE_GRACE_MS = 5_000;

export const SETTING_FLAGS = {
  port: textFlag('the port on every member, which adds its --namespace-port-offset'),
  copies: textFlag('how many members have a copy', { choices: ['3', '5', 'default'] }),
  quota: optionalSizeFlag('size of its store, such as 512MiB; 0: as --quota-backend-bytes'),
  rate: textFlag('requests a second at each host; 0: no limit'),
  'root-password-file': textFlag('file with the password of its user root; turns authentication on'),
};

export const NO_AUTH_FLAG = {
  'no-auth': booleanFlag('leave it open to everybody, although the cluster has authentication'),
};

type Context = OwnContext & Pick<CommandContext, 'terminal'>;

export const namespaceCreate = clientCommand({
  usage: '<name> --port PORT [options]',
  description:
    'A namespace has its own log, revision, users, quota and rate. If the cluster has authentication, the namespace begins with a user root, whose password is shown once.',
  flags: {
    protocol: textFlag('what its clients speak', {
      default: DEFAULT_PROTOCOL,
      choices: [...PROTOCOLS.keys()],
    }),
    ...SETTING_FLAGS,
    ...NO_AUTH_FLAG,
  },
  examples: [
    'synod namespace create events --port 3379',
    'synod namespace create billing --port 4379 --quota 512MiB --rate 2000',
  ],
  graceMs: NAMESPACE_GRACE_MS,
  async run(context) {
    const { flags } = context;
    const name = firstWord(context, 'the name of a namespace');
    const input = { name, protocol: flags.protocol, ...settingsOf(flags), isOpen: flags['no-auth'] };
    return await reportServing(
      context,
      await callService(context, NAMESPACE_CALLS, 'create', input),
      'created',
    );
  },
});

export const namespaceList = clientCommand({
  usage: '',
  description: 'With -w json it also shows their addresses and groups.',
  flags: {},
  examples: ['synod namespace list', 'synod namespace list -w json'],
  graceMs: NAMESPACE_GRACE_MS,
  async run(context) {
    firstWord(context, 'no argument', { min: 0, max: 0 });
    const namespaces = await listed(context);
    const rows = namespaces.map((one) =>
      Object.values(NAMESPACE_FIGURES).map((text) => printable(text(one))),
    );
    return report(context, { namespaces }, columns(context, Object.keys(NAMESPACE_FIGURES), rows));
  },
});

export const namespaceSet = clientCommand({
  usage: '<name> [options]',
  description: 'Changes only what is given. Open connections stay, also at a new port.',
  flags: {
    ...SETTING_FLAGS,
    'new-root-password': booleanFlag('draw a password for its user root; turns authentication on'),
  },
  examples: [
    'synod namespace set events --quota 4GiB --rate 0',
    'synod namespace set events --new-root-password',
  ],
  graceMs: NAMESPACE_GRACE_MS,
  async run(context) {
    const name = firstWord(context, 'the name of a namespace');
    const changes = { ...settingsOf(context.flags), root: context.flags['new-root-password'] || undefined };
    if (Object.values(changes).every((value) => value === undefined))
      throw badArguments('give what to change: see `synod namespace set --help`');
    return await reportServing(
      context,
      await callService(context, NAMESPACE_CALLS, 'set', { name, ...changes }),
      'changed',
    );
  },
});

export const namespaceCompact = clientCommand({
  usage: '<name>',
  description:
    'Deletes all history of its keys, which can then no longer be read or watched. The current keys stay.',
  flags: {},
  examples: ['synod namespace compact events'],
  graceMs: NAMESPACE_GRACE_MS,
  async run(context) {
    const name = firstWord(context, 'the name of a namespace');
    return report(context, await callService(context, NAMESPACE_CALLS, 'compact', { name }), [
      `Namespace ${name} compacted`,
    ]);
  },
});

export const namespaceDelete = clientCommand({
  usage: '<name> [options]',
  description: 'Closes its port and deletes all its data. Backups keep it.',
  flags: { yes: booleanFlag('do not ask') },
  examples: ['synod namespace delete events'],
  graceMs: NAMESPACE_GRACE_MS,
  async run(context) {
    const name = firstWord(context, 'the name of a namespace');
    // The member refuses a name that it does not know.
    if (!context.flags.yes && (await listed(context)).some((one) => one.name === name))
      await confirm(context.terminal, `Delete the namespace ${name} with all its data?`);
    return report(context, await callService(context, NAMESPACE_CALLS, 'delete', { name }), [
      `Namespace ${name} deleted`,
    ]);
  },
});

/** Each is undefined if its flag is not given. The member checks their ranges. @throws CommandFailure */
export function settingsOf(flags: FlagValues<typeof SETTING_FLAGS>) {
  const numberOf = (
    flag: 'port' | 'copies' | 'rate',
    read: (text: string) => number | undefined = () => undefined,
  ) => {
    const text = flags[flag];
    if (text === '') return undefined;
    const value = /^\d+$/.test(text) ? Number(text) : read(text);
    if (value === undefined)
      throw badArguments(`--${flag} takes a whole number, not ${JSON.stringify(text)}`);
    return value;
  };
  return {
    port: numberOf('port'),
    copies: numberOf('copies', (text) => (text === 'default' ? 0 : undefined)),
    quotaBytes: flags.quota,
    requestsPerSecondMax: numberOf('rate'),
    password: flags['root-password-file'] === '' ? undefined : passwordIn(flags['root-password-file']),
  };
}

/** Waits until every member that runs serves the namespace as it is now, and says how to connect. */
export async function reportServing(
  context: Context,
  { group, password }: NamespaceChanged,
  deed: string,
): Promise<number> {
  const passwordLines =
    password === undefined ? [] : [`Password of its user root, shown only once: ${password}`];
  const namespace = await untilServing(context, group)
    .finally(() => context.terminal.progress(''))
    .catch(({ message }: Error) => {
      report(context, { group, password }, passwordLines);
      throw new CommandFailure(
        EXIT_FAILED,
        `the namespace was ${deed}, but is not served everywhere: ${message}`,
      );
    });
  const { name, protocol, urls, isAuthEnabled = false } = namespace;
  const support = PROTOCOLS.get(protocol);
  const authorityFile = urls[0]?.startsWith('https:')
    ? shellWord(context.globals.cacert || 'CA_FILE')
    : undefined;
  const tryIt =
    urls.length === 0 ? undefined : support?.tryIt({ urls, hasRoot: isAuthEnabled, authorityFile });
  const addresses = urls.map((url) => support?.addressOf?.(url) ?? url);
  return report(context, { ...namespace, password }, [
    printable(`Namespace ${name} ${deed}. It serves ${protocol} at ${addresses.join() || 'no address'}`),
    ...passwordLines,
    ...(isAuthEnabled
      ? []
      : ['It has no authentication: everybody who reaches its port may read and write.']),
    ...(tryIt === undefined || deed === 'changed' ? [] : [printable(`Try it: ${tryIt}`)]),
  ]);
}

async function untilServing(context: Context, group: string): Promise<ListedNamespace> {
  for (let endMs = performance.now() + OPENING_MS; ; await sleep(POLL_MS)) {
    const namespace = (await listed(context)).find((one) => one.group === group);
    if (namespace === undefined) throw new Error('it was deleted meanwhile');
    if (namespace.state === 'serving') return namespace;
    // Copying takes as long as the data needs.
    if (namespace.state === 'restoring') {
      endMs = performance.now() + OPENING_MS;
      context.terminal.progress('Waiting for its copies: see `synod group list`');
    }
    if (namespace.problems.length > 0 || performance.now() > endMs || context.terminal.interrupted.aborted)
      throw new Error(
        `${namespace.problems.join('; ') || `it is ${NAMESPACE_FIGURES.State(namespace)}`}. See \`synod health\``,
      );
  }
}

async function listed(context: OwnContext): Promise<ListedNamespace[]> {
  return (await callService(context, NAMESPACE_CALLS, 'list', {})).namespaces;
}

function passwordIn(file: string): string {
  let password: string | undefined;
  try {
    password = onlyLineOf(readFileSync(file));
  } catch (error) {
    throw badArguments(`cannot read --root-password-file: ${(error as Error).message}`);
  }
  if (password !== undefined) return password;
  throw badArguments('--root-password-file must have one line of UTF-8 or UTF-16: the password');
}
