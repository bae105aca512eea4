/** Runs `synod`, and measures its time and memory. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { SYNOD } from '../../harness/paths.ts';
import { ownBytes } from '../../harness/server-usage.ts';

const SAMPLE_MS = 50;

export interface Watched {
  readonly output: string;
  /** The duration, and the peak memory of the command and of the member. */
  readonly facts: Readonly<Record<string, number>>;
}

/** Rejects if the command ends with another code. */
export async function watched(
  args: readonly string[],
  memberProcess?: number,
  expectedCode = 0,
): Promise<Watched> {
  const [command, ...leading] = SYNOD;
  const begunMs = performance.now();
  const child = spawn(command!, [...leading, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  let memberBytes = 0;
  let commandBytes = 0;
  const sampler = setInterval(() => {
    if (memberProcess !== undefined) memberBytes = Math.max(memberBytes, ownBytes(memberProcess));
    if (child.exitCode === null) commandBytes = Math.max(commandBytes, ownBytes(child.pid!));
  }, SAMPLE_MS);
  child.once('exit', () => clearInterval(sampler));
  const [out, errors, [code]] = await Promise.all([
    child.stdout.toArray(),
    child.stderr.toArray(),
    once(child, 'exit'),
  ]);
  if (code !== expectedCode)
    throw new Error(`synod ${args.join(' ')} ended with ${code}: ${errors.join('')}`);
  const facts = {
    seconds: Number(((performance.now() - begunMs) / 1000).toFixed(1)),
    ...(memberProcess !== undefined && { 'member at most MiB': mebibytes(memberBytes) }),
    'synod at most MiB': mebibytes(commandBytes),
  };
  return { output: [...out, ...(code === 0 ? [] : errors)].join(''), facts };
}

export function mebibytes(bytes: number): number {
  return Math.round(bytes / 1024 ** 2);
}

export function say(what: string, facts: Readonly<Record<string, number | string>> = {}): void {
  const texts = Object.entries(facts).map(([name, value]) => `${name} ${value}`);
  process.stdout.write(`${what}${texts.length > 0 ? ': ' : ''}${texts.join(', ')}\n`);
}
