/** A group with a placement as its capability sees it: its hosts, the way to them, and the copy that this member serves. */

import { hash } from 'node:crypto';
import type { MemberId } from '@synod/consensus';
import { groupsModule, hostsGroup, isEverywhere, placementsModule } from '@synod/coordination';
import { type CopyPorts, PlacedCopy } from '@synod/coordination/control/placed-copy.ts';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import type { GroupParts } from './group-parts.ts';
import type { GroupState, PlacedGroup, PlacedGroupOptions, ServedCopy } from './groups-api.ts';

/** See `ServedCopy.vacate`. */
const VACATE_MS = 5_000;

export interface KeptGroupPorts extends Pick<CopyPorts, 'catchUp' | 'giveUp'> {
  /** As `Groups.openState`. */
  open(calledOff: AbortSignal): Promise<GroupState | undefined>;
  hosts(): MemberId[];
}

export class KeptGroup implements PlacedGroup {
  readonly listeners = new Set<() => void>();
  private readonly options: PlacedGroupOptions;
  private readonly around: GroupParts;
  private readonly ports: KeptGroupPorts;
  private readonly copy: PlacedCopy;
  /** These three are of the latest opening. */
  private holding: AbortController | undefined;
  private state: GroupState | undefined;
  private served: { readonly copy: ServedCopy; readonly ending: AbortController } | undefined;
  private toldHosts = '';

  constructor(options: PlacedGroupOptions, around: GroupParts, ports: KeptGroupPorts) {
    this.options = options;
    this.around = around;
    this.ports = ports;
    this.copy = new PlacedCopy({
      ...NODE_RUNTIME,
      name: options.name,
      cluster: around.cluster,
      log: around.log,
      tickMs: around.settings.tickMs,
      open: (events) => void this.open(events),
      serve: () => this.serve(),
      vacate: () => this.vacate(),
      catchUp: ports.catchUp,
      giveUp: () => {
        this.holding?.abort();
        this.state = undefined;
        return ports.giveUp();
      },
    });
  }

  get hasPlacement(): boolean {
    return this.around.cluster.machine.state(placementsModule).of(this.options.name) !== undefined;
  }

  get isHost(): boolean {
    return hostsGroup(this.around.cluster.machine, this.copy);
  }

  get hosts(): MemberId[] {
    return this.hasPlacement || isEverywhere(this.around.cluster.machine, this.options.name)
      ? this.ports.hosts()
      : [];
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
    const isDropped = this.around.cluster.machine.state(groupsModule).isDropped(this.options.name);
    return isDropped && !this.copy.mayHaveStore && this.toldHosts === '';
  }

  /** See `PlacedCopy.review`. */
  review(): void {
    if (this.copy.isEnded) return;
    this.tellOfHosts();
    this.copy.review();
  }

  /** The member stops, and closes the group itself. */
  async end(): Promise<void> {
    this.copy.isEnded = true;
    this.served?.ending.abort();
    if (this.copy.phase === 'closed') await this.copy.work;
  }

  private tellOfHosts(): void {
    const hosts = this.hosts.join();
    if (hosts === this.toldHosts) return;
    this.toldHosts = hosts;
    for (const listener of this.listeners) listener();
  }

  private async open({ opened, closed }: Parameters<CopyPorts['open']>[0]): Promise<void> {
    const holding = new AbortController();
    this.holding = holding;
    this.state = undefined;
    this.served = undefined;
    const state = await this.ports.open(holding.signal);
    if (state === undefined || state.closing.aborted || holding.signal.aborted) return closed();
    state.closing.addEventListener('abort', closed);
    this.state = state;
    opened();
  }

  private serve(): void {
    const state = this.state!;
    const ending = new AbortController();
    const closing = AbortSignal.any([state.closing, ending.signal]);
    this.tellOfHosts();
    this.served = { copy: this.options.serve({ ...state, closing }), ending };
  }

  private async vacate(): Promise<void> {
    const { copy, ending } = this.served!;
    this.tellOfHosts();
    try {
      await UNREF.withTimeout(copy.vacate(), VACATE_MS, 'vacating').catch(ignoreTimeout);
    } finally {
      this.served = undefined;
      ending.abort();
    }
  }
}
