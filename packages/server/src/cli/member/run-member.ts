/** Runs one member as this process: its log, its signals, and its exit code. */

import { executionAsyncResource } from 'node:async_hooks';
import { readFileSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { defaultHost } from '@synod/network/sockets/default-host.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { hasIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { ConfigurationFault, StartFailure } from '@synod/runtime/start/start-failure.ts';
import { openLog } from '../../base/log/open-log.ts';
import { CAPABILITIES } from '../../capabilities/list.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import type { ConfigSources } from '../../member/config/config-sources.ts';
import type { MemberTuning, RunningMember } from '../../member/running-member.ts';
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE } from '../../terminal/process/exit-codes.ts';
import { READY_MESSAGE, REMOVED_MESSAGE, tellSystemd } from '../../terminal/process/notify-parent.ts';
import { sayOnStderr } from '../../terminal/process/say-on-stderr.ts';
import { exitServer, stopAsked } from '../../terminal/process/stop-asked.ts';

interface StartedMember extends Pick<RunningMember, 'ready' | 'failed' | 'removed' | 'stop'> {
  /** Holds up a stop that a signal has asked for. */
  untilMayStop?(): Promise<void>;
}

/** Longer than all hand-overs together. */
export const STOP_MS_MAX = 45_000;
const LAST_LINE_MS = 500;

/** If a full collection finds none of the objects that `nextTick` makes, V8 forgets their shape, and makes all later ones slowly. */
const keptTicks: object[] = [];

export function processSources(givenArguments: readonly string[]): ConfigSources {
  return {
    capabilities: CAPABILITIES,
    arguments: givenArguments,
    environment: process.env,
    readFile: (path) => readFileSync(path),
    workingDirectory: process.cwd(),
    hasData: hasIdentityFile,
    defaultHost,
  };
}

/** Ends the process when the member ends. `start` rejects with StartFailure. */
export async function runMember(
  config: MemberConfig,
  warnings: readonly string[],
  start: (log: Log, tuning: MemberTuning) => Promise<StartedMember>,
): Promise<void> {
  process.title = `synod ${config.name}`;
  process.nextTick(() => keptTicks.push(executionAsyncResource()));
  const log = openLogOrEnd(config);
  for (const warning of warnings) log.warn(warning);
  // A bug. Log it and end the process; do not try to continue.
  process.on('uncaughtException', (error) => {
    log.error(`ended by a fault of its own: ${error.message}`, { stack: error.stack });
    exitServer(EXIT_FAILED);
  });
  // Node's own handler writes to stderr synchronously, which blocks if the reader is slow.
  process.removeAllListeners('warning');
  process.on('warning', ({ name, message }) => log.warn(`${name}: ${message}`));
  await import('lmdb').catch(({ message }: Error) =>
    end(
      log,
      `could not start: the store's library, lmdb, does not load on ${process.platform}-${process.arch} (${message.split('\n')[0]}). Install Synod on this system itself, with its optional dependencies, or use the container image.`,
    ),
  );
  const stopping = new AbortController();
  const stopped = stopAsked({
    onFirst: (why) => {
      log.info(`asked to stop: ${why}`);
      stopping.abort();
    },
    // Safe: acknowledged writes are durable already.
    onSecond: (why) => end(log, `${why} again: stopped at once`),
  });
  let member: StartedMember;
  try {
    member = await start(log, { stopping: stopping.signal, ownsProcess: true });
  } catch (error) {
    if (!(error instanceof StartFailure)) throw error;
    if (stopping.signal.aborted) {
      log.info(`stopped: ${error.message}`);
      exitServer(EXIT_OK);
    }
    const code = error instanceof ConfigurationFault ? EXIT_USAGE : EXIT_FAILED;
    end(log, `could not start: ${error.message}`, code);
  }
  // The capabilities are loaded now. Node writes the cache only on exit, which a killed process never reaches.
  flushCompileCache();
  // A parent process with a channel learns the state without parsing the log.
  const tell = (message: string): void => {
    if (process.connected) process.send?.(message);
  };
  member.ready.then(() => {
    tell(READY_MESSAGE);
    tellSystemd('READY=1', log.warn);
  });
  member.removed.then(() => tell(REMOVED_MESSAGE));
  member.failed.then((reason) => end(log, `cannot go on: ${reason}`));
  const why = await Promise.race([stopped.then(() => member.untilMayStop?.()), member.removed]);
  if (why !== undefined) log[stopping.signal.aborted ? 'info' : 'error'](why);
  tellSystemd('STOPPING=1', log.warn);
  setTimeout(() => giveUpStopping(log), STOP_MS_MAX);
  await member.stop();
  exitServer(EXIT_OK);
}

/** `process.exit` would wait for the thread that hangs. */
function giveUpStopping(log: Log): void {
  log.error(
    `has not stopped within ${STOP_MS_MAX / 1000} s, and ends at once. Nothing acknowledged is lost. Check its disk. If the disk is sound, report this line`,
    { 'waits-for': [...new Set(process.getActiveResourcesInfo())] },
  );
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), LAST_LINE_MS);
}

function openLogOrEnd(config: MemberConfig): Log {
  try {
    return openLog(config.log);
  } catch (error) {
    sayOnStderr(`synod: cannot open the log (--log-outputs): ${(error as Error).message}`);
    exitServer(EXIT_USAGE);
  }
}

/** Logs the last line and exits. The level is `error`, since the cluster goes on without this member. */
function end(log: Log, message: string, code: number = EXIT_FAILED): never {
  log.error(message);
  exitServer(code);
}
