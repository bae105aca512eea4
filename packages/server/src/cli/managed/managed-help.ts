/** The options of `synod init`, `synod join` and `synod assemble`, and their place in the help. main.ts runs them itself. */

import type { Command } from 'commander';
import { usualDirectory } from '../../base/flags/home-path.ts';
import { CAPABILITIES } from '../../capabilities/list.ts';
import { LIVE_SETTINGS } from '../../member/managed/cluster-settings.ts';
import { examplesText } from '../../terminal/process/help-layout.ts';

const PLACE_OPTIONS = {
  address: ['host', 'how other machines reach this one (default: its IP address)'],
  'base-port': ['port', 'the first of its ten ports (default: 2379)'],
  'data-dir': ['directory', `(default: ${usualDirectory('data')})`],
  name: ['name', 'of this member (default: from its address)'],
};

/** The only option without a value. */
export const AS_COPY = 'as-copy';

const FOUNDING_OPTIONS = {
  with: [
    'capabilities',
    `also serve these: ${CAPABILITIES.filter(({ managed }) => !managed?.isOnByDefault).map(({ name }) => name)}`,
  ],
  consensus: ['protocol', 'raft or paxos (default: raft)'],
  ...Object.fromEntries(Object.entries(LIVE_SETTINGS).map(([name, { kind, help }]) => [name, [kind, help]])),
  restore: ['target', 'begin with the data of a backup in this directory or s3:// address'],
  backup: ['id', 'the backup to restore (default: the newest)'],
  only: ['list', 'restore only these capabilities; also namespaces, or namespace:NAME'],
  without: ['list', 'restore everything but these'],
  [AS_COPY]: ['', 'restore a copy that may run beside its original: with secrets of its own, and --isolated'],
};

export const MANAGED_OPTIONS = {
  init: {
    ...PLACE_OPTIONS,
    ...FOUNDING_OPTIONS,
    'cluster-key': ['file', 'for --restore: the cluster.key of the original'],
  },
  join: PLACE_OPTIONS,
  assemble: {
    name: ['name', 'of this member; it ends in the member’s number, from 0 (default: the host name)'],
    addresses: ['pattern', 'the host of each member, with {n} for its number'],
    size: ['count', 'how many members there are'],
    statefulset: [
      'name',
      'in a pod: read the size from this StatefulSet, and fill the Secrets NAME-admin and NAME-key',
    ],
    'cluster-key': ['file', 'the same secret for all members (default: the Secret NAME-key)'],
    'restore-key': ['file', 'for --restore: a further key to open the backups with, which is not kept'],
    'root-password-file': ['file', 'keep root’s password as in this file, if it exists'],
    'zone-of-node': ['node', 'in a pod: take the zone from this node’s label'],
    'base-port': ['port', 'the first of its eleven ports (default: 2379)'],
    'data-dir': PLACE_OPTIONS['data-dir'],
    ...FOUNDING_OPTIONS,
  },
};

export type ManagedCommand = keyof typeof MANAGED_OPTIONS;

const EXIT_CODES = 'Exit codes: 0 stopped on request, 1 refused or could not go on, 2 invalid command line.';

const HELP_END = `
The same command starts the member again, and \`synod service install\` lets systemd do that.
Flags of \`synod start\` work too. See docs/operate/cluster.md.

${EXIT_CODES}`;

const ASSEMBLE_HELP_END = `
All members run the same command. They found the cluster, and replace a lost disk by themselves.
Flags of \`synod start\` work too. See docs/operate/member-sets.md.

${EXIT_CODES}`;

const EXAMPLES = {
  init: examplesText(
    'synod init',
    'synod init --name m1 --address 10.0.0.1 --with NAME,NAME',
    'synod init --restore /mnt/backups --cluster-key /mnt/safe/cluster.key',
    'synod init --restore /mnt/backups --as-copy',
  ),
  join: examplesText(
    'synod join TOKEN',
    'synod join TOKEN --name m3     # replaces m3, if that member is dead',
  ),
  assemble: examplesText(
    "synod assemble --addresses 'synod-{n}' --size 3 --cluster-key /run/secrets/cluster-key",
  ),
  service: examplesText('synod service install && systemctl daemon-reload && systemctl enable --now synod'),
};

export function addManagedCommands(program: Command): void {
  const commands = {
    init: program.command('init').description('create a secure cluster, and run its first member'),
    join: program
      .command('join')
      .description('add this machine to a cluster of synod init, and run its member')
      .argument('[token]', 'from `synod token create`, or in SYNOD_TOKEN; only for the first start'),
    assemble: program
      .command('assemble')
      .description('run one of several containers that keep a secure cluster by themselves'),
  };
  for (const name of ['init', 'join', 'assemble'] as const) {
    for (const [option, [value, help]] of Object.entries(MANAGED_OPTIONS[name]))
      commands[name].option(value ? `--${option} <${value}>` : `--${option}`, help);
    commands[name]
      .addHelpText('after', name === 'assemble' ? ASSEMBLE_HELP_END : HELP_END)
      .addHelpText('after', EXAMPLES[name])
      .action(() => program.error(`error: ${name} must be the first word`));
  }
  program
    .command('service')
    .description('let systemd run the member or the agent of this machine')
    .addHelpText('afterAll', EXAMPLES.service)
    .command('install')
    .description('write a unit that repeats the last synod init, join or agent')
    .option('--data-dir <directory>', 'default: the usual one of a member, or else of an agent')
    .option('--unit-dir <directory>', 'where to write the unit', '/etc/systemd/system')
    .option('--print', 'print the unit instead')
    .action(async (options) => {
      process.exitCode = (await import('./service-unit.ts')).installService(options);
    });
}
