/** Makes this member's copy of one group follow the placement: opens it, serves from it, and gives it up (docs/internals/spec/placement.md). */
import { hash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { MemberId } from '@synod/consensus';
import {
  groupsModule,
  hostsGroup,
  isEverywhere,
  MEMBER_CALLER,
  nextCopyStep,
  type OwnCopy,
  type OwnCopyStep,
  type Placement,
  placementsModule,
} from '@synod/coordination';
import type { GroupSurroundings } from './group-surroundings.ts';
import {
  type GroupState,
  type PlacedGroup,
  type PlacedGroupOptions,
  type ServedCopy,
  VACATE_MS,
} from './groups-api.ts';

export interface CopyPorts {
  /** As `Groups.openState`. */
  open(calledOff: AbortSignal): Promise<GroupState | undefined>;
  catchUp(): Promise<boolean>;
  hosts(): MemberId[];
  /** Closes the group, and deletes the store. */
  giveUp(): Promise<void>;
}

export class PlacedCopy implements PlacedGroup {
  readonly listeners = new Set<() => void>();
  private readonly options: PlacedGroupOptions;
  private readonly around: GroupSurroundings;
  private readonly ports: CopyPorts;
  /** Defined from the beginning of an opening until the group has closed. */
  private holding: AbortController | undefined;
  private state: GroupState | undefined;
  private served: { readonly copy: ServedCopy; readonly ending: AbortController } | undefined;
  /** False once the store is known to be deleted. */
  private mayHaveStore = true;
  private work: Promise<void> | undefined;
  private toldHosts = '';
  private isEnded = false;

  constructor(options: PlacedGroupOptions, around: GroupSurroundings, ports: CopyPorts) {
    this.options = options;
    this.around = around;
    this.ports = ports;
  }

  get hasPlacement(): boolean {
    return this.placement !== undefined;
  }

  get isHost(): boolean {
    return hostsGroup(this.around.cluster.machine, this.own);
  }

  get hosts(): MemberId[] {
    const { machine } = this.around.cluster;
    return this.placement !== undefined || isEverywhere(machine, this.options.name) ? this.ports.hosts() : [];
  }

  get route(): MemberId[] {
    const { settings, cluster, reaches } = this.around;
    // A witness publishes no address for clients.
    const serves = (id: MemberId): boolean => cluster.machine.directory.member(id)?.clientUrls.length !== 0;
    return this.hosts
      .filter((id) => id !== settings.id && reaches(id) && serves(id))
      .map((id) => ({ id, rank: hash('md5', `${this.options.name} ${settings.id} ${id}`) }))
      .sort((a, b) => (a.rank < b.rank ? -1 : 1))
      .map(({ id }) => id);
  }

  /** The group was dropped, and is closed here. */
  get isOver(): boolean {
    return this.isDropped && !this.mayHaveStore && this.toldHosts === '';
  }

  /** Call it only when this member has applied all of group 0 that it had applied before its start. */
  review(): void {
    if (this.isEnded) return;
    const hosts = this.hosts.join();
    if (hosts !== this.toldHosts) {
      this.toldHosts = hosts;
      for (const listener of this.listeners) listener();
    }
    while (this.work === undefined) {
      const step = nextCopyStep(this.around.cluster.machine, this.own);
      if (step === undefined) return;
      if (step.kind === 'open') void this.open();
      else if (step.kind === 'serve') this.serve(this.state!);
      else if (step.kind === 'confirm') this.begin(this.confirm(step));
      else this.begin(step.kind === 'vacate' ? this.vacate(this.served!) : this.giveUp());
    }
  }

  /** The member stops, and closes the group itself. */
  async end(): Promise<void> {
    this.isEnded = true;
    this.served?.ending.abort();
    if (this.holding === undefined) await this.work;
  }

  private get placement(): Placement | undefined {
    return this.around.cluster.machine.state(placementsModule).of(this.options.name);
  }

  private get isDropped(): boolean {
    return this.around.cluster.machine.state(groupsModule).isDropped(this.options.name);
  }

  private get own(): OwnCopy {
    const { options, around, holding, state, served, mayHaveStore } = this;
    const phase = served ? 'serving' : state ? 'open' : holding ? 'opening' : 'closed';
    return { name: options.name, member: around.settings.id, phase, mayHaveStore };
  }

  private begin(work: Promise<unknown>): void {
    this.work = work.then(
      () => {
        this.work = undefined;
        this.review();
      },
      // The next review, within a second, tries again.
      ({ message }: Error) => {
        this.work = undefined;
        this.around.log.error('a copy could not follow its placement', {
          group: this.options.name,
          error: message,
        });
      },
    );
  }

  private async open(): Promise<void> {
    const holding = new AbortController();
    this.holding = holding;
    this.mayHaveStore = true;
    const state = await this.ports.open(holding.signal);
    const closed = (): void => {
      if (this.holding !== holding) return;
      this.holding = undefined;
      this.state = undefined;
      this.served = undefined;
      setImmediate(() => this.review());
    };
    if (state === undefined || state.closing.aborted || holding.signal.aborted) return closed();
    state.closing.addEventListener('abort', closed);
    this.state = state;
    this.review();
  }

  private serve(state: GroupState): void {
    const ending = new AbortController();
    const closing = AbortSignal.any([state.closing, ending.signal]);
    this.served = { copy: this.options.serve({ ...state, closing }), ending };
  }

  private async vacate({ copy, ending }: NonNullable<PlacedCopy['served']>): Promise<void> {
    try {
      await Promise.race([copy.vacate(), delay(VACATE_MS, undefined, { ref: false })]);
    } finally {
      this.served = undefined;
      ending.abort();
    }
  }

  private async giveUp(): Promise<void> {
    this.holding?.abort();
    this.holding = undefined;
    this.state = undefined;
    await this.ports.giveUp();
    this.mayHaveStore = false;
  }

  /** Until it has succeeded, each review tries again. */
  private async confirm({ edition, mustCatchUp }: Extract<OwnCopyStep, { kind: 'confirm' }>): Promise<void> {
    const { cluster, settings } = this.around;
    const { name, member } = this.own;
    const command = { module: 'placements', kind: 'confirm', name, edition, member } as const;
    const submit = () =>
      new Promise<{ kind: string }>((complete) =>
        cluster.service.submit(command, { complete }, MEMBER_CALLER),
      );
    const isReady = !mustCatchUp || (await this.ports.catchUp());
    if (!isReady || (await submit()).kind !== 'placementChanged') await delay(settings.tickMs);
  }
}
