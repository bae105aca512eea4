/** Writes the help of client commands from their tables of flags. */

import type { ClientCommand, ListedCommands } from '../../terminal/commands/client-command.ts';
import type { Flag, Flags } from '../../terminal/commands/flags.ts';
import { GLOBAL_FLAGS } from '../../terminal/commands/global-flags.ts';
import { definitions, examplesText, paragraph } from '../../terminal/process/help-layout.ts';
import { goDuration } from './writers/go-formats.ts';

const NAME_COLUMNS = 38;
const PLACEHOLDER_LENGTH_MAX = 22;

export function commandHelp(name: string, summary: string, command: ClientCommand): string {
  const own = Object.keys(command.flags).length === 0 ? '' : `Options:\n${flagLines(command.flags)}\n\n`;
  const description = command.description === '' ? '' : `\n${paragraph(command.description)}\n`;
  return `Usage: synod ${name} ${command.usage}

${summary.charAt(0).toUpperCase()}${summary.slice(1)}.
${description}
${own}'synod options' lists the shared options, such as --endpoints, --user, --command-timeout and -w.
${examplesText(...command.examples)}
`;
}

/** The help of `synod lease`, which does nothing without a second word. */
export async function groupHelp(group: string, commands: ListedCommands): Promise<string> {
  const members = Object.entries(commands).filter(([name]) => name.startsWith(`${group} `));
  const lines = definitions(
    members.map(([name, { summary }]) => [`  synod ${name}`, summary]),
    32,
  );
  const [name, first] = members[0]!;
  const examples = examplesText((await first.load()).examples[0]!, `synod ${name} --help`);
  return `Usage: synod ${group} COMMAND\n\n${lines}\n${examples}\n`;
}

export function globalFlagsHelp(): string {
  return `Options of every client command, also as environment variables (ETCDCTL_ENDPOINTS for --endpoints):

${flagLines(GLOBAL_FLAGS)}
`;
}

function flagLines(flags: Flags): string {
  return definitions(
    Object.entries(flags).map(([name, flag]) => {
      const short = flag.short === undefined ? '    ' : `-${flag.short}, `;
      return [`  ${short}--${name}${placeholder(flag)}`, `${flag.help}${note(flag)}`];
    }),
    NAME_COLUMNS,
  );
}

function placeholder({ kind, choices }: Flag): string {
  if (choices !== undefined) {
    const text = ` ${choices.join('|')}`;
    return text.length > PLACEHOLDER_LENGTH_MAX ? ' <word>' : text;
  }
  return kind === 'boolean' ? '' : ` <${kind === 'number' ? 'n' : kind}>`;
}

function note(flag: Flag): string {
  const choices =
    flag.choices === undefined || placeholder(flag) !== ' <word>' ? '' : `: ${flag.choices.join(', ')}`;
  if (!flag.default) return choices;
  const text = flag.kind === 'duration' ? goDuration(flag.default as number) : String(flag.default);
  return `${choices} (default ${text})`;
}
