/** Runs a client command such as `synod get`. Loads only this command and one output format, so that it starts fast. */

import { existsSync, readFileSync } from 'node:fs';
import { CallFailure } from '@synod/client/call-failure.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { type Dns, SYSTEM_DNS } from '@synod/network/dns/dns.ts';
import { usualDirectory } from '../base/flags/home-path.ts';
import type { ClientCommand, CommandContext, ListedCommand } from '../terminal/commands/client-command.ts';
import { CommandFailure, callFailureText } from '../terminal/commands/command-failure.ts';
import {
  booleanFlag,
  FlagProblem,
  flagValues,
  readFlags,
  wordsBesideFlags,
} from '../terminal/commands/flags.ts';
import {
  GLOBAL_FLAGS,
  type GlobalValues,
  OUTPUT_FORMATS,
  readEnvironment,
} from '../terminal/commands/global-flags.ts';
import type { Results, Writer } from '../terminal/commands/results.ts';
import {
  EXIT_BAD_CONNECTION,
  EXIT_BAD_FEATURE,
  EXIT_FAILED,
  EXIT_OK,
  EXIT_USAGE,
} from '../terminal/process/exit-codes.ts';
import { allWritten, processTerminal, type Terminal } from '../terminal/process/terminal.ts';
import { clientOptions } from './client/client-options.ts';
import { allCommands, MEMBER_COMMANDS } from './command-list.ts';
import { type CommandTable, wholeWord } from './command-table.ts';

/** Runs a command line that does not begin with the name of another command, and ends the process. */
export async function runClientProcess(argv: readonly string[]): Promise<void> {
  loadCredentials();
  if (process.env['ETCD_DATA_DIR']) (await import('../terminal/process/spare-tmpdir.ts')).useSpareTmpdir();
  const line = argv.slice(2);
  const [first] = wordsBesideFlags(line, GLOBAL_FLAGS);
  const word = first === undefined ? undefined : line[first]!;
  const table = await commandsFor(line);
  if (word === undefined || table.clientWord(word) === undefined) {
    if (word !== undefined && !table.others.includes(word)) return await refuseWord(word, table);
    const { runCommandLine } = await import('./command-line.ts');
    // Scripts written for etcdctl put global flags before any command. The other commands take only -w json.
    const wantsJson = /(^| )(-w ?=?|--write-out[ =])json( |$)/.test(line.slice(0, first ?? 0).join(' '));
    return await runCommandLine([...argv.slice(0, 2), ...line.slice(first ?? 0)], wantsJson);
  }
  const terminal = processTerminal();
  const exitCode = await runClientCommand(line, process.env, terminal);
  await allWritten();
  // Open standard input and signal handlers would keep the process alive.
  process.exit(terminal.isUnread ? EXIT_FAILED : exitCode);
}

/** For `kubectl exec` and `docker exec`, which source no file. The key for Synod's own S3 must not reach a backup's target. */
function loadCredentials(): void {
  const path = process.env['SYNOD_CREDENTIALS'];
  if (!path || !existsSync(path)) return;
  const variables = process.getBuiltinModule('node:util').parseEnv(readFileSync(path, 'utf8'));
  for (const [name, text] of Object.entries(variables))
    if (!name.startsWith('AWS_')) process.env[name] ??= text;
}

async function commandsFor(line: readonly string[]): Promise<CommandTable> {
  const [first = 0] = wordsBesideFlags(line, GLOBAL_FLAGS);
  return MEMBER_COMMANDS.firstWords.has(line[first] ?? '') ? MEMBER_COMMANDS : await allCommands();
}

async function refuseWord(word: string, { firstWords }: CommandTable): Promise<never> {
  const { closestWord } = await import('../member/config/closest-word.ts');
  const close = closestWord(word, [...firstWords]);
  const hint = close === undefined ? '' : `(Did you mean ${close}?)\n`;
  process.stderr.write(`error: unknown command '${word}'\n${hint}See 'synod --help'.\n`);
  process.exit(EXIT_USAGE);
}

const HELP_FLAG = { help: booleanFlag('', { short: 'h' }) };

/** Resolves to the exit code. An exception is a bug. */
export async function runClientCommand(
  line: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  terminal: Terminal,
  dns: Dns = SYSTEM_DNS,
): Promise<number> {
  const table = await commandsFor(line);
  const found = findCommand(line, table);
  switch (found.kind) {
    case 'unknown':
      terminal.error(`Error: ${found.text}\n`);
      return EXIT_FAILED;
    case 'group': {
      const { groupHelp } = await import('./client/help.ts');
      terminal.out(Buffer.from(await groupHelp(found.name, table.clientCommands)));
      return EXIT_OK;
    }
    case 'command':
      return await run(found, table.clientCommands[found.name]!, environment, terminal, dns);
  }
}

type Found =
  | { readonly kind: 'command'; readonly name: string; readonly rest: readonly string[] }
  | { readonly kind: 'group'; readonly name: string }
  | { readonly kind: 'unknown'; readonly text: string };

/** Finds the command's name, which global flags and their values may precede. */
function findCommand(line: readonly string[], table: CommandTable): Found {
  const [first, second] = wordsBesideFlags(line, GLOBAL_FLAGS);
  if (first === undefined) return { kind: 'unknown', text: "no command is given. See 'synod --help'." };
  const word = table.clientWord(line[first]!);
  if (word === undefined)
    return { kind: 'unknown', text: `unknown command ${JSON.stringify(line[first])}. See 'synod --help'.` };
  const without = (...places: number[]): string[] => line.filter((_, at) => !places.includes(at));
  const secondWords = table.secondWords(word);
  if (secondWords.size === 0) return { kind: 'command', name: word, rest: without(first) };
  if (second === undefined) return { kind: 'group', name: word };
  const found = wholeWord(line[second]!, secondWords);
  if (found !== undefined) return { kind: 'command', name: `${word} ${found}`, rest: without(first, second) };
  const given = JSON.stringify(`${word} ${line[second]!}`);
  return { kind: 'unknown', text: `unknown command ${given}. See 'synod ${word}'.` };
}

async function run(
  { name, rest }: Found & { readonly kind: 'command' },
  listed: ListedCommand,
  environment: Readonly<Record<string, string | undefined>>,
  terminal: Terminal,
  dns: Dns,
): Promise<number> {
  const command = await listed.load();
  let client: EtcdClient | undefined;
  try {
    const warn = (message: string): void => terminal.error(`Warning: ${message}\n`);
    const flags = { ...command.flags, ...GLOBAL_FLAGS, ...HELP_FLAG };
    const { given, words, afterDashes } = readFlags(rest, flags, warn);
    if (given.get('help') === true) {
      const { commandHelp } = await import('./client/help.ts');
      terminal.out(Buffer.from(commandHelp(name, listed.summary, command)));
      return EXIT_OK;
    }
    const fromEnvironment = readEnvironment(environment, GLOBAL_FLAGS, new Set(given.keys()));
    for (const warning of fromEnvironment.warnings) warn(warning);
    if (fromEnvironment.conflict !== undefined)
      throw new CommandFailure(
        EXIT_FAILED,
        `${fromEnvironment.conflict} is set and so is its flag: unset the one, or leave out the other`,
      );
    const everywhere = new Map([...given, ...fromEnvironment.given]);
    const globals = flagValues(GLOBAL_FLAGS, everywhere);
    const write = await writerOf(globals);
    const graceMs = everywhere.has('command-timeout') ? undefined : command.graceMs;
    const connection = command.isOffline ? flagValues(GLOBAL_FLAGS, new Map()) : globals;
    client = new EtcdClient({ ...(await clientOptions(connection, terminal, dns)), graceMs });
    const context: CommandContext = {
      flags: flagValues(command.flags, given),
      globals,
      isGiven: (flag) => everywhere.has(flag),
      words: [...words, ...(afterDashes ?? [])],
      wordsBeforeDashes: afterDashes === undefined ? undefined : words.length,
      environment,
      terminal,
      client,
      dns,
      print: async (kind, result) => terminal.out(Buffer.from(write(kind, result), 'latin1')),
      say: (text) => terminal.out(Buffer.from(text)),
      describeCommandLine: async () => (await import('./describe-command-line.ts')).describeCommandLine(),
    };
    return await command.run(context);
  } catch (error) {
    const code = await failed(error, name, command, terminal);
    const { ETCDCTL_CACERT: caFile } = environment;
    const { message } = error as Error;
    if (caFile && message.startsWith('--cacert') && message.includes(caFile))
      terminal.error(
        'ETCDCTL_CACERT names this file. Source a current credentials file, or unset the variable.\n',
      );
    if (error instanceof CallFailure && error.kind === 'unreachable' && client?.options.user === undefined)
      remindOfAdminFile(terminal, environment['SYNOD_CREDENTIALS']);
    return code;
  } finally {
    client?.close();
  }
}

function remindOfAdminFile(terminal: Terminal, stored: string | undefined): void {
  if (stored && !existsSync(stored))
    terminal.error(
      `${stored} does not exist yet. If this machine waits to join, its log says why. Ask another member.\n`,
    );
  const path = `${usualDirectory('data')}/admin.env`;
  if (existsSync(path)) terminal.error(`For the cluster on this machine, first run: . ${path}\n`);
}

type Write = <Kind extends keyof Results>(kind: Kind, result: Results[Kind]) => string;

async function writerOf(globals: GlobalValues): Promise<Write> {
  const format = globals['write-out'];
  const load = Object.hasOwn(WRITERS, format) ? WRITERS[format as keyof typeof WRITERS] : undefined;
  if (load === undefined)
    throw new CommandFailure(
      EXIT_BAD_FEATURE,
      `unsupported output format ${JSON.stringify(format)}: --write-out is ${OUTPUT_FORMATS.join(', ')}`,
    );
  const writer = await load();
  return (kind, result) => {
    const write = writer[kind];
    if (write === undefined)
      throw new CommandFailure(EXIT_BAD_FEATURE, `${format} not supported as output format`);
    return write(result, { isHex: globals.hex });
  };
}

const WRITERS: Readonly<Record<(typeof OUTPUT_FORMATS)[number], () => Promise<Writer>>> = {
  simple: async () => (await import('./client/writers/simple.ts')).simpleWriter,
  json: async () => (await import('./client/writers/json.ts')).jsonWriter,
  table: async () => (await import('./client/writers/table.ts')).tableWriter,
  fields: async () => (await import('./client/writers/fields.ts')).fieldsWriter,
  protobuf: async () => (await import('./client/writers/protobuf.ts')).protobufWriter,
};

async function failed(
  error: unknown,
  name: string,
  command: ClientCommand,
  terminal: Terminal,
): Promise<number> {
  if (error instanceof CommandFailure) {
    terminal.error(`Error: ${error.message}\n`);
    return error.exitCode;
  }
  if (error instanceof CallFailure) {
    terminal.error(`Error: ${callFailureText(error)}\n`);
    return error.kind === 'unauthenticated' ? EXIT_BAD_CONNECTION : EXIT_FAILED;
  }
  if (error instanceof FlagProblem) {
    const { closestWord } = await import('../member/config/closest-word.ts');
    const known = [...Object.keys(command.flags), ...Object.keys(GLOBAL_FLAGS)];
    const close = error.unknown === undefined ? undefined : closestWord(error.unknown, known);
    const hint = close === undefined ? '' : ` Did you mean --${close}?`;
    terminal.error(`Error: ${error.message}.${hint} See 'synod ${name} --help'.\n`);
    return EXIT_FAILED;
  }
  throw error;
}
