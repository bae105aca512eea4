/**
 * `synod.pid` contains the id of the process that uses a directory, for operators and their scripts. Releases before
 * the kernel lock know only this file, so a running process of such a release is noticed by it. A file left by a
 * process that ended is replaced.
 */
import * as fs from 'node:fs';

/** Clock ticks per second in /proc/PID/stat: 100 on every Linux that Node supports. */
const PROC_TICKS_PER_SECOND = 100;

/** A process that started more than this after the file's time, by /proc, did not write the file. */
const START_TOLERANCE_MS = 2_000;

/**
 * Writes this process's id, unless the file names a running process.
 * @returns the id of that process, or undefined if the file is ours
 * @throws Error of the file system
 */
export function takeProcessIdFile(path: string): number | undefined {
  // Write a temporary file and link it into place, so that the file appears complete, and only if there is none.
  const aside = `${path}.${process.pid}`;
  fs.writeFileSync(aside, `${process.pid}\n`, { mode: 0o644 });
  try {
    while (!linked(aside, path)) {
      const holder = processIdIn(path);
      if (holder !== undefined && isHolding(holder, path)) return holder;
      removeStale(path, holder);
    }
    return undefined;
  } finally {
    fs.rmSync(aside, { force: true });
  }
}

/** Undefined if there is no file, or no id in it. */
export function processIdIn(path: string): number | undefined {
  try {
    const processId = Number.parseInt(fs.readFileSync(path, 'latin1'), 10);
    return processId > 0 ? processId : undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function linked(from: string, to: string): boolean {
  try {
    fs.linkSync(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/**
 * This process does not hold the directory yet. If the file names this process, one of its threads or its init, the id is
 * from an earlier container.
 */
function isHolding(processId: number, path: string): boolean {
  if (processId === process.pid || fs.existsSync(`/proc/self/task/${processId}`)) return false;
  if (processId === 1 && process.ppid === 1) return false;
  try {
    process.kill(processId, 0);
  } catch (error) {
    // EPERM means that the process runs as another user.
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  const facts = processFacts(processId);
  const written = fs.statSync(path, { throwIfNoEntry: false });
  if (facts === undefined || written === undefined) return true;
  return !facts.hasEnded && facts.startedMs <= written.mtimeMs + START_TOLERANCE_MS;
}

/** A process that has ended keeps its id until its parent asks for its status. The start is by the wall clock. Undefined without /proc. */
function processFacts(processId: number): { hasEnded: boolean; startedMs: number } | undefined {
  try {
    const stat = fs.readFileSync(`/proc/${processId}/stat`, 'latin1');
    // The second field is a name in parentheses that may contain anything.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const [state, threadCount, ticksSinceBoot] = [fields[0], Number(fields[17]), Number(fields[19])];
    const bootSeconds = Number(/^btime (\d+)$/m.exec(fs.readFileSync('/proc/stat', 'latin1'))?.[1]);
    const startedMs = (bootSeconds + ticksSinceBoot / PROC_TICKS_PER_SECOND) * 1_000;
    return Number.isFinite(startedMs)
      ? { hasEnded: state === 'Z' && threadCount === 1, startedMs }
      : undefined;
  } catch {
    return undefined;
  }
}

/** Two processes may find the same stale file. One that moved a fresh file away puts it back. */
function removeStale(path: string, staleHolder: number | undefined): void {
  const moved = `${path}.stale.${process.pid}`;
  try {
    fs.renameSync(path, moved);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
    throw error;
  }
  if (processIdIn(moved) !== staleHolder) linked(moved, path);
  fs.rmSync(moved, { force: true });
}
