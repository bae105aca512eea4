/** Leads a recovery for `synod recover`, at the member that the operator has reached (docs/internals/spec/recovery.md). */

import { assert, type SurvivorRules } from '@synod/consensus';
import { ControlRefusal } from '../ports.ts';
import type { Question } from '../questions.ts';
import {
  type GroupPlan,
  isForced,
  lacksAny,
  type NamedMember,
  newestGroups,
  planRecovery,
  type RecoveryPlan,
  summaryOf,
} from './recovery-plan.ts';
import type { GroupIdentity } from './recovery-record.ts';
import { type ForceRequest, type LiveReport, SURVIVOR, type SurvivorParts } from './survivor.ts';

export interface CoordinatorParts extends Pick<SurvivorParts, 'ports' | 'connectedPeers'> {
  readonly rules: SurvivorRules;
}

export interface RecoveryProgress {
  /** The names of the survivors that restart, or still list a lost member. */
  readonly busy: readonly string[];
  /** The groups without a quorum, and the names of the survivors where they are not open. */
  readonly down: readonly { readonly name: string; readonly closedAt: readonly string[] }[];
}

/** Its methods reject with ControlRefusal. */
export class RecoveryCoordinator {
  private readonly parts: CoordinatorParts;

  constructor(parts: CoordinatorParts) {
    this.parts = parts;
  }

  /** Changes nothing. */
  async plan(givenUp: readonly string[]): Promise<RecoveryPlan> {
    return this.planFrom(await this.reports(), givenUp);
  }

  private async reports(): Promise<LiveReport[]> {
    const { ports, connectedPeers } = this.parts;
    const ids = [ports.cluster.service.memberId, ...connectedPeers()].sort();
    return await this.completed(await Promise.all(ids.map((id) => this.ask(id, SURVIVOR.report, null))));
  }

  /** RC2: a survivor that lags in group 0 may have the best copy of a group that its state does not know yet. */
  private completed(reports: readonly LiveReport[]): Promise<LiveReport[]> {
    const groups = newestGroups(reports);
    return Promise.all(
      reports.map((report) =>
        lacksAny(report, groups) ? this.ask(report.id, SURVIVOR.report, groups) : report,
      ),
    );
  }

  private planFrom(reports: readonly LiveReport[], givenUp: readonly string[]): RecoveryPlan {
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

  /** Refuses unless the plan still has the summary that the operator has seen. The members that go on with a group then restart. */
  async carryOut(givenUp: readonly string[], seen: string): Promise<RecoveryPlan> {
    const agreed = (reports: readonly LiveReport[]): RecoveryPlan => {
      const plan = this.planFrom(reports, givenUp);
      if (plan.obstacles.length > 0 || summaryOf(plan) !== seen)
        throw new ControlRefusal(
          'aborted',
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
    const fenced = await Promise.all(survivors.map((id) => this.ask(id, SURVIVOR.fence, { run, lost })));
    const plan = agreed(await this.completed(fenced));
    assert(
      plan.survivors.every(({ id }, at) => id === survivors[at]),
      'a plan names the survivors in the order of their reports',
    );
    const requests = survivors.flatMap((id, at) => {
      const orders = plan.groups
        .filter((group) => isForced(group) && group.from === at)
        .map((group) => orderFor(group, survivors));
      return orders.length === 0 ? [] : { id, orders };
    });
    for (const [at, id] of survivors.entries()) {
      const groups = plan.groups
        .filter(({ outdated }) => outdated.includes(at))
        .map(({ group }) => identityOf(group));
      if (groups.length > 0) await this.ask(id, SURVIVOR.outdate, { run, groups });
    }
    for (const { id, orders } of requests) await this.ask(id, SURVIVOR.prepare, { run, survivors, orders });
    await Promise.all(requests.map(({ id }) => this.ask(id, SURVIVOR.force, { run })));
    return plan;
  }

  async progress(survivors: readonly NamedMember[]): Promise<RecoveryProgress> {
    const answers = await Promise.all(
      survivors.map(async ({ id, name }) => ({
        name,
        ...(await this.parts.ports.members.ask(id, SURVIVOR.progress, null).catch(() => ({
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

  private ask<Input, Output>(
    id: string,
    question: Question<Input, Output>,
    input: NoInfer<Input>,
  ): Promise<Output> {
    const { members, cluster } = this.parts.ports;
    return members.ask(id, question, input).catch(({ message }: Error) => {
      const member = cluster.machine.directory.member(id)?.name || id;
      throw new ControlRefusal(
        'failedPrecondition',
        `${member} runs, but takes no part: ${message}. Run synod recover again. If this stays, upgrade ${member}, or stop it to go on without it`,
      );
    });
  }
}

function identityOf({ name, number, founders }: GroupIdentity): GroupIdentity {
  return { name, number, founders };
}

function orderFor(
  { group, copies, from }: GroupPlan,
  survivors: readonly string[],
): ForceRequest['orders'][number] {
  const after = copies[from]?.position?.commitIndex ?? 0;
  return {
    group: identityOf(group),
    epoch: Math.max(0, ...copies.map(({ position }) => position?.epoch ?? 0)),
    after,
    contributors: survivors.filter((_, at) => at !== from && (copies[at]?.position?.lastIndex ?? 0) > after),
  };
}
