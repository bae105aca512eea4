/** Makes this member's copy of one group follow the placement: opens it, serves from it, and gives it up (docs/internals/spec/placement.md). */
import { assert } from '@synod/consensus';
import { placementsModule } from '../groups/placements-module.ts';
import type { CoordinationMember } from '../member/coordination-member.ts';
import { nextCopyStep, type OwnCopy, type OwnCopyStep } from '../service/copy-steps.ts';
import type { CoordinationService } from '../service/service-api.ts';
import { rethrowBug } from '../waiting/tasks.ts';
import { type ControlLog, type ControlRuntime, submit } from './ports.ts';

export interface CopyPorts extends Pick<ControlRuntime, 'sleep' | 'inBackground'> {
  readonly name: string;
  /** Group 0. */
  readonly cluster: Pick<CoordinationMember, 'machine'> & { readonly service: CoordinationService };
  readonly log: ControlLog;
  readonly tickMs: number;
  /** Calls `opened` when the member has the state, and `closed` when the group has closed or could not open. */
  open(events: { opened(): void; closed(): void }): void;
  serve(): void;
  /** Sends the clients away. */
  vacate(): Promise<void>;
  catchUp(): Promise<boolean>;
  /** Closes the group, and deletes the store. The journal stays (H3). */
  giveUp(): Promise<void>;
}

export class PlacedCopy implements OwnCopy {
  readonly name: string;
  readonly member: string;
  phase: OwnCopy['phase'] = 'closed';
  mayHaveStore = true;
  /** The step under way. */
  work: Promise<void> | undefined;
  /** The member stops, and closes the group itself. */
  isEnded = false;
  private readonly ports: CopyPorts;
  /** Rises with each opening and each giving up. The events of an earlier opening do not count. */
  private openings = 0;

  constructor(ports: CopyPorts) {
    this.ports = ports;
    this.name = ports.name;
    this.member = ports.cluster.service.memberId;
  }

  /** Call it only when this member has applied all of group 0 that it had applied before its start. */
  review(): void {
    while (this.work === undefined && !this.isEnded) {
      const step = nextCopyStep(this.ports.cluster.machine, this);
      if (step === undefined) return;
      if (step.kind === 'open') this.open();
      else if (step.kind === 'serve') this.serve();
      else if (step.kind === 'confirm') this.begin(this.confirm(step));
      else this.begin(step.kind === 'vacate' ? this.vacate() : this.giveUp());
    }
  }

  private begin(work: Promise<unknown>): void {
    this.work = work.then(
      () => {
        this.work = undefined;
        this.review();
      },
      // The next review tries again.
      (error: Error) => {
        rethrowBug(error);
        this.work = undefined;
        this.ports.log.error('a copy could not follow its placement', {
          group: this.name,
          error: error.message,
        });
      },
    );
    this.ports.inBackground(this.work);
  }

  private open(): void {
    const opening = ++this.openings;
    const enter = (phase: OwnCopy['phase']): boolean => {
      if (opening === this.openings) this.phase = phase;
      return opening === this.openings;
    };
    this.phase = 'opening';
    this.mayHaveStore = true;
    this.ports.open({
      opened: () => enter('open') && this.review(),
      // The group must finish closing first.
      closed: () => enter('closed') && this.ports.inBackground(this.ports.sleep(0).then(() => this.review())),
    });
  }

  private serve(): void {
    this.ports.serve();
    this.phase = 'serving';
  }

  private async vacate(): Promise<void> {
    try {
      await this.ports.vacate();
    } finally {
      if (this.phase === 'serving') this.phase = 'open';
    }
  }

  private async giveUp(): Promise<void> {
    const placement = this.ports.cluster.machine.state(placementsModule).of(this.name);
    assert(!placement?.holders.includes(this.member), 'H4: a holder deletes nothing');
    assert(this.phase !== 'serving', 'a copy sends its clients away before it is given up');
    this.openings++;
    this.phase = 'closed';
    await this.ports.giveUp();
    this.mayHaveStore = false;
  }

  /** Until it has succeeded, each review tries again. */
  private async confirm({ edition, mustCatchUp }: Extract<OwnCopyStep, { kind: 'confirm' }>): Promise<void> {
    const { cluster, catchUp, sleep, tickMs } = this.ports;
    const { name, member } = this;
    const command = { module: 'placements', kind: 'confirm', name, edition, member } as const;
    const isReady = !mustCatchUp || (await catchUp());
    if (!isReady || (await submit(cluster, command)).kind !== 'placementChanged') await sleep(tickMs);
  }
}
