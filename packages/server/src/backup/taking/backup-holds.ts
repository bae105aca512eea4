/**
 * Keeps all members from a kind of work during a backup: from deleting blobs (B3), taking events (F18), or bringing letters (B2).
 * A hold ends by itself if its member does.
 */
import { randomUUID } from 'node:crypto';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';

const QUESTION_MS = 5_000;
const HOLD_MS = 60_000;

interface BackupHold {
  readonly id: string;
  /** 0 ends it. */
  readonly forMs: number;
}

export class BackupHolds {
  private readonly question: string;
  private readonly host: Host;
  /** By id: when it ends. */
  private readonly endsMs = new Map<string, number>();
  private readonly underWay = new Set<Promise<unknown>>();

  constructor(host: Host, question: 'hold-blobs' | 'hold-events' | 'hold-letters') {
    this.host = host;
    this.question = question;
    host.members.serve(question, async ({ id, forMs }: BackupHold) => {
      this.endsMs.set(id, performance.now() + forMs);
      await Promise.allSettled(this.underWay);
    });
  }

  get isHeld(): boolean {
    for (const [id, endMs] of this.endsMs) if (endMs <= performance.now()) this.endsMs.delete(id);
    return this.endsMs.size > 0;
  }

  /** Runs work for whose end a new hold waits. Begin it in the turn in which `isHeld` was false. */
  async counted<Result>(work: () => Promise<Result>): Promise<Result> {
    const working = work();
    this.underWay.add(working);
    return await working.finally(() => this.underWay.delete(working));
  }

  /** Resolves when the members that answer have the hold. */
  async holdUntil(ended: AbortSignal): Promise<void> {
    ended.throwIfAborted();
    const { members, service, reaches } = this.host;
    const id = randomUUID();
    const tell = async (forMs: number): Promise<unknown> => {
      const reached = (await membersOf(service)).filter((member) => reaches(member.id));
      return Promise.allSettled(
        reached.map((member) => members.ask(member.id, this.question, { id, forMs }, QUESTION_MS)),
      );
    };
    const timer = setInterval(tell, HOLD_MS / 6, HOLD_MS).unref();
    ended.addEventListener('abort', () => {
      clearInterval(timer);
      void tell(0);
    });
    await tell(HOLD_MS);
  }
}
