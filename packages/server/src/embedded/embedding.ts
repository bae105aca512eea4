/** What a member and an observer inside an application share. */

import { readFileSync } from 'node:fs';
import { inOptions } from '@synod/runtime/embedding/library-error.ts';
import type { Log, LogFacts } from '@synod/runtime/log/log.ts';
import { hasIdentityFile } from '@synod/runtime/start/identity-file.ts';
import type { CloseOptions, Synod } from '@synod/sdk';
import { checkMilliseconds, checkOptions, type OptionNames } from '@synod/sdk/argument-checks.ts';
import type { Cancellable } from '@synod/sdk/cancellation.ts';
import { connectTo } from '@synod/sdk/connect.ts';
import { checkPrefix, TIMEOUT_MS } from '@synod/sdk/connect-options.ts';
import { SynodError } from '@synod/sdk/errors.ts';
import { CAPABILITIES } from '../capabilities/list.ts';
import type { RunningMember } from '../member/running-member.ts';

/** The options of both `openMember()` and `openObserver()`. */
export interface EmbeddingOptions extends Cancellable {
  /** Any other setting of `synod start`, by the name of its flag: `{ 'auto-compaction-retention': '1h' }`. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
  /** The user of `member.synod`, for clusters with authentication. */
  readonly user?: { readonly name: string; readonly password: string };
  /** Time limit for a call of `member.synod`. 5,000 by default. */
  readonly timeoutMs?: number;
  /** Keeps the keys, locks, schedules, queues and services of `member.synod` apart, as for `connect()`. */
  readonly prefix?: string | undefined;
  /** Receives the member's log. Default: nothing is logged. */
  readonly log?: (level: 'debug' | 'info' | 'warn' | 'error', message: string, facts?: LogFacts) => void;
}

const SHARED_OPTIONS: OptionNames<EmbeddingOptions> = {
  settings: true,
  user: true,
  timeoutMs: true,
  prefix: true,
  log: true,
  signal: true,
};

export type OwnOptionNames<Options> = OptionNames<Omit<Options, keyof EmbeddingOptions>>;

/** A running member, made by `openMember()` or `openObserver()`. */
export interface EmbeddedMember extends AsyncDisposable {
  readonly name: string;
  /** The cluster, through this member. */
  readonly synod: Synod;
  /** Resolves with the reason if the member cannot go on. The application decides what to do; usually it ends. */
  readonly failed: Promise<string>;
  /** Closes `synod` with these options, hands leadership over and stops. What was acknowledged is durable. */
  close(options?: CloseOptions): Promise<void>;
  close(): Promise<void>;
}

export function checkEmbedding(
  call: string,
  options: EmbeddingOptions,
  own: Readonly<Record<string, true>>,
): void {
  checkOptions(call, options, { ...own, ...SHARED_OPTIONS });
  const { timeoutMs = TIMEOUT_MS, signal, prefix } = options;
  checkPrefix(prefix);
  checkMilliseconds('timeoutMs', timeoutMs);
  signal?.throwIfAborted();
}

/** @internal */
export function sourcesOfFlags(flags: NonNullable<EmbeddingOptions['settings']>) {
  return {
    capabilities: CAPABILITIES,
    arguments: Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    // The environment belongs to the application.
    environment: {},
    readFile: (path: string) => readFileSync(path),
    workingDirectory: process.cwd(),
    hasData: hasIdentityFile,
  };
}

/** For a member that is ready. @internal Its type would bring all types of the server into the package. */
export async function withClient(
  name: string,
  running: Pick<RunningMember, 'connect' | 'failed' | 'stop'>,
  { user, timeoutMs = TIMEOUT_MS, signal, prefix }: EmbeddingOptions,
): Promise<EmbeddedMember> {
  const synod = await connectTo(
    [{ text: name, address: { kind: 'local', connect: () => running.connect() }, isSecure: false }],
    { user, timeoutMs, signal, prefix },
  );
  const close = async (closing?: CloseOptions): Promise<void> => {
    await synod.close(closing);
    await running.stop();
  };
  return { name, synod, failed: running.failed, close, [Symbol.asyncDispose]: close };
}

export function stoppedEarly(reason: string): never {
  throw new SynodError('SERVER', `The member stopped while it started: ${inOptions(reason)}`, 'See its log.');
}

export function logOf({ log = () => undefined }: EmbeddingOptions): Log {
  return {
    debug: (message, facts) => log('debug', message, facts),
    info: (message, facts) => log('info', message, facts),
    warn: (message, facts) => log('warn', message, facts),
    error: (message, facts) => log('error', message, facts),
  };
}
