/** What the commands that are not etcdctl's share: their arguments and their output. */

import { type ActionInput, type ActionOutput, callOwn, type OwnService } from '@synod/client/own-calls.ts';
import { EXIT_OK } from '../process/exit-codes.ts';
import { alignedRows } from '../process/help-layout.ts';
import { boxTable } from './box-table.ts';
import type { CommandContext } from './client-command.ts';
import { badArguments } from './command-failure.ts';

export type OwnContext = Pick<CommandContext, 'client' | 'globals' | 'words' | 'say'>;

export function callService<Actions, Name extends keyof Actions & string>(
  context: OwnContext,
  service: OwnService<Actions>,
  action: Name,
  input: ActionInput<Actions[Name]>,
): Promise<ActionOutput<Actions[Name]>> {
  checkFormat(context);
  return callOwn(context.client, service, action, input);
}

/** The first argument, if there are as many as the command takes. */
export function firstWord({ words }: OwnContext, needs: string, { min = 1, max = 1 } = {}): string {
  if (words.length < min) throw badArguments(`this command needs ${needs}`);
  if (words.length > max)
    throw badArguments(
      `this command needs ${needs}, and ${JSON.stringify(words[max])} is one argument too many. Put a name with spaces in quotes`,
    );
  return words[0] ?? '';
}

/** Prints the output for `-w json`, and otherwise the lines. @returns the exit code */
export function report({ globals, say }: OwnContext, output: object, lines: readonly string[]): number {
  for (const line of globals['write-out'] === 'json' ? [JSON.stringify(output)] : lines) say(`${line}\n`);
  return EXIT_OK;
}

/** A table for `-w table`, and otherwise aligned columns. */
export function columns(
  { globals }: OwnContext,
  titles: readonly string[],
  rows: readonly (readonly string[])[],
): string[] {
  if (globals['write-out'] === 'table') return [boxTable(titles, rows).trimEnd()];
  return alignedRows([titles.map((title) => title.toUpperCase()), ...rows]);
}

export function checkFormat({ globals }: OwnContext): void {
  if (!['simple', 'json', 'table'].includes(globals['write-out']))
    throw badArguments('this command writes the formats simple, json and table');
}
