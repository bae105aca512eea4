/** `synod --help`, which names every command on one screen, and `synod help --all`, which describes each. */
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { CAPABILITIES } from '../capabilities/list.ts';
import { definitions } from '../terminal/process/help-layout.ts';
import { allCommands } from './command-list.ts';
import { CommandTable } from './command-table.ts';

type Rows = readonly (readonly [commands: string, purpose: string])[];

const NAME_COLUMNS = 34;

const OF_CAPABILITIES: Rows = CAPABILITIES.flatMap(({ name, commands = {}, tools, helpLines }) => {
  const words = [...new CommandTable(commands, tools?.names ?? []).firstWords];
  return helpLines ?? (words.length === 0 ? [] : [[words.join(', '), `use ${name}`] as const]);
});

const TASKS: Readonly<Record<string, Rows>> = {
  'Run a cluster': [
    ['dev', 'try Synod, with three members on this machine'],
    ['init, join, token', 'create a secure cluster, and add machines to it'],
    ['assemble', 'run one of several containers that keep a secure cluster'],
    ['start', 'run a member with etcd’s flags and your own certificates'],
    ['service', 'let systemd run this machine’s member or agent'],
  ],
  'Work with data': [
    ['get, put, del, txn, watch', 'read, write and watch keys, as etcdctl does'],
    ['lease, lock, elect', 'expire keys, hold locks, elect a leader'],
    ['import-etcd, make-mirror', 'copy keys from one cluster to another'],
    ...OF_CAPABILITIES,
  ],
  'Control access': [
    ['user, role, access-key', 'manage users, their permissions and credentials files'],
    ['auth, authority', 'turn authentication on, rotate the CA'],
    ['secrets', 'replace all secrets after a leak'],
    ['namespace', 'give a team its own server and users'],
  ],
  Operate: [
    ['health, top, endpoint, alarm', 'see whether the cluster works, and what loads it'],
    ['member, observer, group', 'change the members, and see where the data is'],
    ['config, enable, disable', 'change settings and capabilities'],
    ['upgrade', 'go to a new release, or back'],
    ['compaction, defrag', 'free disk space'],
    ['move-leader, downgrade', 'choose the leader; downgrade an etcd cluster'],
  ],
  'Back up and repair': [
    ['backup, snapshot', 'save and restore all data, or only keys; see also init --restore'],
    ['undo', 'take a prefix, subtree or folder back to the time before a mistake'],
    ['recover, rebuild', 'continue after losing a majority; repair one member'],
    ['debug', 'write an archive for a bug report'],
  ],
  Other: [
    ['sim, check', 'simulate faults; check a history for linearizability'],
    ['version, options, completion', 'show the release, the shared options, a completion script'],
  ],
};

const indented = (rows: Rows): string =>
  definitions(
    rows.map(([name, text]) => [`  ${name}`, text]),
    NAME_COLUMNS,
  );

export function mainHelp(): string {
  return `Usage: synod COMMAND [options]

${Object.entries(TASKS)
  .map(([task, rows]) => `${task}:\n${indented(rows)}\n`)
  .join('\n')}
Examples:
${indented([
  ['synod dev', 'then, in another terminal: synod put greeting hello'],
  ['synod help backup create', 'a command’s options and examples; --help works too'],
  ['synod help --all', 'every command and subcommand, one a line'],
])}

The manual: ${fileURLToPath(new URL('../../../../docs', import.meta.url))}
`;
}

export async function fullHelp(program: Command): Promise<string> {
  const { clientCommands } = await allCommands();
  const rows = [
    ...program.commands.flatMap((command) => rowsOf(command)),
    ...Object.entries(clientCommands).map(([name, { summary }]) => [name, summary] as const),
  ];
  return `${indented(rows)}

Exit codes: 0 success, 1 failure (the last line says why), 2 invalid command line.
The commands that etcdctl also has use etcdctl's exit codes.
`;
}

function rowsOf(command: Command, prefix = ''): Rows {
  const name = prefix + command.name();
  return command.commands.length === 0
    ? [[name, command.description()]]
    : command.commands.flatMap((below) => rowsOf(below, `${name} `));
}
