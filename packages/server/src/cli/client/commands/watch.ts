/** `synod watch`. */
import { EVENT_DELETE, type Event, type WatchResponse } from '@synod/client/etcd-messages.ts';
import { ResumingWatcher } from '@synod/client/watcher.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, FlagProblem, flagValues, readFlags } from '../../../terminal/commands/flags.ts';
import {
  EXIT_ABORTED,
  EXIT_FAILED,
  EXIT_INTERRUPTED,
  EXIT_INVALID_INPUT,
  EXIT_OK,
} from '../../../terminal/process/exit-codes.ts';
import { inputLines } from '../input-lines.ts';
import { runProgram } from '../run-program.ts';
import { wordsOf } from '../transaction-language.ts';
import { WATCH_FLAGS, watchArguments } from '../watch-arguments.ts';
import { goQuote } from '../writers/go-formats.ts';

const FLAGS = {
  ...WATCH_FLAGS,
  interactive: booleanFlag('read `watch …` and `progress` lines from standard input', { short: 'i' }),
};

export const watch = clientCommand({
  usage: '[options] <key> [range_end] [-- command arguments…]',
  description: `Runs the command after -- once for each event, with ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and
ETCD_WATCH_VALUE in its environment; the last three are quoted. Without <key>, uses ETCDCTL_WATCH_KEY and
ETCDCTL_WATCH_RANGE_END. If a member fails, the watch continues at another one.`,
  flags: FLAGS,
  places: ['text', 'text', 'command', 'file'],
  examples: [
    'synod watch --prefix config/',
    'synod watch --prefix config/ --rev 1           all changes since revision 1',
    "synod watch door -- sh -c 'echo $ETCD_WATCH_EVENT_TYPE'",
    'synod watch -i',
  ],
  async run(context) {
    await context.terminal.endWithReader();
    if (context.flags.interactive) return await interactive(context);
    const { request, program } = watchArguments(context, context.flags);
    await follow(context, new ResumingWatcher(context.client, request, { isPatient: true }), program);
    if (context.terminal.interrupted.aborted) return EXIT_INTERRUPTED;
    throw new CommandFailure(EXIT_ABORTED, 'watch is canceled by the server');
  },
});

type Context = CommandContext<typeof FLAGS>;

/** Prints events until the server cancels the watch, or Ctrl-C. */
async function follow(context: Context, watcher: ResumingWatcher, program: readonly string[]): Promise<void> {
  const { print, say, terminal } = context;
  watcher.closeAt(terminal.interrupted);
  for await (const answer of watcher.answers()) {
    if (answer.canceled) {
      terminal.error(`watch was canceled (${cancelText(answer)})\n`);
      return;
    }
    if (answer.events.length === 0) say(`progress notify: ${answer.header?.revision ?? 0}\n`);
    await print('watch', answer);
    if (program.length > 0) for (const event of answer.events) await runFor(event, answer, program);
  }
}

const COMPACTED = 'etcdserver: mvcc: required revision has been compacted';

function cancelText({ cancel_reason, compact_revision }: WatchResponse): string {
  if (compact_revision > 0) return COMPACTED;
  return cancel_reason === '' ? 'the server gives no reason' : cancel_reason;
}

async function runFor(event: Event, answer: WatchResponse, program: readonly string[]): Promise<void> {
  const code = await runProgram(program, {
    ETCD_WATCH_REVISION: String(answer.header?.revision ?? 0),
    ETCD_WATCH_EVENT_TYPE: event.type === EVENT_DELETE ? '"DELETE"' : '"PUT"',
    ETCD_WATCH_KEY: goQuote(event.kv?.key ?? ''),
    ETCD_WATCH_VALUE: goQuote(event.kv?.value ?? ''),
  });
  if (code !== 0)
    throw new CommandFailure(EXIT_FAILED, `command ${JSON.stringify(program)} error (exit status ${code})`);
}

/** Starts a watch for each input line. All run until standard input ends or one of them fails. */
async function interactive(context: Context): Promise<number> {
  const { terminal } = context;
  const watchers = new Set<ResumingWatcher>();
  const lines = inputLines(terminal.stdin);
  let fail = (_error: unknown): void => undefined;
  const ended = new Promise<'stopped'>((resolve, reject) => {
    fail = reject;
    terminal.interrupted.addEventListener('abort', () => resolve('stopped'), { once: true });
  });
  for (;;) {
    const next = await Promise.race([lines.next(), ended]);
    if (next === 'stopped') return EXIT_INTERRUPTED;
    if (next.done === true) break;
    const asked = watchOfLine(next.value, context, watchers);
    if (asked === undefined) continue;
    watchers.add(asked.watcher);
    follow(context, asked.watcher, asked.program)
      .catch(fail)
      .finally(() => watchers.delete(asked.watcher));
  }
  if (terminal.isInteractive) return EXIT_OK;
  throw new CommandFailure(EXIT_INVALID_INPUT, 'Error reading watch request line: EOF');
}

/** Runs a line. For a watch, returns it without following it. */
function watchOfLine(
  line: string,
  { terminal, client, environment }: Context,
  watchers: ReadonlySet<ResumingWatcher>,
): { readonly watcher: ResumingWatcher; readonly program: readonly string[] } | undefined {
  const [verb, ...rest] = wordsOf(line);
  if (verb === 'progress') {
    for (const watcher of watchers) watcher.requestProgress();
    return undefined;
  }
  if (verb !== 'watch') {
    terminal.error(`Invalid command ${line} (only support watch and progress)\n`);
    return undefined;
  }
  try {
    const { given, words, afterDashes } = readFlags(rest, WATCH_FLAGS);
    const { request, program } = watchArguments(
      {
        words: [...words, ...(afterDashes ?? [])],
        wordsBeforeDashes: afterDashes === undefined ? undefined : words.length,
        environment,
      },
      flagValues(WATCH_FLAGS, given),
    );
    return { watcher: new ResumingWatcher(client, request, { isPatient: true }), program };
  } catch (error) {
    if (!(error instanceof FlagProblem) && !(error instanceof CommandFailure)) throw error;
    terminal.error(`Invalid command ${line} (${error.message})\n`);
    return undefined;
  }
}
