/** Completion script for fish: one `complete` line per completion, with the condition when it applies. */
import {
  type CommandLineDescription,
  type Completions,
  type DescribedCommand,
  type DescribedFlag,
  groupsOf,
} from '../../terminal/commands/command-line-description.ts';

export function fishScript(line: CommandLineDescription): string {
  const { commands, globalFlags, others } = line;
  const groups = groupsOf(line);
  const lines = [HEAD, tokens(line), 'complete -c synod -f', `complete -c synod -s h -l help -d 'show help'`];
  for (const [group, names] of groups)
    lines.push(offer(`__synod_at ''`, `-a ${group} -d '${quoted(names.join(', '))}'`));
  for (const command of commands) {
    const [first, second] = command.name.split(' ');
    const at = second === undefined ? `__synod_at ''` : `__synod_at ${first}`;
    lines.push(offer(at, `-a ${second ?? first} -d '${quoted(command.summary)}'`));
    lines.push(...command.flags.map((flag) => offer(`__synod_at '${command.name}'`, flagOf(flag))));
    lines.push(...placesOf(command));
  }
  const notClient = `not contains -- (__synod_place)[1] ${others.join(' ')}`;
  lines.push(...globalFlags.map((flag) => offer(notClient, flagOf(flag))));
  return `${lines.join('\n')}\n`;
}

const HEAD = `# Completion of synod for fish: synod completion fish | source
function __synod_at -d 'COMMAND [FROM TO]: true if the line has this command, with FROM to TO arguments before the cursor'
  set -l place (__synod_place)
  test "$place[1]" = "$argv[1]"; or return 1
  test (count $argv) -lt 3; and return 0
  test $place[2] -ge $argv[2]; and test $place[2] -le $argv[3]
end`;

/** A function that prints the command before the cursor and the number of its arguments, ignoring flags and their values. */
function tokens(line: CommandLineDescription): string {
  const withValue = new Set(
    [...line.globalFlags, ...line.commands.flatMap(({ flags }) => flags)]
      .filter(({ value }) => value !== undefined)
      .flatMap(({ name, short }) => [`--${name}`, ...(short === undefined ? [] : [`-${short}`])]),
  );
  return `function __synod_place
  set -l name
  set -l places 0
  set -l isValue
  for word in (commandline -opc)[2..-1]
    if test -n "$isValue"
      set isValue
    else if test $word = --
      switch "$name"
${line.commands.flatMap(dashesCase).join('')}      end
    else if string match -q -- '-?*' $word
      contains -- $word ${[...withValue].join(' ')}; and set isValue 1
    else if test -z "$name"
      set name $word
    else if contains -- "$name" ${[...groupsOf(line).keys()].join(' ')}
      set name "$name $word"
    else
      set places (math $places + 1)
    end
  end
  echo "$name"
  echo $places
end`;
}

/** After `--` follows the program that the command runs. */
function dashesCase({ name, places }: DescribedCommand): string[] {
  const at = places.indexOf('command');
  return at < 0 ? [] : [`        case ${name}\n          set places ${at}\n`];
}

function placesOf({ name, places }: DescribedCommand): string[] {
  return places.flatMap((what, at) => {
    if (what === 'text') return [];
    const last = at === places.length - 1 ? 99 : at;
    return [offer(`__synod_at '${name}' ${at} ${last}`, argumentsOf(what))];
  });
}

function flagOf({ name, short, help, value }: DescribedFlag): string {
  const letter = short === undefined ? '' : ` -s ${short}`;
  const more = value === undefined ? '' : value === 'text' ? ' -x' : ` -r ${argumentsOf(value)}`;
  return `-l ${name}${letter}${more} -d '${quoted(help)}'`;
}

function argumentsOf(what: Exclude<Completions, 'text'>): string {
  switch (what) {
    case 'file':
      return '-F';
    case 'directory':
      return `-f -a '(__fish_complete_directories)'`;
    case 'command':
      return `-a '(__fish_complete_command)'`;
    default:
      return `-f -a '${what.join(' ')}'`;
  }
}

function offer(condition: string, what: string): string {
  return `complete -c synod -n "${condition}" ${what}`;
}

function quoted(text: string): string {
  return text.replace(/[\\']/g, '\\$&');
}
