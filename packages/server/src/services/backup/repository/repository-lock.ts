/**
 * Keeps the removal of packs apart from the writing of backups, with nothing but files. Each side writes its lock and
 * then lists the locks, so at least one sees the other. Several may write at once.
 */
import { randomBytes } from 'node:crypto';
import { BackupProblem } from '../backup-problem.ts';
import type { BackupTarget } from '../targets/backup-target.ts';
import { LOCK_RENEWAL_MS, LOCK_STALE_MS } from './limits.ts';

type Purpose = 'create' | 'prune';

export class RepositoryLock {
  private readonly target: BackupTarget;
  private readonly name: string;
  private timer: NodeJS.Timeout | undefined;
  private renewing: Promise<unknown> = Promise.resolve();
  /** By the wall clock, which also runs while the machine sleeps. */
  private renewedMs = Date.now();
  private hasLapsed = false;

  private constructor(target: BackupTarget, purpose: Purpose) {
    this.target = target;
    this.name = `${purpose}-${randomBytes(8).toString('hex')}`;
  }

  static async take(target: BackupTarget, purpose: Purpose): Promise<RepositoryLock> {
    const lock = new RepositoryLock(target, purpose);
    await lock.renew();
    lock.timer = setInterval(() => {
      lock.renewing = lock.renewing.then(() => lock.renew()).catch(() => {});
    }, LOCK_RENEWAL_MS).unref();
    return lock;
  }

  /** Whether another process holds a lock for this purpose. Removes stale locks. */
  async meets(purpose: Purpose): Promise<boolean> {
    const locks = await this.target.list('locks');
    const nowMs = locks.find(({ name }) => name === this.name)?.modifiedMs ?? 0;
    let isMet = false;
    for (const { name, modifiedMs } of locks)
      if (nowMs - modifiedMs > LOCK_STALE_MS) await this.target.remove(`locks/${name}`);
      else isMet ||= name.startsWith(purpose);
    return isMet;
  }

  /** @throws BackupProblem if others may have taken the lock for stale */
  check(): void {
    this.hasLapsed ||= Date.now() - this.renewedMs > LOCK_STALE_MS / 2;
    if (this.hasLapsed)
      throw new BackupProblem(`the lock in ${this.target.address} was not renewed in time. Try again`);
  }

  async release(): Promise<void> {
    clearInterval(this.timer);
    await this.renewing;
    // A lock that stays becomes stale.
    await this.target.remove(`locks/${this.name}`).catch(() => {});
  }

  private async renew(): Promise<void> {
    const begunMs = Date.now();
    await this.target.write(`locks/${this.name}`, new Uint8Array());
    this.check();
    this.renewedMs = begunMs;
  }
}
