/** What a member tells the application's logger, in the library's terms. */
import { inspect } from 'node:util';
import { inOptions } from '@synod/runtime/embedding/library-error.ts';
import type { Log, LogFacts } from '@synod/runtime/log/log.ts';

/** Takes one line of text for each event. `console` and a logger of pino fit. */
export interface ReplicationLogger {
  /** Elections, connections, snapshots and changes of members. */
  info(line: string): void;
  /** Trouble that the member outlives, such as a refused connection. */
  warn(line: string): void;
  /** The member has failed, or a listener or job of the application has thrown. */
  error(line: string): void;
}

/** Without a logger, so many warnings are remembered in order not to repeat them. */
const WARNINGS_REMEMBERED_MAX = 1_000;

/** @param who begins every line. Without a logger, each warning and error becomes a warning of the process, once. */
export function libraryLog(who: string, logger: ReplicationLogger | undefined): Log {
  const said = new Set<string>();
  const warnOnce = (message: string, line: string): void => {
    // Counts and indexes do not make a warning new.
    const kind = message.replace(/ \(\d+ more of these.*|\b\d+\b/g, '');
    if (said.has(kind)) return;
    if (said.size === WARNINGS_REMEMBERED_MAX) said.clear();
    said.add(kind);
    process.emitWarning(line, 'SynodWarning');
  };
  const at =
    (level: keyof ReplicationLogger) =>
    (message: string, facts: LogFacts = {}): void => {
      if (logger === undefined && level === 'info') return;
      const line = `synod ${who}: ${inLibraryTerms(message)}${textOf(facts)}`;
      if (logger === undefined) warnOnce(message, line);
      else
        (async () => logger[level](line))().catch((error) =>
          warnOnce('logger', `\`logger.${level}\` threw ${inspect(error)} for: ${line}`),
        );
    };
  return { debug: () => undefined, info: at('info'), warn: at('warn'), error: at('error') };
}

/** Replaces the server's commands and flags in a message of the parts that the library shares with it. */
export function inLibraryTerms(message: string): string {
  return message
    .replace(/synod member add \S+ --peer-urls=(\S+)/, "`addMember('$1')`")
    .replace(
      'a message that cannot be read',
      '$&. Give all members the same `protocol`, and the member that had another an empty directory.',
    )
    .replace('--peer-skip-client-san-verification', '`tls.checksAddress: false`')
    .replace(/"synod rebuild .*/, 'remove it, empty its data directory, and add it again.')
    .replace(/( and)? --(initial-cluster(-token)?|data-dir|consensus)/g, inOptions);
}

function textOf(facts: LogFacts): string {
  return Object.entries(facts)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` ${name}=${inspect(value, { breakLength: Number.POSITIVE_INFINITY })}`)
    .join('');
}
