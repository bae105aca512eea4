/**
 * The log: JSON lines with etcd's field names, so that tools for etcd's logs can read ours, or text for people on a
 * terminal. Uses pino.
 */
import { createRequire } from 'node:module';
import type { Log } from '@synod/runtime/log/log.ts';
import pino from 'pino';
import type { PrettyOptions } from 'pino-pretty';
import { withoutPasswords } from './disclosure.ts';
import { DESCRIPTORS, openLineOutput } from './line-output.ts';

/** etcd's log options. Panic and fatal lines both come just before the process ends. */
export interface LogConfig {
  readonly level: 'debug' | 'info' | 'warn' | 'error' | 'panic' | 'fatal';
  /** `auto`: text on a terminal, JSON elsewhere. */
  readonly format: 'json' | 'console' | 'auto';
  /** `default`, `stderr`, `stdout` or file paths. */
  readonly outputs: readonly string[];
}

const LEVELS: Readonly<Record<LogConfig['level'], string>> = {
  debug: 'debug',
  info: 'info',
  warn: 'warn',
  error: 'error',
  panic: 'fatal',
  fatal: 'fatal',
};

/** @throws if a file cannot be opened */
export function openLog(config: LogConfig): Log {
  const streams = config.outputs.map((output) => ({
    level: LEVELS[config.level] as pino.Level,
    stream: openOutput(output, config.format),
  }));
  const logger = pino(
    {
      level: LEVELS[config.level],
      base: null,
      messageKey: 'msg',
      timestamp: () => `,"ts":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label }), log: withoutPasswordsIn },
    },
    pino.multistream(streams),
  );
  return {
    debug: (message, facts = {}) => logger.debug(facts, withoutPasswords(message)),
    info: (message, facts = {}) => logger.info(facts, withoutPasswords(message)),
    warn: (message, facts = {}) => logger.warn(facts, withoutPasswords(message)),
    error: (message, facts = {}) => logger.error(facts, withoutPasswords(message)),
  };
}

function withoutPasswordsIn(facts: Record<string, unknown>): Record<string, unknown> {
  const hidden = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(hidden);
    if (value?.constructor === Object) return withoutPasswordsIn(value as Record<string, unknown>);
    return typeof value === 'string' ? withoutPasswords(value) : value;
  };
  return Object.fromEntries(Object.entries(facts).map(([name, value]) => [name, hidden(value)]));
}

function openOutput(name: string, format: LogConfig['format']): pino.DestinationStream {
  let textOf = (line: string): string => line;
  const output = openLineOutput(DESCRIPTORS[name] ?? name, {
    noticeOf: (dropped) => textOf(noticeOf(dropped)),
  });
  if (format === 'console' || (format === 'auto' && output.isTerminal))
    textOf = lineForPeople(output.isTerminal);
  return { write: (line) => output.write(textOf(line)) };
}

/** Written at every level, because readers must know that lines are missing. */
function noticeOf(dropped: number): string {
  const facts = {
    'dropped-lines': dropped,
    msg: 'lines of this log are missing here: there was no room for them',
  };
  return `${JSON.stringify({ level: 'warn', ts: new Date().toISOString(), ...facts })}\n`;
}

/** Loads its library only when it is needed, because that takes longer than all else here. */
function lineForPeople(colorize: boolean): (line: string) => string {
  const { prettyFactory } = createRequire(import.meta.url)('pino-pretty') as {
    readonly prettyFactory: (options: PrettyOptions) => (line: string) => string;
  };
  return prettyFactory({
    colorize,
    translateTime: 'SYS:HH:MM:ss.l',
    singleLine: true,
    timestampKey: 'ts',
    messageKey: 'msg',
    levelKey: 'level',
  });
}
