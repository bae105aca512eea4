/** Describes the commands of `synod` to the completion scripts: flags, and what to complete for each argument. */

export const COMPLETION_SHELLS = ['bash', 'zsh', 'fish'] as const;
export type CompletionShell = (typeof COMPLETION_SHELLS)[number];

/** What a shell completes: these words, or names that it looks up itself. `text`: nothing, since only the user knows it. */
export type Completions = readonly string[] | 'file' | 'directory' | 'command' | 'text';

export interface DescribedFlag {
  readonly name: string;
  /** One letter. */
  readonly short?: string | undefined;
  readonly help: string;
  /** Undefined if the flag takes no value. */
  readonly value: Completions | undefined;
}

export interface DescribedCommand {
  /** One word, or two such as `lease grant`. */
  readonly name: string;
  readonly summary: string;
  readonly flags: readonly DescribedFlag[];
  /** One entry for each argument; the last one also applies to all further arguments. */
  readonly places: readonly Completions[];
}

export interface CommandLineDescription {
  readonly commands: readonly DescribedCommand[];
  /** Flags of every client command, which may also stand before its name. */
  readonly globalFlags: readonly DescribedFlag[];
  /** Names of the commands that are not client commands. */
  readonly others: readonly string[];
}

/** The completions of a flag's value. Flags for files and directories are recognized by their names. */
export function completionsOfFlag(flag: string, choices: readonly string[] | undefined): Completions {
  if (choices !== undefined) return choices;
  if (/(^|-)(cacert|cert|key|file)$/.test(flag)) return 'file';
  return /-dir$/.test(flag) ? 'directory' : 'text';
}

/** For each first word of a two-word command, its second words: `lease` → `grant`, `revoke`, … */
export function groupsOf({
  commands,
}: Pick<CommandLineDescription, 'commands'>): ReadonlyMap<string, readonly string[]> {
  const groups = new Map<string, string[]>();
  for (const { name } of commands) {
    const [first, second] = name.split(' ');
    if (second !== undefined) groups.set(first!, [...(groups.get(first!) ?? []), second]);
  }
  return groups;
}

/** The first words of all commands, without duplicates. */
export function firstWordsOf({ commands }: Pick<CommandLineDescription, 'commands'>): readonly string[] {
  return [...new Set(commands.map(({ name }) => name.split(' ')[0]!))];
}
