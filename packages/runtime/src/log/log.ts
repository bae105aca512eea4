/** The log as the parts of the server use it. open-log.ts decides on the format and the destination. */

/** The fields of a log line, beside its message. */
export type LogFacts = Readonly<Record<string, unknown>>;

export interface Log {
  debug(message: string, facts?: LogFacts): void;
  info(message: string, facts?: LogFacts): void;
  warn(message: string, facts?: LogFacts): void;
  error(message: string, facts?: LogFacts): void;
}

/** A log that adds the same facts to every line. */
export function withFacts(log: Log, always: LogFacts): Log {
  const at = (level: keyof Log) => (message: string, facts?: LogFacts) =>
    log[level](message, { ...always, ...facts });
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
