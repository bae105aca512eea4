/** A profile of this process's main thread, in the format that Chrome's developer tools open. */
import { getHeapStatistics } from 'node:v8';
import { UNREF } from '@synod/runtime/time/waiting.ts';

/** With the default of 1 ms, a long profile of a busy member would exceed a message between members. */
const SAMPLE_MICROSECONDS = 4_000;
/** The profiler walks the heap when it starts, and holds the thread meanwhile. */
const START_MS_A_MIB = 1;
/** A start that would take a larger share of the election timeout is refused. */
const START_SHARE_MAX = 1 / 3;

let running: Promise<string> | undefined;

/** Resolves to JSON. While one is taken, further callers get that one. */
export async function cpuProfile(milliseconds: number, electionTimeoutMs: number): Promise<string> {
  const heapMiB = Math.round(getHeapStatistics().used_heap_size / 2 ** 20);
  if (heapMiB * START_MS_A_MIB > START_SHARE_MAX * electionTimeoutMs)
    throw new Error(
      `with a heap of ${heapMiB} MiB, starting the profiler could cause an election. For a profile, raise --election-timeout`,
    );
  running ??= take(milliseconds).finally(() => {
    running = undefined;
  });
  return await running;
}

async function take(milliseconds: number): Promise<string> {
  const session = new (await import('node:inspector/promises')).Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.setSamplingInterval', { interval: SAMPLE_MICROSECONDS });
    await session.post('Profiler.start');
    await UNREF.sleep(milliseconds);
    const { profile } = await session.post('Profiler.stop');
    // V8 names a regular expression by its pattern, which may come from a client's filter.
    for (const { callFrame } of profile.nodes)
      if (callFrame.functionName.startsWith('RegExp')) callFrame.functionName = 'RegExp';
    return JSON.stringify(profile);
  } finally {
    session.disconnect();
  }
}
