/** A share of a backup that a worker gives. It is captured right after group 0, while the holds of all shares are still in force. */

import type { RemoteCalls } from '../../engine/threads/call-channel.ts';
import type { BackupShare, BackupUnderWay, CapturedPart, PartRun } from '../../host/contract/backup.ts';
import { BackupProblem } from '../../services/backup/backup-problem.ts';
import type { BackupReply, WorkerCalls } from './worker-calls.ts';

export class RemoteShare implements BackupShare {
  private readonly worker: RemoteCalls<WorkerCalls>;
  private readonly id: number;
  private readonly capability: string;
  private readonly underWay: BackupUnderWay;
  private known: readonly string[] = [];

  constructor(worker: RemoteCalls<WorkerCalls>, id: number, capability: string, underWay: BackupUnderWay) {
    this.worker = worker;
    this.id = id;
    this.capability = capability;
    this.underWay = underWay;
    // A worker that has ended holds nothing of the backup.
    underWay.ended.addEventListener('abort', () => void worker.backupEnd(id).catch(() => {}));
    void this.learnGroups();
  }

  /** As of the last call. A backup asks again and again while it waits for a group. */
  groups(): readonly string[] {
    void this.learnGroups();
    return this.known;
  }

  async quiet(): Promise<void> {
    await this.reply(this.worker.backupStep(this.id, 'quiet'));
  }

  async prepare(): Promise<readonly string[]> {
    const withoutQuorum = await this.reply(this.worker.backupStep(this.id, 'prepare'));
    await this.learnGroups();
    return withoutQuorum;
  }

  /** The worker waits for its own moment. */
  obstacle(): undefined {
    return undefined;
  }

  async capture(): Promise<CapturedPart[]> {
    const heads = await this.reply(this.worker.backupCapture(this.id, this.known));
    return heads.map((head, part) => ({ ...head, runs: () => this.runs(part) }));
  }

  private async learnGroups(): Promise<void> {
    const { worker, id, capability, underWay } = this;
    if (!underWay.ended.aborted)
      this.known = await worker.backupGroups(id, capability, underWay.takesStored).catch(() => []);
  }

  private async *runs(part: number): AsyncGenerator<PartRun> {
    for (;;) {
      const run = await this.reply(this.worker.backupRun(this.id, part));
      if (run === undefined) return;
      yield { stamp: run.stamp, read: () => this.pieces() };
    }
  }

  private async *pieces(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const piece = await this.reply(this.worker.backupPiece(this.id));
      if (piece === undefined) return;
      yield piece;
    }
  }

  private async reply<Output>(call: Promise<BackupReply<Output>>): Promise<Output> {
    const { output, lacks } = await call.catch((error: Error) => {
      throw error instanceof BackupProblem ? error : new BackupProblem(`${error.message}. Try again`);
    });
    for (const [what, remedy] of lacks) this.underWay.lacks(what, remedy);
    return output;
  }
}
