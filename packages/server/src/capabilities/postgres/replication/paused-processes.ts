/** Stops and resumes processes of PostgreSQL by signals. However the member ends, they run again. */
import { createInterface } from 'node:readline';
import { Readable, type Writable } from 'node:stream';
import { spawnWithoutFiles } from '../../../host/child-stdio.ts';
import type { SystemAccount } from '../server/programs.ts';

/**
 * A shell times the slices, because a busy member would end them late. An order has the seconds of a slice, the processes
 * that get it, and those that are paused afterwards. The shell's input closes however the member ends.
 */
const PAUSER = `trap '' PIPE; while IFS=: read seconds running ids; do
  if [ "$running" ]; then kill -CONT $running; sleep $seconds; fi
  paused=$ids; kill -STOP $paused; echo
done; kill -CONT $paused`;

export class PausedProcesses {
  ids: readonly string[] = [];
  /** When they all last ran. */
  sinceMs = 0;
  /** Orders that the shell has not carried out yet. */
  private pending = 0;
  private readonly shell: Writable | undefined;
  /** A killed shell may not have read the orders that resume some of them. */
  private readonly everPaused = new Set<string>();

  constructor(account: SystemAccount | undefined, failed: () => void) {
    const child = spawnWithoutFiles('/bin/sh', ['-c', PAUSER, 'synod-pacer'], {
      cwd: '/',
      env: { PATH: '/usr/bin:/bin' },
      stdio: ['pipe', 'pipe', 'ignore'],
      detached: true,
      uid: account?.uid,
      gid: account?.gid,
    });
    this.shell = child.on('error', failed).stdin?.on('error', failed);
    createInterface({ input: child.stdout ?? Readable.from([]) }).on('line', () => this.pending--);
    child.on('exit', (_code, signal) => {
      if (signal !== null) for (const id of this.everPaused) resume(id);
      failed();
    });
  }

  /** Whether all of `ids` have got their signal, and none is in a slice. */
  get areStill(): boolean {
    return this.pending === 0;
  }

  add(ids: readonly string[]): void {
    const all = [...new Set([...this.ids, ...ids])];
    if (this.ids.length === 0) this.sinceMs = performance.now();
    if (all.length > this.ids.length) this.send(0, [], all);
  }

  /** Lets all run for this time. Only `stayingIds` are paused again. */
  giveSlice(milliseconds: number, stayingIds: readonly string[]): void {
    if (this.ids.length === 0) return;
    this.sinceMs = performance.now();
    this.send(milliseconds, this.ids, stayingIds);
  }

  /** Lets some of them run for this time, so that they stop at another place. */
  nudge(milliseconds: number, ids: readonly string[]): void {
    if (ids.length > 0) this.send(milliseconds, ids, this.ids);
  }

  /** Resumes them all. */
  close(): void {
    this.shell?.end();
  }

  private send(milliseconds: number, running: readonly string[], ids: readonly string[]): void {
    this.ids = ids;
    for (const id of ids) this.everPaused.add(id);
    this.pending++;
    this.shell?.write(`${milliseconds / 1000}:${running.join(' ')}:${ids.join(' ')}\n`);
  }
}

function resume(id: string): void {
  try {
    process.kill(Number(id), 'SIGCONT');
  } catch {
    // The process has ended.
  }
}
