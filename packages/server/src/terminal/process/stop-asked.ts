/** How a server process stops: it waits for a signal or for the end of its parent process, and exits. */
import { closeSync } from 'node:fs';

/** Ctrl-C can arrive twice, from the terminal and from npm. Requests this close together count as one. */
const SAME_REQUEST_MS = 500;
/** How often to check that npm still runs; there is no event for it. */
const NPM_INTERVAL_MS = 1_000;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export interface StopReactions {
  readonly onFirst: (why: string) => void;
  /** Called for each later request, usually an impatient Ctrl-C. */
  readonly onSecond: (why: string) => void;
}

/** Resolves at the first request. */
export function stopAsked({ onFirst, onSecond }: StopReactions): Promise<void> {
  return new Promise((resolve) => {
    let firstMs: number | undefined;
    const ask = (why: string): void => {
      const now = performance.now();
      if (firstMs === undefined) {
        firstMs = now;
        onFirst(why);
        resolve();
      } else if (now - firstMs > SAME_REQUEST_MS) onSecond(why);
    };
    for (const signal of SIGNALS) process.on(signal, () => ask(signal));
    process.on('disconnect', () => ask('the process that started this one is gone'));
    whenNpmIsGone(() => ask('the npm that started this process is gone'));
  });
}

/**
 * On exit, Node restores the terminal mode that it found at its start. A server in the background found the mode of the shell's line
 * editor, and would leave the terminal without echo. Node skips a descriptor that is closed.
 */
export function exitServer(code: number): never {
  const { isatty } = process.getBuiltinModule('node:tty');
  // This listener comes after those that flush the log.
  process.once('exit', () => {
    for (const descriptor of [0, 1, 2].filter(isatty)) closeSync(descriptor);
  });
  process.exit(code);
}

/**
 * npm forwards SIGINT and SIGTERM. Any other signal ends npm and leaves its script running, so we watch for that. Works only if
 * npm is our direct parent, which is the case for scripts that begin with `exec`, such as `npm start`. A shell in between may
 * end for other reasons.
 */
function whenNpmIsGone(react: () => void): void {
  if (process.env['npm_lifecycle_script']?.startsWith('exec ') !== true || process.channel !== undefined)
    return;
  const parent = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(timer);
    react();
  }, NPM_INTERVAL_MS);
  timer.unref();
}
