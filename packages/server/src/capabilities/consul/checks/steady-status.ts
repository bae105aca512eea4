/** Turns the results of runs into a status that changes only after several results in a row, if the check says so. */
import type { CheckStatus } from '@synod/coordination';
import type { CheckPlan } from './check-plan.ts';

export class SteadyStatus {
  private readonly plan: Pick<CheckPlan, 'successesToPass' | 'failuresToWarn' | 'failuresToFail'>;
  private successes = 0;
  private failures = 0;
  private isFirst: boolean;

  /** `isNew`: nothing is known yet, so the first result counts at once. */
  constructor(plan: CheckPlan, isNew: boolean) {
    this.plan = plan;
    this.isFirst = isNew;
  }

  /** @returns the check's status after a result, or undefined if it stays what it is */
  take(result: CheckStatus): CheckStatus | undefined {
    const { successesToPass, failuresToWarn, failuresToFail } = this.plan;
    const { isFirst } = this;
    this.isFirst = false;
    if (result !== 'critical') {
      this.failures = 0;
      this.successes++;
      return isFirst || this.successes >= successesToPass ? result : undefined;
    }
    this.successes = 0;
    this.failures++;
    if (isFirst || this.failures >= failuresToFail) return 'critical';
    return this.failures >= failuresToWarn ? 'warning' : undefined;
  }
}
