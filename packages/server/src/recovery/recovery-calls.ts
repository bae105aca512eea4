/** The own call `recover`, between `synod recover` and the member that coordinates. */
import type { NamedMember, RecoveryPlan } from './recovery-plan.ts';

export const RECOVER_SERVICE = 'recover';
/** How long the coordinator waits for another survivor, which may have to read all its journals. */
export const SURVIVOR_ANSWER_MS = 60_000;

export interface RecoverActions {
  /** Changes nothing. */
  plan(input: { readonly givenUp: readonly string[] }): RecoveryPlan;
  /** Refuses unless the plan is still the one that the operator has seen. The members that go on with a group then restart. */
  carryOut(input: { readonly givenUp: readonly string[]; readonly seen: string }): RecoveryPlan;
  progress(input: { readonly survivors: readonly NamedMember[] }): RecoveryProgress;
}

export interface RecoveryProgress {
  /** The names of the survivors that restart, or still list a lost member. */
  readonly busy: readonly string[];
  /** The groups without a quorum, and the names of the survivors where they are not open. */
  readonly down: readonly { readonly name: string; readonly closedAt: readonly string[] }[];
}

/** What the operator agrees to. */
export function summaryOf({ survivors, groups }: RecoveryPlan): string {
  return JSON.stringify([survivors.map(({ id }) => id).sort(), groups.map(({ outcome }) => outcome)]);
}
