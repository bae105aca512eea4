/**
 * Keeps a long statement from writing WAL faster than the log accepts it, because all answers would wait behind that WAL.
 * The gate paces short statements by holding their answers. PostgreSQL cannot slow a running one, so its process is paused.
 */
import type { Writable } from 'node:stream';
import { PACING, POLL_MS, WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { spawnWithoutFiles } from '../../../host/child-stdio.ts';
import type { SystemAccount } from '../server/programs.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';

const LONG_STATEMENTS = `select pid, backend_xid is not null from pg_stat_activity
  where state = 'active' and backend_type <> 'walsender' and usename is distinct from '${MEMBER_NAME}'
    and least(xact_start, query_start) < now() - interval '${PACING.longMs} ms'`;

/** A shell times the slices, because a busy member would end them late. Its pipe closes however the member ends. */
const PAUSER = `while read order ids; do
  if [ $order = slice ]; then kill -CONT $paused; sleep ${PACING.sliceMs / 1000}; fi
  paused=$ids; kill -STOP $paused
done; kill -CONT $paused`;

export class WalPacer {
  private readonly server: ServerProcess;
  private readonly reign: Reign;
  private readonly isInDoubt: () => boolean;
  private failure: string | undefined;
  private flushedLsn = 0;
  private isPacing = false;
  private isClosed = false;

  /** @param isInDoubt whether another member may have taken over */
  constructor(server: ServerProcess, reign: Reign, isInDoubt: () => boolean) {
    this.server = server;
    this.reign = reign;
    this.isInDoubt = isInDoubt;
  }

  /** Why a backlog grows unchecked, if it does. */
  get problem(): string | undefined {
    return this.isBehind(PACING.writersBytes) ? this.failure : undefined;
  }

  readonly sawFlushed = (lsn: number): void => {
    this.flushedLsn = lsn;
    if (this.isPacing || !this.isBehind(PACING.writersBytes)) return;
    this.isPacing = true;
    void this.server
      .withConnection((connection) => this.pace(connection), BEYOND_MAX_CONNECTIONS)
      .catch(({ message }: Error) => {
        this.failure = `a bulk load delays all answers, and cannot be slowed: ${message}`;
        return sleep(WATCH_MS);
      })
      .then(() => {
        this.isPacing = false;
      });
  };

  close(): void {
    this.isClosed = true;
  }

  private isBehind(byBytes: number): boolean {
    const { acceptedLsn } = this.reign;
    return !this.isClosed && acceptedLsn > 0 && this.flushedLsn - acceptedLsn > byBytes;
  }

  /** Resolves when the log has kept up for a while. */
  private async pace(connection: SqlConnection): Promise<void> {
    const paused = new PausedProcesses(this.server.directory.programs.account, () => connection.close());
    let culprits: string[] = [];
    let behindAtMs = performance.now();
    // The query below may wait for a lock of a paused process, so a timer gives the slices.
    const timer = setInterval(() => {
      if (this.isBehind(PACING.writersBytes)) {
        behindAtMs = performance.now();
        // PG10: a holder of an advisory lock must run in order to end.
        if (this.isInDoubt() || behindAtMs - paused.sinceMs > PACING.pauseMsMax) paused.giveSlice(culprits);
      } else paused.giveSlice(performance.now() - behindAtMs < PACING.slicingMs ? culprits : []);
    }, 2 * PACING.sliceMs);
    try {
      for (; !this.isClosed && performance.now() - behindAtMs < PACING.calmMs; await sleep(POLL_MS)) {
        if (!this.isBehind(PACING.writersBytes)) continue;
        culprits = (await connection.query(LONG_STATEMENTS)).flatMap(([id = '', isWriter]) =>
          isWriter === 't' || paused.ids.includes(id) || this.isBehind(PACING.allBytes) ? id : [],
        );
        paused.add(culprits);
        this.failure = undefined;
      }
    } finally {
      clearInterval(timer);
      paused.close();
    }
  }
}

class PausedProcesses {
  ids: readonly string[] = [];
  /** When they last ran. */
  sinceMs = 0;
  private readonly shell: Writable | undefined;
  /** A killed shell may not have read the orders that resume some of them. */
  private readonly everPaused = new Set<string>();

  constructor(account: SystemAccount | undefined, failed: () => void) {
    const child = spawnWithoutFiles('/bin/sh', ['-c', PAUSER, 'synod-pacer'], {
      cwd: '/',
      env: { PATH: '/usr/bin:/bin' },
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
      uid: account?.uid,
      gid: account?.gid,
    });
    this.shell = child.on('error', failed).stdin?.on('error', failed);
    child.on('exit', (_code, signal) => {
      if (signal !== null) for (const id of this.everPaused) resume(id);
      failed();
    });
  }

  add(ids: readonly string[]): void {
    const all = [...new Set([...this.ids, ...ids])];
    if (this.ids.length === 0) this.sinceMs = performance.now();
    if (all.length > this.ids.length) this.send('pause', all);
  }

  /** Lets them run briefly. Only `stayingIds` are paused again. */
  giveSlice(stayingIds: readonly string[]): void {
    if (this.ids.length === 0) return;
    this.sinceMs = performance.now();
    this.send('slice', stayingIds);
  }

  /** Resumes them all. */
  close(): void {
    this.shell?.end();
  }

  private send(order: 'pause' | 'slice', ids: readonly string[]): void {
    this.ids = ids;
    for (const id of ids) this.everPaused.add(id);
    this.shell?.write(`${order} ${ids.join(' ')}\n`);
  }
}

function resume(id: string): void {
  try {
    process.kill(Number(id), 'SIGCONT');
  } catch {
    // The process has ended.
  }
}
