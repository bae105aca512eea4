/** Runs a program on this machine, if the member's operator allows it. */
import { spawnWithoutFiles } from '../../../host/child-stdio.ts';
import type { CheckResult, RunTools } from './check-result.ts';

export function checkScript(
  args: readonly string[],
  { signal, outputBytesMax }: RunTools,
  timeoutMs: number,
): Promise<CheckResult> {
  const [program = '', ...rest] = args;
  return new Promise((resolve) => {
    // A group of its own, so that what the program starts ends with it.
    const child = spawnWithoutFiles(program, rest, { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = Buffer.alloc(0);
    let bytes = 0;
    const collect = (chunk: Buffer): void => {
      bytes += chunk.length;
      output = Buffer.concat([output, chunk]).subarray(-outputBytesMax);
    };
    child.stdout?.on('data', collect);
    child.stderr?.on('data', collect);
    const giveUp = (): void => {
      if (child.pid !== undefined)
        try {
          process.kill(-child.pid, 'SIGKILL');
        } catch {
          // It has just ended.
        }
      resolve({ status: 'critical', output: `Timed out (${timeoutMs / 1000}s) running check` });
    };
    signal.addEventListener('abort', giveUp, { once: true });
    child.on('error', (error) => resolve({ status: 'critical', output: error.message }));
    child.on('close', (code) => {
      signal.removeEventListener('abort', giveUp);
      const shown =
        bytes > outputBytesMax
          ? `Captured ${outputBytesMax} of ${bytes} bytes\n...\n${output}`
          : output.toString();
      resolve({ status: code === 0 ? 'passing' : code === 1 ? 'warning' : 'critical', output: shown });
    });
  });
}
