/**
 * Keeps the removal of packs apart from the writing of backups, with nothing but files. Each side writes its lock and
 * then lists the locks, so at least one sees the other. Several may write at once. In a target that retains its files, a lock is renewed
 * and released by further files.
 */
import { randomBytes } from 'node:crypto';
import { BackupProblem, TargetRefusal } from '../backup-problem.ts';
import type { BackupTarget } from '../targets/backup-target.ts';
import { LOCK_RENEWAL_MS, LOCK_STALE_MS } from './limits.ts';

type Purpose = 'create' | 'prune';

const RELEASED = 'released-';

export class RepositoryLock {
  private readonly target: BackupTarget;
  private readonly name: string;
  /** The name of the file that was written last. */
  private file: string;
  private renewals = 0;
  private timer: NodeJS.Timeout | undefined;
  private renewing: Promise<unknown> = Promise.resolve();
  /** By the wall clock, which also runs while the machine sleeps. */
  private renewedMs = Date.now();
  private hasLapsed = false;

  private constructor(target: BackupTarget, purpose: Purpose) {
    this.target = target;
    this.name = `${purpose}-${randomBytes(8).toString('hex')}`;
    this.file = this.name;
  }

  static async take(target: BackupTarget, purpose: Purpose): Promise<RepositoryLock> {
    const lock = new RepositoryLock(target, purpose);
    await lock.write(lock.file);
    lock.timer = setInterval(() => {
      // `check` fails if renewals fail for too long.
      lock.renewing = lock.renewing.then(() => lock.renew()).catch(() => {});
    }, LOCK_RENEWAL_MS).unref();
    return lock;
  }

  /** Of the file that was written last. */
  get path(): string {
    return `locks/${this.file}`;
  }

  /** Whether another process holds a lock for this purpose. Removes stale locks. */
  async meets(purpose: Purpose): Promise<boolean> {
    const { target, file } = this;
    const files = await target.list('locks');
    const nowMs = files.find(({ name }) => name === file)?.modifiedMs;
    if (nowMs === undefined)
      throw new BackupProblem(`${target.address} has lost the file locks/${file}. Try again`);
    // A lock from the future was left while the clock was wrong.
    const { stale = [], live = [] } = Object.groupBy(files, ({ modifiedMs }) =>
      Math.abs(nowMs - modifiedMs) > LOCK_STALE_MS ? 'stale' : 'live',
    );
    for (const { name } of stale.sort((one, other) => one.modifiedMs - other.modifiedMs))
      if (!(await this.removes(name))) break;
    const names = live.map(({ name }) => name.split('.')[0]!);
    return names.some((name) => name.startsWith(purpose) && !names.includes(RELEASED + name));
  }

  /** @throws BackupProblem if others may have taken the lock for stale */
  check(): void {
    this.hasLapsed ||= Math.abs(Date.now() - this.renewedMs) > LOCK_STALE_MS / 2;
    if (this.hasLapsed)
      throw new BackupProblem(`the lock in ${this.target.address} was not renewed in time. Try again`);
  }

  /** Never rejects. */
  async release(): Promise<void> {
    clearInterval(this.timer);
    await this.renewing;
    // A lock that stays becomes stale.
    if (this.file !== this.name || !(await this.removes(this.file)))
      await this.write(RELEASED + this.name).catch(() => {});
  }

  private async renew(): Promise<void> {
    this.renewals++;
    await this.write(this.file).catch((error) => {
      if (!(error instanceof TargetRefusal)) throw error;
      return this.write(`${this.name}.${this.renewals}`);
    });
  }

  private async write(file: string): Promise<void> {
    const begunMs = Date.now();
    // The content must change, because the S3 target accepts a refused write if the file already has those bytes.
    await this.target.write(`locks/${file}`, Buffer.from(`${this.renewals}`));
    this.check();
    this.renewedMs = begunMs;
    this.file = file;
  }

  private removes(file: string): Promise<boolean> {
    return this.target.remove(`locks/${file}`).then(
      () => true,
      () => false,
    );
  }
}
