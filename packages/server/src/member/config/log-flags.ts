/** The flags for the log. */

import { resolve } from 'node:path';
import { refuse } from '../../base/flags/config-problem.ts';
import { choiceOf, listOf } from '../../base/flags/flag-values.ts';
import type { LogConfig } from '../../base/log/open-log.ts';
import type { Values } from './values.ts';

const JOURNAL = 'systemd/journal';

export function logConfigs(
  values: Values,
  workingDirectory: string,
  warn: (message: string) => void,
): { log: LogConfig; auditLog?: string } {
  const log = logConfig(values, warn);
  const { text } = values.of('audit-log');
  if (text === '') return { log };
  return { log, auditLog: text === 'stdout' || text === 'stderr' ? text : resolve(workingDirectory, text) };
}

function logConfig(values: Values, warn: (message: string) => void): LogConfig {
  values.choice('logger', ['zap']);
  const given = [...new Set(listOf(values.of('log-outputs')))];
  if (given.length > 1 && given.includes('default'))
    refuse(`--log-outputs cannot combine default with others (${given.join()})`);
  if (given.includes(JOURNAL))
    warn(`--log-outputs ${JOURNAL}: the log goes to stderr, which systemd writes to its journal`);
  const outputs = given.map((output) => (output === JOURNAL ? 'stderr' : output));
  return {
    level: logLevel(values),
    format: values.isGiven('log-format') ? values.choice('log-format', ['json', 'console']) : 'auto',
    outputs: [...new Set(outputs)],
  };
}

/** etcd accepts two more names, and upper case. */
const LEVEL_WORDS: Readonly<Record<string, string>> = { warning: 'warn', dpanic: 'panic' };

function logLevel(values: Values): LogConfig['level'] {
  const given = values.of('log-level');
  const word = given.text.toLowerCase();
  return choiceOf({ ...given, text: LEVEL_WORDS[word] ?? word }, [
    'debug',
    'info',
    'warn',
    'error',
    'panic',
    'fatal',
  ]);
}
