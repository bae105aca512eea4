/** Describes all commands of `synod` for shell completion, from the same tables that parse their command lines. */

import type { Option } from 'commander';
import { CAPABILITIES } from '../capabilities/list.ts';
import { flagsWith, type StartFlag } from '../member/config/flags.ts';
import {
  type CommandLineDescription,
  completionsOfFlag,
  type DescribedCommand,
  type DescribedFlag,
} from '../terminal/commands/command-line-description.ts';
import type { Flags } from '../terminal/commands/flags.ts';
import { GLOBAL_FLAGS } from '../terminal/commands/global-flags.ts';
import { commandLineProgram } from './command-line.ts';
import { allCommands } from './command-list.ts';
import { simOptionValues } from './sim/options.ts';

export async function describeCommandLine(): Promise<CommandLineDescription> {
  const clients = await Promise.all(
    Object.entries((await allCommands()).clientCommands).map(async ([name, { summary, load }]) => {
      const { flags, places = ['text'] } = await load();
      return { name, summary, flags: clientFlags(flags), places };
    }),
  );
  const others = await otherCommands();
  const help = {
    name: 'help',
    summary: 'show the help of a command',
    flags: [],
    places: [[...(await allCommands()).firstWords]],
  };
  return {
    commands: [...clients, ...others, help],
    globalFlags: clientFlags(GLOBAL_FLAGS),
    others: [...others, help].map(({ name }) => name),
  };
}

function clientFlags(flags: Flags): readonly DescribedFlag[] {
  return Object.entries(flags).map(([name, { short, help, kind, choices }]) => ({
    name,
    short,
    help,
    value: kind === 'boolean' ? undefined : completionsOfFlag(name, choices),
  }));
}

async function otherCommands(): Promise<DescribedCommand[]> {
  return (await commandLineProgram()).commands.map((command) => {
    const name = command.name();
    return {
      name,
      summary: command.description(),
      flags: name === 'start' ? startFlags() : command.options.map((option) => programFlag(name, option)),
      places:
        command.commands.length > 0
          ? [command.commands.map((below) => below.name()), 'file' as const]
          : command.registeredArguments.map(() => 'file' as const),
    };
  });
}

function programFlag(command: string, option: Option): DescribedFlag {
  const name = option.long!.replace(/^--/, '');
  const choices = option.argChoices ?? (command === 'sim' ? simOptionValues(name) : undefined);
  return {
    name,
    short: option.short?.slice(1),
    help: option.description,
    value: option.required || option.optional ? completionsOfFlag(name, choices) : undefined,
  };
}

/** Leaves out flags without effect. */
function startFlags(): readonly DescribedFlag[] {
  return Object.entries<StartFlag>(flagsWith(CAPABILITIES)).flatMap(([name, flag]) => {
    if (flag.status !== 'works') return [];
    const value = flag.kind === 'boolean' ? undefined : completionsOfFlag(name, flag.choices);
    return [{ name, help: flag.help, value }];
  });
}
