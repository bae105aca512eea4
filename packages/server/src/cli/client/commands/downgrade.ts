/** `synod downgrade validate|enable|cancel`. */
import { RPC } from '@synod/client/rpc.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';

export const downgradeValidate = clientCommand({
  usage: '<version>',
  description: 'The version must be one minor version below that of the cluster.',
  flags: {},
  examples: ['synod downgrade validate 3.6'],
  run: (context) => downgrade('validate', targetOf(context.words), context),
});

export const downgradeEnable = clientCommand({
  usage: '<version>',
  description:
    'Works on etcd clusters. A Synod cluster refuses, because an older etcd could not read its data.',
  flags: {},
  examples: ['synod downgrade enable 3.6'],
  run: (context) => downgrade('enable', targetOf(context.words), context),
});

export const downgradeCancel = clientCommand({
  usage: '',
  description: '',
  flags: {},
  examples: ['synod downgrade cancel'],
  run: (context) => downgrade('cancel', '', context),
});

function targetOf(words: readonly string[]): string {
  const [version, ...more] = words;
  if (version === undefined) throw badArguments('TARGET_VERSION not provided');
  if (more.length > 0) throw badArguments('too many arguments');
  if (version === '') throw badArguments('target version not provided');
  return version;
}

/** The position of an action is its number. */
const ACTIONS = ['validate', 'enable', 'cancel'] as const;

async function downgrade(
  action: (typeof ACTIONS)[number],
  version: string,
  { client, print }: CommandContext,
): Promise<number> {
  const request = { action: ACTIONS.indexOf(action), version };
  await print('downgrade', { action, response: await client.call(RPC.downgrade, request) });
  return EXIT_OK;
}
