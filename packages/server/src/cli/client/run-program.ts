/** Runs the user's command of `lock` and `watch`, with the standard streams of this process. */
import { spawn } from 'node:child_process';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';

/** Shells report a signal as this base plus its number. */
const SIGNAL_EXIT_BASE = 128;

/** Resolves to the exit code. Ctrl-C reaches the program too, since it is in the same process group. @throws CommandFailure */
export async function runProgram(
  program: readonly string[],
  variables: Readonly<Record<string, string>>,
  stop?: AbortSignal,
): Promise<number> {
  const { constants } = await import('node:os');
  const [name, ...args] = program;
  return await new Promise((resolve, reject) => {
    const child = spawn(name!, args, { stdio: 'inherit', env: { ...process.env, ...variables } });
    const end = (): void => void child.kill('SIGTERM');
    stop?.addEventListener('abort', end, { once: true });
    child.once('error', (error: NodeJS.ErrnoException) => {
      const why = error.code === 'ENOENT' ? 'executable file not found in $PATH' : error.message;
      reject(new CommandFailure(EXIT_FAILED, `exec: ${JSON.stringify(name)}: ${why}`));
    });
    child.once('close', (code, signal) => {
      stop?.removeEventListener('abort', end);
      resolve(code ?? SIGNAL_EXIT_BASE + (signal === null ? 0 : constants.signals[signal]));
    });
  });
}
