/** A member that runs the production code that operates the cluster, and keeps copies of other groups on the same disk and links. */

import { GROUP_ZERO, type GroupNumber, type Lane, type MemberId, memberId } from '@synod/consensus';
import {
  type CoordinationMember,
  type CoordinationMemberParts,
  groupsModule,
  placementsModule,
} from '@synod/coordination';
import { type MemberCopies, tryWrite } from '@synod/coordination/control/copy-facts.ts';
import type { ObstacleWords } from '@synod/coordination/control/departures.ts';
import { DroppedGroups } from '@synod/coordination/control/dropped-groups.ts';
import { type MemberControl, openControl } from '@synod/coordination/control/member-control.ts';
import type {
  ControlLog,
  ControlPorts,
  ControlRuntime,
  OwnAccount,
} from '@synod/coordination/control/ports.ts';
import { type WaitClock, waitsOn } from '@synod/coordination/waiting/waits.ts';
import { SimulatedMember } from '../members/simulated-member.ts';
import { SimulatedQuestions } from '../members/simulated-questions.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import type { AsyncRun } from '../run/async-run.ts';
import type { GroupWatch } from './running-group.ts';
import { SimulatedCopy, type StoredCopy } from './simulated-copy.ts';

/** What the hosts of a world share. */
export interface HostedWorld {
  readonly hosts: readonly HostingMember[];
  readonly time: AsyncRun;
  /** Of all groups that the members were ever told to keep. It grows. */
  readonly names: readonly string[];
  /** One of them that stays on every member, as that of files does. */
  readonly everywhere?: string;
  /** Undefined: the group is not founded. */
  watchOf(name: string): GroupWatch | undefined;
  /** Sees each line that the code that operates the cluster logs. */
  logged(host: HostingMember, message: string): void;
}

const WORDS: ObstacleWords = { ofFailure: ({ kind }) => kind, ofRemoval: ({ kind }) => kind };
/** The wall clocks begin here. */
const YEAR_2026_MS = 1_767_225_600_000;

export class HostingMember extends SimulatedMember {
  /** By name. They outlast a life. */
  readonly stores = new Map<string, StoredCopy>();
  /** By name, of the running life. */
  readonly copies = new Map<string, SimulatedCopy>();
  /** By group: its connections bring nothing until then, while those of other groups work. */
  readonly deafUntilMs = new Map<number, number>();
  /** From the next start on. */
  isWitness = false;
  wallClockAheadMs = 0;
  /** Of the running life. */
  control: MemberControl | undefined;
  /** This life has caught up, and may open groups. */
  isServing = false;
  readonly log: ControlLog;
  protected readonly hosted: () => HostedWorld;
  private questions: SimulatedQuestions | undefined;
  private dropped: DroppedGroups | undefined;
  private lifeParts: CoordinationMemberParts | undefined;
  private readonly random: SeededRandom;

  constructor(hosted: () => HostedWorld, ...parts: ConstructorParameters<typeof SimulatedMember>) {
    super(...parts);
    this.hosted = hosted;
    this.random = new SeededRandom(this.seed, `control of ${this.place}`);
    const write: ControlLog['info'] = (message, facts) => {
      this.note(`${message} ${facts === undefined ? '' : JSON.stringify(facts)}`);
      hosted().logged(this, message);
    };
    this.log = { info: write, warn: write, error: write };
  }

  /** Its production member in a group. Undefined stands for group 0. */
  memberOf(name: string | undefined): CoordinationMember | undefined {
    return name === undefined ? this.life : this.copies.get(name)?.member;
  }

  /** Whether the transport has a link. */
  isLinkedTo(other: HostingMember): boolean {
    return other.state === 'up' && this.around.network.isLinked(this.place, other.place);
  }

  override receive(from: MemberId, lane: Lane, bytes: Uint8Array, group: GroupNumber = GROUP_ZERO): void {
    if (this.around.queue.nowMs < (this.deafUntilMs.get(group) ?? 0)) return;
    if (group === GROUP_ZERO) super.receive(from, lane, bytes);
    else
      this.run(() => {
        for (const copy of this.copies.values()) copy.receive(group, from, lane, bytes);
      });
  }

  override peerUnreachable(peer: MemberId): void {
    super.peerUnreachable(peer);
    this.run(() => {
      for (const copy of this.copies.values()) copy.peerUnreachable(peer);
    });
  }

  override wipe(): void {
    super.wipe();
    for (const name of this.stores.keys()) this.hosted().watchOf(name)?.stores.delete(this.id);
    this.stores.clear();
  }

  protected override get facts(): SimulatedMember['facts'] {
    return { ...super.facts, clientUrls: this.isWitness ? [] : [this.id] };
  }

  /** `later` decides for how long it lasts. */
  protected runtime(later: SimulatedMember['later']): ControlRuntime {
    const clock: WaitClock = {
      nowMs: () => this.clock.nowMs(),
      wallClockMs: () => YEAR_2026_MS + this.around.queue.nowMs + this.wallClockAheadMs,
      after(delayMs, job) {
        let isDue = true;
        later(delayMs, () => isDue && job());
        return () => (isDue = false);
      },
      random: () => this.random.next(),
      inBackground: this.hosted().time.watch,
    };
    return { ...clock, ...waitsOn(clock) };
  }

  protected override createLife(parts: CoordinationMemberParts): CoordinationMember {
    const { hosts, time } = this.hosted();
    const departures = () => control.departures;
    this.lifeParts = {
      ...parts,
      peers: () =>
        hosts
          .filter((other) => other !== this)
          .map((other) => ({ peer: other.id, connectedSinceMs: this.isLinkedTo(other) ? 0 : undefined })),
    };
    const life = super.createLife({
      ...this.lifeParts,
      otherGroups: {
        need: (id) => departures().need(id),
        dependOn: (id) => departures().dependOn(id),
        objectToRemoval: (id, done) => departures().objectToRemoval(id, done),
      },
    });
    this.questions = new SimulatedQuestions({
      member: this,
      questionsAt: (id) => this.reached(id)?.questions,
      watch: time.watch,
    });
    const control: MemberControl = openControl(this.portsOf(life, this.questions, parts), async () => WORDS);
    this.control = control;
    this.dropped = new DroppedGroups(parts.machine);
    return life;
  }

  protected override published(): void {
    this.isServing = true;
    const defer = this.deferOfThisLife();
    this.life!.machine.state(placementsModule).listeners.add(() => defer(() => this.review()));
  }

  protected override tick(): void {
    super.tick();
    this.review();
    for (const copy of this.copies.values()) copy.tick();
    for (const { name, number } of this.dropped?.deletable() ?? [])
      this.copies.get(name)?.deleteJournal(number);
    this.control?.placer.tick();
  }

  protected override endLife(): void {
    super.endLife();
    this.isServing = false;
    this.control = undefined;
    this.questions?.end();
    this.questions = undefined;
    for (const copy of this.copies.values()) copy.abandon();
    this.copies.clear();
  }

  protected describe(): OwnAccount {
    return { release: '', capabilities: [], flags: {}, findings: [] };
  }

  private reached(id: string): HostingMember | undefined {
    return this.hosted().hosts.find((host) => host.id === id && (host === this || this.isLinkedTo(host)));
  }

  private portsOf(
    cluster: CoordinationMember,
    members: SimulatedQuestions,
    parts: CoordinationMemberParts,
  ): ControlPorts {
    const { tickMs, electionTimeoutTicks, transport } = parts;
    return {
      ...this.runtime((delayMs, job) => this.life === cluster && this.later(delayMs, job)),
      cluster,
      copies: this.memberCopies(cluster),
      members,
      log: this.log,
      zone: this.zone || undefined,
      isWitness: this.isWitness,
      tickMs,
      electionTimeoutMs: electionTimeoutTicks * tickMs,
      reaches: (id) => this.reached(id) !== undefined,
      roundTripMs: (id) => transport.roundTrip?.(memberId(id))?.smoothedMs,
      isDiskNearFloor: () => Number.isFinite(this.disk.capacityBytes),
      describe: async () => this.describe(),
    };
  }

  private memberCopies({ machine }: CoordinationMember): MemberCopies {
    const { names, everywhere } = this.hosted();
    return {
      copies: () => [...this.copies.values()].map((copy) => copy.facts()),
      placeable: () =>
        names.filter((name) => name !== everywhere && !machine.state(groupsModule).isDropped(name)),
      refresh: async () => {},
      catchUp: async (name) => (await this.copies.get(name)?.catchUp()) ?? false,
      tryWrite: (name) => {
        const member = this.memberOf(name);
        if (member !== undefined) tryWrite(member);
      },
      handOver: (name, to) => {
        const member = this.memberOf(name);
        if (member?.placement.successors().includes(to)) member.replica.transferLeadership(to);
      },
    };
  }

  private review(): void {
    if (!this.isServing) return;
    const { names, everywhere } = this.hosted();
    for (const name of names) {
      if (!this.copies.has(name))
        this.copies.set(
          name,
          new SimulatedCopy({
            name,
            isPlaceable: name !== everywhere,
            host: this,
            ports: this.control!.ports,
            watch: () => this.hosted().watchOf(name),
            seed: this.seed,
            settings: this.lifeParts!,
            newBackend: () => this.newBackend(),
          }),
        );
      this.copies.get(name)!.review();
    }
  }
}
