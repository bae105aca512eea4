/** Asks the members about their groups. At the leader of group 0, it takes the planner's steps (docs/internals/spec/placement.md). */
import { type MemberId, memberId } from '@synod/consensus';
import { MEMBER_CALLER, type PlacementCommand, placementsModule } from '@synod/coordination';
import {
  dueGroups,
  type GroupsReport,
  type GroupsView,
  viewGroups,
} from '@synod/coordination/service/groups-view.ts';
import { NEAR_FACTOR } from '../disk/limits.ts';
import type { GroupSurroundings } from '../groups/group-surroundings.ts';
import type { HostedGroups } from '../groups/hosted-groups.ts';
import type { MemberCalls } from '../host/member-calls.ts';
import type { MemberConfig } from '../host/member-config.ts';

const REPORT_QUESTION = 'groups-report';
const HAND_OVER_QUESTION = 'groups-hand-over';
const ANSWER_MS = 2_000;
/** The pause after a round, by its step. A change of the placements or the members ends it. */
const PAUSE_MS = { move: 0, excuse: 0, handOver: 200, wait: 1_000, none: 10_000 } as const;

export class GroupPlacer {
  private readonly around: GroupSurroundings;
  private readonly groups: HostedGroups;
  private readonly members: MemberCalls;
  private dueMs = 0;
  /** What the last round began with. */
  private seen = '';
  private isInRound = false;

  constructor(
    around: GroupSurroundings,
    groups: HostedGroups,
    members: MemberCalls,
    config: Pick<MemberConfig, 'zone' | 'isWitness'>,
  ) {
    this.around = around;
    this.groups = groups;
    this.members = members;
    members.serve(REPORT_QUESTION, () => this.report(config));
    members.serve<{ name: string; to: MemberId }>(HAND_OVER_QUESTION, ({ name, to }) => {
      const { placement, replica } = groups.partsOf(name) ?? {};
      if (placement?.successors().includes(to)) replica?.transferLeadership(to);
    });
  }

  tick(): void {
    const { cluster, settings, log } = this.around;
    if (this.isInRound || cluster.knownLeader !== settings.id || this.groups.placeable.length === 0) return;
    const due = dueGroups(cluster.machine, this.groups.placeable);
    if (due.length === 0) return;
    const placements = cluster.machine.state(placementsModule);
    const editions = due.map((name) => [placements.of(name)?.edition, placements.copiesOf(name)]);
    const seen = [due, editions, placements.takers().map(({ id }) => id)].join();
    if (seen === this.seen && performance.now() < this.dueMs) return;
    this.seen = seen;
    this.isInRound = true;
    void this.round()
      .catch(({ stack }: Error) => {
        log.error('groups could not be placed', { error: stack });
        return PAUSE_MS.none;
      })
      .then((pauseMs) => {
        this.dueMs = performance.now() + pauseMs;
        this.isInRound = false;
      });
  }

  async look(): Promise<GroupsView> {
    const { machine } = this.around.cluster;
    const members = [...machine.directory.list(), ...machine.directory.leaving()];
    const reports = new Map<string, GroupsReport>();
    await Promise.all(
      members.map(async ({ id }) => {
        if (!this.around.reaches(memberId(id))) return;
        await this.members.ask<GroupsReport>(id, REPORT_QUESTION, {}, ANSWER_MS).then(
          (report) => reports.set(id, report),
          () => {},
        );
      }),
    );
    return viewGroups(machine, this.groups.placeable, reports);
  }

  /** @returns the pause until the next one */
  private async round(): Promise<number> {
    const { cluster, settings, log } = this.around;
    const { hosts, step } = await this.look();
    if (step === undefined || cluster.knownLeader !== settings.id) return PAUSE_MS.none;
    const nameOf = (id: string): string => hosts.find((host) => host.id === id)?.name ?? id;
    if (step.kind === 'handOver') {
      const { name, from, to, reason } = step;
      log.info('moves the leader of a group', { group: name, from: nameOf(from), to: nameOf(to), reason });
      await this.members.ask(from, HAND_OVER_QUESTION, { name, to }, ANSWER_MS).catch(() => {});
    } else if (step.kind !== 'wait') {
      const module = 'placements';
      const isDone = await this.submit(
        step.kind === 'move' ? { ...step, module } : { ...step, module, kind: 'confirm' },
      );
      if (!isDone) return PAUSE_MS.wait;
      if (step.kind === 'move')
        log.info('places a group', { group: step.name, hosts: step.target.map(nameOf), reason: step.reason });
    }
    return PAUSE_MS[step.kind];
  }

  private submit(command: PlacementCommand): Promise<boolean> {
    return new Promise((resolve) =>
      this.around.cluster.service.submitTo(
        placementsModule,
        command,
        { complete: (result) => resolve(result.kind === 'placementChanged' && result.isDone) },
        MEMBER_CALLER,
      ),
    );
  }

  private report({ zone, isWitness }: Pick<MemberConfig, 'zone' | 'isWitness'>): GroupsReport {
    const { groups } = this;
    const { disk, cluster } = this.around;
    const leads = groups.hosted.flatMap((name) => {
      const { replica, placement } = groups.partsOf(name) ?? {};
      const status = replica?.status();
      if (status?.role !== 'leader') return [];
      const { epoch, membership } = status;
      return [
        [name, { epoch, voters: membership.voters, successors: placement?.successors() ?? [] }] as const,
      ];
    });
    return {
      zone,
      isWitness: isWitness === true,
      isFull: disk.ownFigures.some(({ freeBytes, floorBytes }) => freeBytes < NEAR_FACTOR * floorBytes),
      rank: cluster.voterReports.rank,
      leads: Object.fromEntries(leads),
      down: groups.hosted.filter((name) => groups.faultOf(name) !== undefined),
    };
  }
}
