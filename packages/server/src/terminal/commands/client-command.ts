/** What a client command consists of, and the context that it runs in. */
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import type { Dns } from '@synod/network/dns/dns.ts';
import type { Terminal } from '../process/terminal.ts';
import type { CommandLineDescription, Completions } from './command-line-description.ts';
import type { Flags, FlagValues } from './flags.ts';
import type { GlobalValues } from './global-flags.ts';
import type { Results } from './results.ts';

export interface ClientCommand<Given extends Flags = Flags> {
  /** The arguments, as the help shows them after the command's name. */
  readonly usage: string;
  /** Details that the summary in the list of commands leaves out; may be ''. */
  readonly description: string;
  readonly flags: Given;
  /** What a shell completes for each argument, in order. Default: nothing. */
  readonly places?: readonly Completions[];
  /** One per line. */
  readonly examples: readonly string[];
  /** How much longer a member that is connected may take, unless the user gives --command-timeout. */
  readonly graceMs?: number;
  /** It calls no member, so it ignores the endpoints and credentials. They may name a cluster that is lost. */
  readonly isOffline?: true;
  /** Resolves to the exit code. @throws CommandFailure, CallFailure */
  run(context: CommandContext<Given>): Promise<number>;
}

export interface CommandContext<Given extends Flags = Flags> {
  readonly flags: FlagValues<Given>;
  readonly globals: GlobalValues;
  /** True if the user set this global flag, on the command line or in the environment. */
  isGiven(flag: keyof GlobalValues): boolean;
  /** All arguments that are not flags, including those after `--`. */
  readonly words: readonly string[];
  /** The number of `words` before `--`; undefined if there was no `--`. */
  readonly wordsBeforeDashes: number | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly terminal: Terminal;
  readonly client: EtcdClient;
  readonly dns: Dns;
  /** Writes a response in the format of --write-out. @throws CommandFailure if the format does not support it */
  print<Kind extends keyof Results>(kind: Kind, result: Results[Kind]): Promise<void>;
  /** Writes text unchanged. */
  say(text: string): void;
  /** All commands of `synod` with their flags. Loads every one of them. */
  describeCommandLine(): Promise<CommandLineDescription>;
}

export function clientCommand<const Given extends Flags>(command: ClientCommand<Given>): ClientCommand {
  // Safe: the caller reads the values that it passes to `run` by this same table of flags.
  return command as unknown as ClientCommand;
}

/** By name, which may have two words. */
export type ListedCommands = Readonly<Record<string, ListedCommand>>;

export interface ListedCommand {
  /** Its line in the help. */
  readonly summary: string;
  load(): Promise<ClientCommand>;
}

/** Lists the commands of one file, which is loaded only when one of them runs. */
export function commandsOf<Export extends string>(
  load: () => Promise<Record<NoInfer<Export>, ClientCommand>>,
  commands: Readonly<Record<string, readonly [exported: Export, summary: string]>>,
): ListedCommands {
  return Object.fromEntries(
    Object.entries(commands).map(([name, [exported, summary]]) => [
      name,
      { summary, load: async () => (await load())[exported] },
    ]),
  );
}
