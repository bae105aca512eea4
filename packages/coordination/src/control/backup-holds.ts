/**
 * Keeps all members from a kind of work during a backup: from deleting blobs (B3), taking events (F18), or bringing letters (B2).
 * A hold ends by itself if its member does.
 */
import { assert } from '@synod/consensus';
import type { ControlPorts } from './ports.ts';
import { askAll, type Question, question } from './questions.ts';

const QUESTION_MS = 5_000;
const HOLD_MS = 60_000;
const RENEWAL_MS = HOLD_MS / 6;

export interface HoldPorts
  extends Pick<ControlPorts, 'members' | 'reaches' | 'nowMs' | 'sleep' | 'inBackground'> {
  /** The members of the cluster. */
  listed(): Promise<readonly { readonly id: string }[]>;
}

/** Also the name of its question. */
export type HeldWork = 'hold-blobs' | 'hold-events' | 'hold-letters';

export class BackupHolds {
  /** `forMs` 0 ends the hold. */
  private readonly question: Question<{ readonly id: string; readonly forMs: number }, void>;
  private readonly ports: HoldPorts;
  /** By id: when it ends. */
  private readonly endsMs = new Map<string, number>();
  private readonly underWay = new Set<Promise<unknown>>();

  constructor(ports: HoldPorts, work: HeldWork) {
    this.ports = ports;
    this.question = question(work, QUESTION_MS);
    ports.members.serve(this.question, async ({ id, forMs }) => {
      this.endsMs.set(id, ports.nowMs() + forMs);
      await Promise.allSettled(this.underWay);
    });
  }

  get isHeld(): boolean {
    for (const [id, endMs] of this.endsMs) if (endMs <= this.ports.nowMs()) this.endsMs.delete(id);
    return this.endsMs.size > 0;
  }

  /** Runs work for whose end a new hold waits. Begin it in the turn in which `isHeld` was false. */
  async counted<Result>(work: () => Promise<Result>): Promise<Result> {
    assert(this.endsMs.size === 0, 'no work begins during a hold');
    const working = work();
    this.underWay.add(working);
    return await working.finally(() => this.underWay.delete(working));
  }

  /**
   * Resolves when the members that answer have the hold.
   * @param id unique in the cluster
   */
  async hold(id: string, ended: Promise<unknown>): Promise<void> {
    const { ports } = this;
    const tell = async (forMs: number) => askAll(ports, await ports.listed(), this.question, { id, forMs });
    const told = tell(HOLD_MS);
    const renew = async (): Promise<void> => {
      const isEnded = ended.then(() => true);
      await told;
      while (!(await Promise.race([isEnded, ports.sleep(RENEWAL_MS)]))) await tell(HOLD_MS);
      await tell(0);
    };
    ports.inBackground(renew());
    await told;
  }
}
