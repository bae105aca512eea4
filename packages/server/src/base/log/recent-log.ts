/** A log that keeps its last lines for `synod debug`, without what that must not disclose. */

import type { Log, LogFacts } from '@synod/runtime/log/log.ts';
import { disclosed, disclosedText } from './disclosure.ts';
import { RECENT_LINES_MAX } from './limits.ts';

/** The fact of a line that another program has written. It is not kept, because it may quote any data. */
export const WRITTEN_BY = 'written-by';

/** The facts whose texts are kept. */
const PUBLIC_FACTS =
  /-(id|urls|dir|duration)$|^(error|stack|reason|why|problem|remedy|what-to-do|detail|took|request|operation|work|door|part|kind|role|signal|group|namespace|consensus|directory|members?|peer|parent|leader|to|from|voters|outgoing-voters|learners|remote-addr)$/;

export interface RecentLog extends Log {
  /** JSON with a line feed, oldest first. Lines of the level debug are not kept. */
  readonly lines: readonly string[];
}

export function recentLog(log: Log): RecentLog {
  const lines: string[] = [];
  const at = (level: keyof Log) => (message: string, facts?: LogFacts) => {
    log[level](message, facts);
    if (level === 'debug' || facts?.[WRITTEN_BY] !== undefined) return;
    const shown = disclosed(facts, PUBLIC_FACTS) as LogFacts | undefined;
    const line = { level, ts: new Date().toISOString(), msg: disclosedText(message), ...shown };
    if (lines.push(`${JSON.stringify(line)}\n`) > RECENT_LINES_MAX) lines.shift();
  };
  return { lines, debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
