/** Asks the members about their groups. At the leader of group 0, it takes the planner's steps (docs/internals/spec/placement.md). */
import { assert, type MemberId, memberId } from '@synod/consensus';
import { type GroupMove, placementsModule } from '../groups/placements-module.ts';
import { dueGroups } from '../service/copy-steps.ts';
import { type GroupsReport, type GroupsView, viewGroups } from '../service/groups-view.ts';
import { type ControlPorts, submit } from './ports.ts';
import { askAll, question } from './questions.ts';

const GROUPS_REPORT = question<object, GroupsReport>('groups-report', 2_000);
const HAND_OVER = question<{ readonly name: string; readonly to: MemberId }, void>('groups-hand-over', 2_000);
/** The pause after a round, by its step. A change of the placements or the members ends it. */
const PAUSE_MS = { move: 0, excuse: 0, handOver: 200, wait: 1_000, none: 10_000 } as const;

export class Placer {
  private readonly ports: ControlPorts;
  private dueMs = 0;
  /** What the last round began with. */
  private seen = '';
  private isInRound = false;

  constructor(ports: ControlPorts) {
    this.ports = ports;
    ports.members.serve(GROUPS_REPORT, () => this.report());
    ports.members.serve(HAND_OVER, ({ name, to }) => ports.copies.handOver(name, to));
  }

  tick(): void {
    const { cluster, copies, nowMs, inBackground } = this.ports;
    if (this.isInRound || !this.leads) return;
    const due = dueGroups(cluster.machine, copies.placeable());
    if (due.length === 0) return;
    const placements = cluster.machine.state(placementsModule);
    const editions = due.map((name) => [placements.of(name)?.edition, placements.copiesOf(name)]);
    const seen = [due, editions, placements.takers().map(({ id, isLearner }) => [id, isLearner])].join();
    if (seen === this.seen && nowMs() < this.dueMs) return;
    this.seen = seen;
    this.isInRound = true;
    inBackground(
      this.round().then((pauseMs) => {
        this.dueMs = nowMs() + pauseMs;
        this.isInRound = false;
      }),
    );
  }

  async look(): Promise<GroupsView> {
    const { cluster, copies } = this.ports;
    const { directory } = cluster.machine;
    const reports = await askAll(
      this.ports,
      [...directory.list(), ...directory.leaving()],
      GROUPS_REPORT,
      {},
    );
    return viewGroups(cluster.machine, copies.placeable(), reports);
  }

  private get leads(): boolean {
    const { knownLeader, service } = this.ports.cluster;
    return knownLeader === service.memberId;
  }

  /** Resolves to the pause until the next round. */
  private async round(): Promise<number> {
    const { cluster, members, log } = this.ports;
    const view = await this.look();
    const { hosts, step } = view;
    if (step === undefined || !this.leads) return PAUSE_MS.none;
    const nameOf = (id: string): string => hosts.find((host) => host.id === id)?.name ?? id;
    if (step.kind === 'handOver') {
      const { name, from, to, reason } = step;
      log.info('moves the leader of a group', { group: name, from: nameOf(from), to: nameOf(to), reason });
      // The next look shows whether the leader has moved.
      await members.ask(from, HAND_OVER, { name, to: memberId(to) }).catch(() => {});
    } else if (step.kind !== 'wait') {
      if (step.kind === 'move') assertMove(step, view);
      const module = 'placements';
      const result = await submit(
        cluster,
        step.kind === 'move' ? { ...step, module } : { ...step, module, kind: 'confirm' },
      );
      if (result.kind !== 'placementChanged' || !result.isDone) return PAUSE_MS.wait;
      if (step.kind === 'move')
        log.info('places a group', { group: step.name, hosts: step.target.map(nameOf), reason: step.reason });
      else
        log.info('goes on with a move without a member that is down', {
          group: step.name,
          member: nameOf(step.member),
        });
    }
    return PAUSE_MS[step.kind];
  }

  private async report(): Promise<GroupsReport> {
    const { cluster, copies, zone, isWitness, isDiskNearFloor } = this.ports;
    await copies.refresh();
    const all = copies.copies();
    const leads = all.flatMap(({ name, status, successors }) =>
      status?.role === 'leader'
        ? [[name, { epoch: status.epoch, voters: status.membership.voters, successors }] as const]
        : [],
    );
    return {
      zone,
      isWitness,
      isFull: isDiskNearFloor(),
      rank: cluster.voterReports.rank,
      leads: Object.fromEntries(leads),
      down: all.flatMap(({ name, fault }) => (fault === undefined ? [] : name)),
    };
  }
}

function assertMove({ target, awaited }: GroupMove, { hosts }: GroupsView): void {
  const isUp = (id: string): boolean => hosts.some((host) => host.id === id && host.isUp);
  assert(new Set(target).size === target.length, 'H1: no member gets two copies of a group');
  assert(awaited.every(isUp), 'H2: a move awaits only members that have just answered');
  assert(2 * awaited.length > target.length, 'H2: a move awaits a majority of its target');
}
