/** Leads a recovery for `synod recover`, at the member that the operator has reached (docs/internals/spec/recovery.md). */
import type { SurvivorRules } from '@synod/consensus';
import type { CoordinationMember } from '@synod/coordination';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { MemberQuestions } from '../host/member-calls.ts';
import { type OwnCall, OwnCallError } from '../host/own-calls.ts';
import { type RecoveryProgress, summaryOf } from './recovery-calls.ts';
import {
  type GroupPlan,
  isForced,
  type NamedMember,
  planRecovery,
  type RecoveryPlan,
} from './recovery-plan.ts';
import { askSurvivor, type ForceRequest, type LiveReport, type SurvivorQuestions } from './survivor.ts';

export interface CoordinatorParts {
  readonly cluster: CoordinationMember;
  readonly members: MemberQuestions;
  readonly rules: SurvivorRules;
  readonly connectedPeers: () => readonly string[];
}

export class RecoveryCoordinator {
  private readonly parts: CoordinatorParts;

  constructor(parts: CoordinatorParts) {
    this.parts = parts;
  }

  /** The actions are `RecoverActions`. */
  async answer({ action, input, caller }: OwnCall): Promise<object> {
    if (this.parts.cluster.service.accessRefusal(caller, 'root') !== undefined)
      throw new OwnCallError(STATUS.permissionDenied, 'this needs a user with the role root');
    const {
      givenUp = [],
      survivors = [],
      seen,
    } = input as { givenUp?: string[]; survivors?: NamedMember[]; seen?: unknown };
    const isValid =
      Array.isArray(givenUp) &&
      Array.isArray(survivors) &&
      survivors.every((one) => typeof one?.id === 'string');
    switch (isValid && action) {
      case 'plan':
        return this.plan(await this.reports(), givenUp);
      case 'carryOut':
        return this.carryOut(givenUp, seen);
      case 'progress':
        return this.progress(survivors);
      default:
        throw new OwnCallError(STATUS.invalidArgument, `recover has no action ${action} with this input`);
    }
  }

  private reports(): Promise<LiveReport[]> {
    const { cluster, connectedPeers } = this.parts;
    const ids = [cluster.service.memberId, ...connectedPeers()].sort();
    return Promise.all(ids.map((id) => this.ask(id, 'recover-report', null)));
  }

  private plan(reports: readonly LiveReport[], givenUp: readonly string[]): RecoveryPlan {
    const plan = planRecovery(reports, { rules: this.parts.rules, givenUp });
    const ids = reports.map(({ id }) => id);
    const nameOf = (id: string): string =>
      [...plan.survivors, ...plan.lost].find((one) => one.id === id)?.name || id;
    // A member that any survivor reaches is not lost (RC1).
    const unequal = reports.flatMap(({ id, name, reaches }) => [
      ...reaches
        .filter((other) => !ids.includes(other))
        .map(
          (other) =>
            `${name} reaches ${nameOf(other)}, which the member that you asked does not. Ask ${name}, or mend the network.`,
        ),
      ...ids
        .filter((other) => other !== id && !reaches.includes(other))
        .map((other) => `${name} does not reach ${nameOf(other)}. Mend the network, or stop one of them.`),
    ]);
    return { ...plan, obstacles: [...unequal, ...plan.obstacles] };
  }

  private async carryOut(givenUp: readonly string[], seen: unknown): Promise<RecoveryPlan> {
    const agreed = (reports: readonly LiveReport[]): RecoveryPlan => {
      const plan = this.plan(reports, givenUp);
      if (plan.obstacles.length > 0 || summaryOf(plan) !== seen)
        throw new OwnCallError(
          STATUS.aborted,
          'the cluster has changed since the plan was made. Run synod recover again',
        );
      return plan;
    };
    const before = await this.reports();
    const first = agreed(before);
    if (!first.groups.some(isForced)) return first;
    const run = Math.max(...before.map((report) => report.run)) + 1;
    const survivors = before.map(({ id }) => id);
    const lost = first.lost.map(({ id }) => id);
    // No group is forced before every survivor refuses the lost members, and the positions are those from after that (RC3).
    const plan = agreed(
      await Promise.all(survivors.map((id) => this.ask(id, 'recover-fence', { run, lost }))),
    );
    const requests = survivors.flatMap((id, at) => {
      const orders = plan.groups
        .filter((group) => isForced(group) && group.from === at)
        .map((group) => orderFor(group, survivors));
      return orders.length === 0 ? [] : { id, orders };
    });
    for (const { id, orders } of requests) await this.ask(id, 'recover-prepare', { run, survivors, orders });
    await Promise.all(requests.map(({ id }) => this.ask(id, 'recover-force', { run })));
    return plan;
  }

  private async progress(survivors: readonly NamedMember[]): Promise<RecoveryProgress> {
    const answers = await Promise.all(
      survivors.map(async ({ id, name }) => ({
        name,
        ...(await askSurvivor(this.parts.members, id, 'recover-progress', null).catch(() => ({
          isBusy: true,
          groups: [],
        }))),
      })),
    );
    const all = answers.flatMap(({ name, groups }) => groups.map((group) => ({ ...group, at: name })));
    return {
      busy: answers.filter(({ isBusy }) => isBusy).map(({ name }) => name),
      down: [...new Set(all.map(({ name }) => name))].flatMap((name) => {
        const seen = all.filter((group) => group.name === name);
        return seen.some(({ works }) => works)
          ? []
          : { name, closedAt: seen.filter(({ isOpen }) => !isOpen).map(({ at }) => at) };
      }),
    };
  }

  private ask<Name extends keyof SurvivorQuestions>(
    id: string,
    name: Name,
    input: Parameters<SurvivorQuestions[Name]>[0],
  ): ReturnType<typeof askSurvivor<Name>> {
    const { members, cluster } = this.parts;
    return askSurvivor(members, id, name, input).catch(({ message }: Error) => {
      const member = cluster.machine.directory.member(id)?.name || id;
      throw new OwnCallError(
        STATUS.failedPrecondition,
        `${member} runs, but takes no part: ${message}. Run synod recover again. If this stays, upgrade ${member}, or stop it to go on without it`,
      );
    });
  }
}

function orderFor(
  { group, copies, from }: GroupPlan,
  survivors: readonly string[],
): ForceRequest['orders'][number] {
  const { name, number, founders } = group;
  const after = copies[from]?.position?.commitIndex ?? 0;
  return {
    group: { name, number, founders },
    epoch: Math.max(0, ...copies.map(({ position }) => position?.epoch ?? 0)),
    after,
    contributors: survivors.filter((_, at) => at !== from && (copies[at]?.position?.lastIndex ?? 0) > after),
  };
}
