/** Writes a line to standard error, for processes without a log. The line is written even if the process exits right after. */

import { withoutPasswords } from '../../base/log/disclosure.ts';
import { type LineOutput, openLineOutput } from '../../base/log/line-output.ts';

let stderr: LineOutput | undefined;

export function sayOnStderr(line: string): void {
  stderr ??= openLineOutput(2, { noticeOf: (dropped) => `(${dropped} lines are missing here)\n` });
  stderr.write(`${withoutPasswords(line)}\n`);
}
