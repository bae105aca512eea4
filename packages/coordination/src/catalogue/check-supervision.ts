/**
 * What the leader does for the catalogue by its own clock: it notices silent members, ends checks that no client reports in time, and
 * removes services whose checks have been critical for too long. Every clock starts anew with a leadership, so a new leader never ends
 * anything early.
 */

import type { LeaderHost, LeaderWork } from '../state/state-module.ts';
import { TextMap } from '../state/text-map.ts';
import type { Catalogue } from './catalogue.ts';
import type { CatalogueCommand, CheckAtIndex } from './catalogue-commands.ts';
import { CheckClock } from './check-clock.ts';
import { type CheckRenewal, decodeCheckRenewal, encodeCheckRenewalAnswer } from './check-renewal.ts';
import { UNCHECKED } from './check-texts.ts';
import { onNode } from './record-table.ts';

/** A member counts as silent when the leader has had no link to it for so long. */
export const SILENT_AFTER_MS = 10_000;
/** How often the links to the members are looked at. */
const ROUND_MS = 500;
/** How often the nodes of clients that have gone are removed, and how many at a time. */
const SWEEP_MS = 60_000;
const SWEPT_NODES_MAX = 500;

interface WaitingRenewal extends CheckRenewal {
  readonly answer: (bytes: Uint8Array | undefined) => void;
}

export function superviseChecks(catalogue: Catalogue, host: LeaderHost): LeaderWork {
  return new CheckSupervision(catalogue, host);
}

class CheckSupervision implements LeaderWork {
  private readonly catalogue: Catalogue;
  private readonly host: LeaderHost;
  /** The log has an entry of this leadership, so that nothing of an earlier leader ends a check any more. */
  private isAnnounced = false;
  private nextRoundMs = 0;
  private nextSweepMs = 0;
  /** By member, since when there is no link. */
  private readonly unlinkedSinceMs = new TextMap<string, number>();
  /** Undefined until the first round after the announcement. */
  private clock: CheckClock | undefined;
  /** Of the last tick. See `ExpiryTime`. */
  private expiryMs = 0;
  /** The kinds of the commands on their way. */
  private readonly underWay = new Set<CatalogueCommand['kind']>();
  /** Checks whose expiry may still take effect. It is submitted again until its outcome is known. */
  private expiring: readonly CheckAtIndex[] = [];
  private readonly renewals: WaitingRenewal[] = [];

  constructor(catalogue: Catalogue, host: LeaderHost) {
    this.catalogue = catalogue;
    this.host = host;
  }

  tick(expiryMs: number = this.host.nowMs()): void {
    const nowMs = this.host.nowMs();
    this.expiryMs = expiryMs;
    if (nowMs >= this.nextRoundMs) this.round(nowMs);
    this.endDue();
  }

  hear(bytes: Uint8Array, answer: WaitingRenewal['answer']): void {
    const renewal = decodeCheckRenewal(bytes);
    const nowMs = this.host.nowMs();
    this.clock?.reported(onNode(renewal.node, renewal.id), nowMs);
    this.renewals.push({ ...renewal, answer });
    if (!this.isAnnounced) this.superviseMembers(this.catalogue.checkingMembers(), nowMs);
    this.answerRenewals();
  }

  stop(): void {
    this.catalogue.checkListener = undefined;
    this.clock = undefined;
    for (const { answer } of this.renewals.splice(0)) answer(undefined);
  }

  /** Answers wait while an expiry of this or an earlier leader may be on its way, so that a report follows it (CK1). */
  private answerRenewals(): void {
    if (!this.isAnnounced || this.expiring.length > 0) return;
    for (const { node, id, status, answer } of this.renewals.splice(0))
      answer(
        encodeCheckRenewalAnswer(this.catalogue.statusOf(node, id) === status ? 'renewed' : 'reportNeeded'),
      );
  }

  private superviseMembers(members: readonly string[], nowMs: number): void {
    const { catalogue, host } = this;
    const known = catalogue.silentMembers;
    for (const member of members)
      if (host.reaches(member)) this.unlinkedSinceMs.delete(member);
      else if (!this.unlinkedSinceMs.has(member)) this.unlinkedSinceMs.set(member, nowMs);
    const silent = members
      .filter((member) => {
        const since = this.unlinkedSinceMs.get(member);
        return since !== undefined && (known.includes(member) || nowMs - since >= SILENT_AFTER_MS);
      })
      .sort();
    const isNews = silent.length !== known.length || silent.some((member, at) => member !== known[at]);
    if (isNews) this.discardResults(known.filter((member) => !silent.includes(member)));
    if (isNews || !this.isAnnounced)
      this.submit({ module: 'catalogue', kind: 'assign', epoch: host.epoch, silent }, () => {
        this.isAnnounced = true;
      });
    const gone = catalogue.nodesOfRemovedMembers();
    if (gone.length > 0)
      this.submit({
        module: 'catalogue',
        kind: 'change',
        steps: gone.map((node) => ({ kind: 'removeNode', node })),
      });
  }

  /** Nobody ran these checks while their members were silent. The entry precedes the one that revives the nodes (AG8). */
  private discardResults(returned: readonly string[]): void {
    if (returned.length === 0) return;
    const { assignment } = this.catalogue;
    const reports = this.catalogue
      .nodes()
      .flatMap(({ facts }) => (returned.includes(facts.member) ? this.catalogue.checksOn(facts.name) : []))
      .filter(({ facts: { run } }) => run?.isMovable === false && returned.includes(run.home))
      .filter(({ facts }) => facts.definition !== '' && facts.status !== 'critical')
      .map(({ facts: { node, id } }) => ({ node, id, ...UNCHECKED }));
    if (reports.length > 0) this.submit({ module: 'catalogue', kind: 'report', assignment, reports });
  }

  private sweep(nowMs: number): void {
    this.nextSweepMs = nowMs + SWEEP_MS;
    const steps = this.catalogue
      .nodes()
      .filter(({ facts }) => this.catalogue.isAbandoned(facts))
      .slice(0, SWEPT_NODES_MAX)
      .map(({ facts }) => ({ kind: 'releaseNode', node: facts.name }) as const);
    if (steps.length > 0) this.submit({ module: 'catalogue', kind: 'change', steps });
  }

  private round(nowMs: number): void {
    this.nextRoundMs = nowMs + ROUND_MS;
    const members = this.catalogue.checkingMembers();
    if (members.length === 0 && !this.catalogue.hasTimedChecks && this.renewals.length === 0) return;
    this.superviseMembers(members, nowMs);
    if (this.isAnnounced) this.clock ??= this.startClock(nowMs);
    if (nowMs >= this.nextSweepMs) this.sweep(nowMs);
  }

  private startClock(nowMs: number): CheckClock {
    const { catalogue, host } = this;
    const clock = new CheckClock();
    for (const check of catalogue.timedChecks())
      clock.changed(onNode(check.facts.node, check.facts.id), check, nowMs);
    catalogue.checkListener = {
      registered: (key) => clock.reported(key, host.nowMs()),
      changed: (key, check) => clock.changed(key, check, host.nowMs()),
    };
    return clock;
  }

  /** Submits one batch at a time. The next follows as soon as the log has answered. */
  private endDue(): void {
    if (this.clock === undefined || this.underWay.has('expire') || this.underWay.has('reap')) return;
    if (this.expiring.length === 0) {
      const { late, hopeless } = this.clock.takeDue(this.expiryMs, this.host.nowMs());
      this.expiring = late;
      this.end('reap', hopeless);
    }
    this.end('expire', this.expiring, () => {
      this.expiring = [];
    });
  }

  private end(kind: 'expire' | 'reap', checks: readonly CheckAtIndex[], succeeded?: () => void): void {
    if (checks.length > 0)
      this.submit({ module: 'catalogue', kind, epoch: this.host.epoch, checks }, succeeded);
  }

  /** Submits a command unless one of its kind is on its way. */
  private submit(command: CatalogueCommand, succeeded: () => void = () => {}): void {
    if (this.underWay.has(command.kind)) return;
    this.underWay.add(command.kind);
    this.host.submit(command, (result) => {
      this.underWay.delete(command.kind);
      if (result?.kind === 'catalogueChanged') succeeded();
      this.answerRenewals();
      if (result?.kind === 'catalogueChanged') this.endDue();
    });
  }
}
