/** A profile of this process's main thread, in the format that Chrome's developer tools open. */
import { setTimeout as delay } from 'node:timers/promises';

/** With the default of 1 ms, a long profile of a busy member would exceed a message between members. */
const SAMPLE_MICROSECONDS = 4_000;

let running: Promise<string> | undefined;

/** Resolves to JSON. While one is taken, further callers get that one. */
export function cpuProfile(milliseconds: number): Promise<string> {
  running ??= take(milliseconds).finally(() => {
    running = undefined;
  });
  return running;
}

async function take(milliseconds: number): Promise<string> {
  const session = new (await import('node:inspector/promises')).Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.setSamplingInterval', { interval: SAMPLE_MICROSECONDS });
    await session.post('Profiler.start');
    await delay(milliseconds, undefined, { ref: false });
    const { profile } = await session.post('Profiler.stop');
    // V8 names a regular expression by its pattern, which may come from a client's filter.
    for (const { callFrame } of profile.nodes)
      if (callFrame.functionName.startsWith('RegExp')) callFrame.functionName = 'RegExp';
    return JSON.stringify(profile);
  } finally {
    session.disconnect();
  }
}
