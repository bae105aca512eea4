/** `synod config`, `enable`, `disable` and `authority`: what all members of a managed cluster share. */
import { GROUP_CALLS } from '../../services/control/declared-calls.ts';
import { clientCommand } from '../../terminal/commands/client-command.ts';
import { badArguments } from '../../terminal/commands/command-failure.ts';
import { booleanFlag } from '../../terminal/commands/flags.ts';
import {
  callService,
  columns,
  firstWord,
  type OwnContext,
  report,
} from '../../terminal/commands/own-commands.ts';
import { callCluster, NotManaged } from './cluster-call.ts';
import { changeCluster } from './cluster-change.ts';

const NO_WORDS = { min: 0, max: 0 };
const SOURCE_AGAIN = 'Source admin.env again for its variables';
const RESTARTS = 'The members restart within their processes, one at a time. The command waits for them.';

export const configList = clientCommand({
  usage: '',
  description: 'A setting that is not listed has the default of `synod start --help`.',
  flags: {},
  examples: ['synod config list'],
  async run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    const { settings, members } = await callCluster(context, 'show');
    for (const { name, standing } of members)
      for (const conflict of standing?.conflicts ?? [])
        context.terminal.error(`Warning: ${name}: ${conflict}\n`);
    return report(context, settings, columns(context, ['Setting', 'Value'], Object.entries(settings).sort()));
  },
});

export const configSet = clientCommand({
  usage: '<name> <value> | <name>=<value>...',
  description: `A setting has the name of a flag of \`synod start\`. ${RESTARTS}`,
  flags: {},
  examples: [
    'synod config set quota-backend-bytes 8GiB',
    'synod config set backup-target=/mnt/backups backup-interval=6h',
  ],
  async run(context) {
    const { words, terminal } = context;
    const settings = words.length === 2 && !words[0]!.includes('=') ? [words.join('=')] : words;
    if (settings.length === 0 || !settings.every((pair) => pair.includes('=')))
      throw badArguments('this command needs a name and a value, or several NAME=VALUE');
    const pairs = settings.map((pair) => pair.split(/=(.*)/s));
    const { CAPABILITIES } = await import('../../capabilities/list.ts');
    const { storedSpelling } = await import('../../member/managed/cluster-settings.ts');
    // The member that answers may be of an earlier release.
    const values = pairs.map(([name = '', text = '']) =>
      storedSpelling(CAPABILITIES, name, text, (message) =>
        terminal.error(`Warning: ${name}: ${message}.\n`),
      ),
    );
    const input = { names: pairs.map(([name = '']) => name), values };
    return await changeCluster(context, 'set', input, 'The setting is changed');
  },
});

export const configUnset = clientCommand({
  usage: '<name>...',
  description: RESTARTS,
  flags: {},
  examples: ['synod config unset backup-interval'],
  run: (context) =>
    changeCluster(
      context,
      'set',
      { ...namesIn(context, 'a setting'), values: [] },
      'The setting has its default',
    ),
});

export const enable = clientCommand({
  usage: '<capability>...',
  description: RESTARTS,
  flags: {},
  examples: ['synod enable queues'],
  run: (context) =>
    changeCluster(context, 'enable', namesIn(context, 'a capability'), `It is on. ${SOURCE_AGAIN}`),
});

export const disable = clientCommand({
  usage: '<capability>... [options]',
  description: RESTARTS,
  flags: { 'delete-data': booleanFlag('confirm the loss, for a capability whose data is deleted with it') },
  examples: ['synod disable queues'],
  async run(context) {
    const { names } = namesIn(context, 'a capability');
    const { CAPABILITIES } = await import('../../capabilities/list.ts');
    const losses = CAPABILITIES.flatMap(
      ({ name, lostByRemoval }) => (names.includes(name) && lostByRemoval) || [],
    );
    const deletesData = context.flags['delete-data'];
    if (losses.length > 0 && !deletesData)
      throw badArguments(
        `nothing was changed, because this deletes ${losses.join(' and ')} at every member, for good. Take a backup, and add --delete-data`,
      );
    if (losses.length < names.length && deletesData)
      throw badArguments(
        '--delete-data is only for a capability that asks for it. Disable the others without it',
      );
    try {
      return await changeCluster(context, 'disable', { names, deletesData }, `It is off. ${SOURCE_AGAIN}`);
    } catch (error) {
      if (!(error instanceof NotManaged && deletesData)) throw error;
      for (const name of names) await callService(context, GROUP_CALLS, 'remove', { name });
      return report(context, { removed: names }, [
        'The members delete its data. Take its flags from every member: if most members start with them again, it begins empty',
      ]);
    }
  },
});

export const authorityList = clientCommand({
  usage: '',
  description: '',
  flags: {},
  examples: ['synod authority list'],
  async run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    const { authorities } = await callCluster(context, 'show');
    const rows = authorities.map(({ pin, expires }, at) => [
      pin,
      expires,
      at === 0 ? 'signs' : 'still trusted',
    ]);
    return report(context, { authorities }, columns(context, ['SHA-256', 'Expires', 'State'], rows));
  },
});

export const authorityRotate = clientCommand({
  usage: '',
  description:
    'Makes new authorities for clients and for members. No member restarts, and all clients keep working.',
  flags: {},
  examples: ['synod authority rotate'],
  run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    return changeCluster(
      context,
      'rotateAuthority',
      {},
      'The new authority signs. Give the applications new credentials, and then run `synod authority retire`',
    );
  },
});

export const authorityRetire = clientCommand({
  usage: '',
  description:
    'Client certificates and tokens from before the last rotation stop working. All members and observers must run.',
  flags: {},
  examples: ['synod authority retire'],
  run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    return changeCluster(
      context,
      'retireAuthority',
      {},
      'The members trust only the newest authority. Take a backup: an older one would bring the old authority back.\nThis has not changed cluster.key, admin.env or any access key. If a disk was in other hands, run `synod secrets rotate`',
    );
  },
});

function namesIn(context: OwnContext, what: string): { names: string[] } {
  firstWord(context, `the name of ${what}`, { max: Number.POSITIVE_INFINITY });
  return { names: context.words.join().match(/[^,]+/g) ?? [''] };
}
