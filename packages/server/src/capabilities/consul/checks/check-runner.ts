/**
 * Runs the health checks that are this member's, and reports what has changed. Which member runs a check follows from the catalogue
 * (`Catalogue.runners`), so no member has to be told.
 */

import {
  type Catalogue,
  type CatalogueCheck,
  type CatalogueNode,
  type CheckReport,
  catalogueModule,
  MEMBER_CALLER,
  onNode,
  type Stored,
} from '@synod/coordination';
import { UNCHECKED } from '@synod/coordination/catalogue/check-texts.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { Follow } from '../../../host/service-calls.ts';
import { checkAlias } from './alias-check.ts';
import { limitedOutput, type OutputPace, WHOLE_OUTPUT_BYTES_MAX } from './check-output.ts';
import { type CheckPlan, placeOf, readPlan } from './check-plan.ts';
import type { CheckResult } from './check-result.ts';
import type { GuardedDialer } from './guarded-dialer.ts';
import { FIRST_RUN_WITHIN_MS, repeatCheck } from './repeat-check.ts';
import { type RunnablePlan, runCheck } from './run-check.ts';
import { isLoopback } from './target-rules.ts';

export interface CheckRunnerParts {
  readonly service: Pick<CoordinationService, 'memberId' | 'ask' | 'submitTo'>;
  readonly follow: Follow;
  readonly dialer: GuardedDialer;
  readonly outputs: OutputPace;
  /** The catalogue may have scripts from a time when they were allowed. */
  readonly allowsScripts: boolean;
}

/** Changes of the catalogue within this time are looked at together. */
const GATHER_MS = 100;
/** A look at new checks reads all of them, so a large catalogue gathers for longer: a second with 10,000. */
const GATHER_MS_A_CHECK = 0.1;
/** The pause between two entries with changes of a status. Results within it share an entry. */
const STATUS_PAUSE_MS = 100;
/** New outputs alone wait so long for others, since every entry wakes the readers of all checks. */
const OUTPUT_PAUSE_MS = 10_000;
/** An entry ends with the report that reaches this size, far below the limit for requests. */
const ENTRY_BYTES = 64 * 1024;

const SCRIPTS_FORBIDDEN: CheckResult = {
  status: 'critical',
  output: 'scripts are disabled on this member: see --consul-script-checks',
};

interface OwnCheck {
  readonly node: string;
  readonly id: string;
  /** A check with another index or definition is another check. */
  readonly createIndex: number;
  readonly definition: string;
  readonly plan: CheckPlan;
  /** Ends its runs. */
  stop?: () => void;
}

export class CheckRunner {
  private readonly parts: CheckRunnerParts;
  private readonly own = new Map<string, OwnCheck>();
  private readonly aliases = new Set<OwnCheck>();
  /** The last result of each check that waits for an entry. */
  private readonly results = new Map<OwnCheck, CheckResult>();
  /** `Catalogue.runsVersion` when `own` was last compared with the catalogue. */
  private runsVersion: number | undefined;
  /** `Catalogue.assignment` at that time. */
  private assignment: number | undefined;
  private sending: { readonly timer: NodeJS.Timeout; readonly pauseMs: number } | undefined;
  private stopWaiting: (() => void) | undefined;
  private gathering: NodeJS.Timeout | undefined;
  private gatherMs = GATHER_MS;
  private isReporting = false;
  private isStopped = false;

  constructor(parts: CheckRunnerParts) {
    this.parts = parts;
  }

  /** Begins, and looks again after every change of the catalogue. */
  start(): void {
    this.parts.follow(catalogueModule, (catalogue) => {
      this.stopWaiting?.();
      this.stopWaiting = catalogue.waiters.wait(['checks', 'nodes', 'services'], () => this.lookSoon());
      this.take(catalogue);
      for (const own of this.aliases)
        if (own.plan.task.kind === 'alias') this.note(catalogue, own, checkAlias(catalogue, own.plan.task));
    });
  }

  stop(): void {
    this.isStopped = true;
    this.stopWaiting?.();
    clearTimeout(this.gathering);
    clearTimeout(this.sending?.timer);
    for (const key of this.own.keys()) this.drop(key);
  }

  private lookSoon(): void {
    this.gathering ??= setTimeout(() => {
      this.gathering = undefined;
      this.start();
    }, this.gatherMs);
  }

  /** While an alarm calls this member damaged, `read` is not called. The check's next run has a newer result. */
  private read(read: (catalogue: Catalogue) => void): void {
    if (this.isStopped) return;
    this.parts.service.ask(catalogueModule, false, read, { complete: () => {} });
  }

  private take(catalogue: Catalogue): void {
    if (this.isStopped || this.runsVersion === catalogue.runsVersion) return;
    this.runsVersion = catalogue.runsVersion;
    const { memberId } = this.parts.service;
    const runnerOf = catalogue.runners();
    const mine = new Set<string>();
    const checks = catalogue.runChecks();
    this.gatherMs = Math.max(GATHER_MS, checks.length * GATHER_MS_A_CHECK);
    for (const check of checks) {
      const { facts, createIndex } = check;
      if (facts.definition === '' || runnerOf(facts) !== memberId) continue;
      const key = onNode(facts.node, facts.id);
      mine.add(key);
      const known = this.own.get(key);
      const hasReturned = facts.output === UNCHECKED.output && this.assignment !== catalogue.assignment;
      if (hasReturned || known?.definition !== facts.definition || known.createIndex !== createIndex)
        this.begin(key, check, catalogue.node(facts.node)!.facts);
    }
    this.assignment = catalogue.assignment;
    for (const key of this.own.keys()) if (!mine.has(key)) this.drop(key);
  }

  private begin(key: string, { facts, createIndex }: Stored<CatalogueCheck>, machine: CatalogueNode): void {
    this.drop(key);
    const { node, id, definition } = facts;
    const plan = readPlan(definition);
    const own: OwnCheck = { node, id, createIndex, definition, plan };
    this.own.set(key, own);
    const isUnchecked = facts.output === UNCHECKED.output;
    if (plan.task.kind === 'alias') this.aliases.add(own);
    else
      own.stop = repeatCheck(plan, {
        isNew: () => isUnchecked || (facts.status === 'critical' && facts.output === ''),
        firstWithinMs: isUnchecked ? FIRST_RUN_WITHIN_MS : plan.intervalMs,
        run: (ending) => this.run(plan as RunnablePlan, machine, ending),
        take: (result) =>
          this.read((catalogue) => {
            if (this.own.get(key) === own) this.note(catalogue, own, result);
          }),
      });
  }

  private drop(key: string): void {
    const own = this.own.get(key);
    if (own === undefined) return;
    this.own.delete(key);
    this.aliases.delete(own);
    this.results.delete(own);
    own.stop?.();
  }

  private async run(
    plan: RunnablePlan,
    { member, address }: CatalogueNode,
    ending: AbortController,
  ): Promise<CheckResult> {
    const { dialer, allowsScripts } = this.parts;
    if (plan.task.kind === 'script' && !allowsScripts) return SCRIPTS_FORBIDDEN;
    if (member !== '') return runCheck(plan, dialer, ending);
    const { status, output } = await runCheck(plan, dialer.onBehalfOf(address), ending);
    if (status !== 'critical' || !isLoopback(placeOf(plan.task)?.host ?? '')) return { status, output };
    return {
      status,
      output: `${output} (a member tried ${address} for localhost: to check loopback itself, run \`synod agent\` on that host)`,
    };
  }

  /** Keeps a result that differs from what the catalogue has, or that replaces a waiting one. */
  private note(catalogue: Catalogue, own: OwnCheck, { status, output: whole }: CheckResult): void {
    const check = catalogue.check(own.node, own.id)?.facts;
    if (check === undefined) return;
    const output = limitedOutput(whole, WHOLE_OUTPUT_BYTES_MAX);
    const isFirst = check.output === UNCHECKED.output || (check.output === '' && output !== '');
    const isUrgent = status !== check.status || isFirst;
    if (!isUrgent && !this.results.has(own) && !this.parts.outputs.mayTell(check, output)) return;
    this.results.set(own, { status, output });
    this.sendWithin(isUrgent ? STATUS_PAUSE_MS : OUTPUT_PAUSE_MS);
  }

  private sendWithin(pauseMs: number): void {
    if (this.isStopped || (this.sending !== undefined && this.sending.pauseMs <= pauseMs)) return;
    clearTimeout(this.sending?.timer);
    const timer = setTimeout(() => {
      this.sending = undefined;
      this.parts.follow(catalogueModule, (catalogue) => this.send(catalogue));
    }, pauseMs);
    this.sending = { timer, pauseMs };
  }

  /** One entry at a time, so that results take effect in their order. */
  private send(catalogue: Catalogue): void {
    if (this.isReporting) {
      this.sendWithin(STATUS_PAUSE_MS);
      return;
    }
    const reports = this.nextReports(catalogue);
    if (reports.length === 0) return;
    const hasRest = this.results.size > 0;
    this.isReporting = true;
    this.parts.service.submitTo(
      catalogueModule,
      { module: 'catalogue', kind: 'report', assignment: catalogue.assignment, reports },
      {
        complete: () => {
          this.isReporting = false;
          if (hasRest) this.sendWithin(0);
          // If this failed, or the assignment was old, the next run sees that the catalogue still differs. Aliases have no runs.
          if (this.aliases.size > 0) this.lookSoon();
        },
      },
      MEMBER_CALLER,
    );
  }

  /** Drops the results of checks that were replaced or moved meanwhile. */
  private nextReports(catalogue: Catalogue): readonly CheckReport[] {
    const runnerOf = catalogue.runners();
    const reports: CheckReport[] = [];
    let bytes = 0;
    for (const [own, result] of this.results) {
      this.results.delete(own);
      const check = catalogue.check(own.node, own.id);
      if (check?.createIndex !== own.createIndex || check.facts.definition !== own.definition) continue;
      if (runnerOf(check.facts) !== this.parts.service.memberId) continue;
      reports.push({ node: own.node, id: own.id, ...result });
      bytes += Buffer.byteLength(own.node + own.id + result.output);
      if (bytes >= ENTRY_BYTES) break;
    }
    return reports;
  }
}
