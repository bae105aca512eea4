/** Asks the members about their groups. At the leader of group 0, it takes the planner's steps (docs/internals/spec/placement.md). */
import { type MemberId, memberId } from '@synod/consensus';
import { MEMBER_CALLER, type PlacementCommand, placementsModule } from '@synod/coordination';
import { dueGroups } from '@synod/coordination/service/copy-steps.ts';
import type { GroupsReport, GroupsView } from '@synod/coordination/service/groups-view.ts';
import { NEAR_FACTOR } from '../disk/limits.ts';
import type { GroupSurroundings } from '../groups/group-surroundings.ts';
import type { MemberGroups } from '../groups/member-groups.ts';
import type { MemberQuestions } from '../host/member-calls.ts';
import type { MemberConfig } from '../host/member-config.ts';

const REPORT_QUESTION = 'groups-report';
const HAND_OVER_QUESTION = 'groups-hand-over';
const ANSWER_MS = 2_000;
/** The pause after a round, by its step. A change of the placements or the members ends it. */
const PAUSE_MS = { move: 0, excuse: 0, handOver: 200, wait: 1_000, none: 10_000 } as const;

export class GroupPlacer {
  private readonly around: GroupSurroundings;
  private readonly groups: MemberGroups;
  private readonly members: MemberQuestions;
  private readonly leads: () => boolean;
  private dueMs = 0;
  /** What the last round began with. */
  private seen = '';
  private isInRound = false;

  constructor(
    around: GroupSurroundings,
    groups: MemberGroups,
    members: MemberQuestions,
    config: Pick<MemberConfig, 'zone' | 'isWitness'>,
    leads: () => boolean,
  ) {
    this.leads = leads;
    this.around = around;
    this.groups = groups;
    this.members = members;
    members.serve(REPORT_QUESTION, () => this.report(config));
    members.serve<{ name: string; to: MemberId }>(HAND_OVER_QUESTION, ({ name, to }) =>
      groups.handOver(name, to),
    );
  }

  tick(): void {
    const { cluster, log } = this.around;
    if (this.isInRound || !this.leads()) return;
    const due = dueGroups(cluster.machine, this.groups.placeable());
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
    const { viewGroups } = await import('@synod/coordination/service/groups-view.ts');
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
    return viewGroups(machine, this.groups.placeable(), reports);
  }

  /** @returns the pause until the next one */
  private async round(): Promise<number> {
    const { log } = this.around;
    const { hosts, step } = await this.look();
    if (step === undefined || !this.leads()) return PAUSE_MS.none;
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

  private async report({ zone, isWitness }: Pick<MemberConfig, 'zone' | 'isWitness'>): Promise<GroupsReport> {
    const { disk, cluster } = this.around;
    await this.groups.refresh();
    const copies = this.groups.copies();
    const leads = copies.flatMap(({ name, status, successors }) =>
      status?.role === 'leader'
        ? [[name, { epoch: status.epoch, voters: status.membership.voters, successors }] as const]
        : [],
    );
    return {
      zone,
      isWitness: isWitness === true,
      isFull: disk.ownFigures.some(({ freeBytes, floorBytes }) => freeBytes < NEAR_FACTOR * floorBytes),
      rank: cluster.voterReports.rank,
      leads: Object.fromEntries(leads),
      down: copies.flatMap(({ name, fault }) => (fault === undefined ? [] : name)),
    };
  }
}
