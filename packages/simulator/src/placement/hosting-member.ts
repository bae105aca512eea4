/** A member that keeps copies of other groups beside group 0, on the same disk and links. It stands for the server's `HostedGroups`. */
import { GROUP_ZERO, type GroupNumber, type Lane, type MemberId } from '@synod/consensus';
import {
  type CoordinationMember,
  type CoordinationMemberParts,
  DEFAULT_LEADER_RANK,
  placementsModule,
} from '@synod/coordination';
import type { GroupsReport } from '@synod/coordination/service/groups-view.ts';
import { SimulatedMember } from '../members/simulated-member.ts';
import type { ClusterLedger } from './cluster-ledger.ts';
import { SimulatedCopy, type StoredCopy } from './simulated-copy.ts';

/** What the hosts of a world share. */
export interface HostedWorld {
  /** Of all groups that the members were ever told to keep. It grows. */
  readonly names: readonly string[];
  readonly ledger: ClusterLedger;
}

export class HostingMember extends SimulatedMember {
  /** By name. They outlast a life. */
  readonly stores = new Map<string, StoredCopy>();
  /** By name, of the running life. */
  readonly copies = new Map<string, SimulatedCopy>();
  /** By group: its connections bring nothing until then, while those of other groups work. */
  readonly deafUntilMs = new Map<number, number>();
  private readonly hosted: () => HostedWorld;
  /** Undefined until this life may open groups. */
  private cluster: CoordinationMember | undefined;
  private lifeParts: CoordinationMemberParts | undefined;

  constructor(hosted: () => HostedWorld, ...parts: ConstructorParameters<typeof SimulatedMember>) {
    super(...parts);
    this.hosted = hosted;
  }

  report(): GroupsReport {
    const copies = [...this.copies];
    return {
      zone: this.zone || undefined,
      isWitness: false,
      isFull: Number.isFinite(this.disk.capacityBytes),
      rank: DEFAULT_LEADER_RANK,
      leads: Object.fromEntries(copies.flatMap(([name, { lead }]) => (lead ? [[name, lead]] : []))),
      down: copies.flatMap(([name, { isDown }]) => (isDown ? name : [])),
    };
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
    this.stores.clear();
    for (const { stores } of this.hosted().ledger.groups.values()) stores.delete(this.id);
  }

  protected override createLife(parts: CoordinationMemberParts): CoordinationMember {
    this.lifeParts = parts;
    const need = (member: string): boolean => this.needs(parts, member);
    return super.createLife({
      ...parts,
      otherGroups: { need, dependOn: need, objectToRemoval: (_member, done) => done(undefined) },
    });
  }

  protected override published(): void {
    this.cluster = this.life;
    const defer = this.deferOfThisLife();
    this.life!.machine.state(placementsModule).listeners.add(() => defer(() => this.review()));
  }

  protected override tick(): void {
    super.tick();
    this.review();
    for (const copy of this.copies.values()) copy.tick();
  }

  protected override endLife(): void {
    super.endLife();
    this.cluster = undefined;
    for (const copy of this.copies.values()) copy.abandon();
    this.copies.clear();
  }

  private review(): void {
    const { cluster } = this;
    if (cluster === undefined) return;
    const { names, ledger } = this.hosted();
    for (const name of names) {
      if (!this.copies.has(name))
        this.copies.set(
          name,
          new SimulatedCopy({
            name,
            host: this,
            cluster,
            ledger,
            seed: this.seed,
            settings: this.lifeParts!,
            later: (delayMs, job) => this.later(delayMs, job),
            newBackend: () => this.newBackend(),
          }),
        );
      this.copies.get(name)!.review();
    }
  }

  /** H4. For a group on every member the ledger answers, since the server's answer rests on checks of health that do not run here. */
  private needs({ machine }: CoordinationMemberParts, member: string): boolean {
    return this.hosted().ledger.living.some(
      (group) =>
        machine.state(placementsModule).of(group.name)?.holders.includes(member) ?? group.takesPart(member),
    );
  }
}
