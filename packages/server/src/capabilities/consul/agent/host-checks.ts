/** Runs an agent's checks on its host, and knows which results the catalogue lacks. Runs nothing that only the cluster has named. */
import type { CatalogueCheck, CheckReport } from '@synod/coordination';
import { UNCHECKED } from '@synod/coordination/catalogue/check-texts.ts';
import { plain } from '@synod/coordination/state/plain-name.ts';
import { limitedOutput, OutputPace, WHOLE_OUTPUT_BYTES_MAX } from '../checks/check-output.ts';
import { readPlan } from '../checks/check-plan.ts';
import type { CheckResult } from '../checks/check-result.ts';
import { GuardedDialer } from '../checks/guarded-dialer.ts';
import { FIRST_RUN_WITHIN_MS, repeatCheck } from '../checks/repeat-check.ts';
import { type RunnablePlan, runCheck } from '../checks/run-check.ts';
import type { TargetRules } from '../checks/target-rules.ts';

interface Running {
  readonly definition: string;
  readonly stop: () => void;
  last?: CheckResult;
  isOutputDue?: boolean;
}

export class HostChecks {
  /** By id: the node's checks as the catalogue had them last. */
  private known: ReadonlyMap<string, CatalogueCheck> = new Map();
  private readonly running = new Map<string, Running>();
  private readonly outputs = new OutputPace(() => performance.now());
  private readonly dialer: GuardedDialer;
  private readonly onNews: () => void;

  constructor(rules: TargetRules, onNews: () => void) {
    this.dialer = new GuardedDialer(rules);
    this.onNews = onNews;
  }

  /** A check with the same definition goes on undisturbed. The cluster keeps TTLs and computes aliases. */
  runOnly(checks: readonly CatalogueCheck[]): void {
    const wanted = new Map(
      checks
        .filter(({ definition, type }) => definition !== '' && type !== 'alias')
        .map(({ id, definition }) => [id, definition]),
    );
    for (const [id, { definition, stop }] of this.running)
      if (wanted.get(id) !== definition) {
        stop();
        this.running.delete(id);
      }
    for (const [id, definition] of wanted) if (!this.running.has(id)) this.begin(id, definition);
  }

  /** Takes the catalogue's checks. Restarts each check whose result the catalogue has discarded, because this agent's result may be stale too (AG8). */
  learn(checks: readonly CatalogueCheck[]): void {
    for (const { id, output } of checks) {
      const own = this.running.get(id);
      if (own === undefined || output !== UNCHECKED.output || this.known.get(id)?.output === output) continue;
      own.stop();
      this.begin(id, own.definition);
    }
    this.known = new Map(checks.map((check) => [check.id, check]));
  }

  takeNews(): Omit<CheckReport, 'node'>[] {
    return [...this.running].flatMap(([id, own]) => {
      if (!this.hasNews(id, own)) return [];
      own.isOutputDue = false;
      return [{ id, ...own.last! }];
    });
  }

  /** The ids of services that may be removed for a critical check, which has not recovered here either. */
  hopelessServices(): readonly string[] {
    return [...this.known.values()]
      .filter(({ status, run }) => status === 'critical' && (run?.deregisterAfterMs ?? 0) > 0)
      .filter(({ id }) => (this.running.get(id)?.last?.status ?? 'critical') === 'critical')
      .map(({ serviceId }) => serviceId);
  }

  withLastResult(check: CatalogueCheck): CatalogueCheck {
    const { status, output } = this.running.get(check.id)?.last ?? this.known.get(check.id) ?? check;
    return { ...check, status, output };
  }

  forgetService(id: string): void {
    this.known = new Map([...this.known].filter(([, { serviceId }]) => plain(serviceId) !== plain(id)));
  }

  private hasNews(id: string, own: Running): boolean {
    const [check, { last }] = [this.known.get(id), own];
    if (check === undefined || last === undefined) return false;
    if (check.status !== last.status) return true;
    own.isOutputDue ||= this.outputs.mayTell(check, last.output);
    return own.isOutputDue;
  }

  private begin(id: string, definition: string): void {
    const plan = readPlan(definition) as RunnablePlan;
    const stop = repeatCheck(plan, {
      // After a restart, one bad run must neither fail a healthy check nor turn a critical one into a warning.
      isNew: () => (this.known.get(id)?.status ?? 'critical') === 'critical',
      firstWithinMs: FIRST_RUN_WITHIN_MS,
      run: (ending) => runCheck(plan, this.dialer, ending),
      take: ({ status, output }) => {
        own.last = { status, output: limitedOutput(output, WHOLE_OUTPUT_BYTES_MAX) };
        if (this.hasNews(id, own)) this.onNews();
      },
    });
    const own: Running = { definition, stop };
    this.running.set(id, own);
  }
}
