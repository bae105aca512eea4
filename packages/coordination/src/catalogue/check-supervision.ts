/**
 * What the leader does for the catalogue by its own clock: it notices silent members, ends checks that no client reports in time, and
 * removes services whose checks have been critical for too long. Every clock starts anew with a leadership, so a new leader never ends
 * anything early.
 */

import { NODE_ALIVE } from '../sessions/node-checks.ts';
import type { LeaderHost, LeaderWork } from '../state/state-module.ts';
import { TextMap } from '../state/text-map.ts';
import type { Catalogue } from './catalogue.ts';
import type { CatalogueCommand, CheckAtIndex } from './catalogue-commands.ts';
import type { CatalogueCheck } from './catalogue-records.ts';
import { type CheckRenewal, decodeCheckRenewal, encodeCheckRenewalAnswer } from './check-renewal.ts';
import { isExpired, UNCHECKED, UNREACHABLE } from './check-texts.ts';
import { onNode, type Stored } from './record-table.ts';

/** A member counts as silent when the leader has had no link to it for so long. */
export const SILENT_AFTER_MS = 10_000;
/** How often the clocks of all checks are read. */
const ROUND_MS = 500;
/** A round with more checks takes several ticks. */
const CHECKS_A_TICK = 2_000;
/** How often the nodes of clients that have gone are removed, and how many at a time. */
const SWEEP_MS = 60_000;
const SWEPT_NODES_MAX = 500;
/** A command ends with the check whose names reach this length. The rest follows in the next round. */
const COMMAND_CHARACTERS = 32 * 1024;

interface WaitingRenewal extends CheckRenewal {
  readonly answer: (bytes: Uint8Array | undefined) => void;
}

interface CheckTimes {
  /** Tells the check from an earlier one with its name. */
  readonly createIndex: number;
  /** When a client reported last, or this leadership first saw the check. */
  reportedMs: number;
  /** Undefined: the check is not critical. */
  criticalSinceMs: number | undefined;
  /** The last one in which the check was there. */
  round: number;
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
  private readonly times = new TextMap<string, CheckTimes>();
  /** The checks that this round has yet to look at. */
  private unseen: Stored<CatalogueCheck>[] = [];
  private round = 0;
  /** The kinds of the commands on their way. */
  private readonly underWay = new Set<CatalogueCommand['kind']>();
  /** Checks whose expiry may still take effect. It is submitted again until its outcome is known. */
  private expiring: readonly CheckAtIndex[] = [];
  private readonly renewals: WaitingRenewal[] = [];

  constructor(catalogue: Catalogue, host: LeaderHost) {
    this.catalogue = catalogue;
    this.host = host;
    catalogue.checkListener = ({ node, id }, event) => {
      const times = this.times.get(onNode(node, id));
      if (times === undefined) return;
      if (event === 'registered') times.reportedMs = host.nowMs();
      else times.criticalSinceMs = undefined;
    };
  }

  tick(expiryMs: number = this.host.nowMs()): void {
    const nowMs = this.host.nowMs();
    if (this.unseen.length > 0) {
      this.superviseTimes(nowMs, expiryMs);
      return;
    }
    if (nowMs < this.nextRoundMs) return;
    this.nextRoundMs = nowMs + ROUND_MS;
    const members = this.catalogue.checkingMembers();
    const timed = this.catalogue.timedChecks();
    if (members.length === 0 && timed.length === 0 && this.renewals.length === 0) return;
    this.superviseMembers(members, nowMs);
    if (this.isAnnounced) {
      this.round++;
      this.unseen = timed;
      this.superviseTimes(nowMs, expiryMs);
    }
    if (nowMs >= this.nextSweepMs) this.sweep(nowMs);
  }

  hear(bytes: Uint8Array, answer: WaitingRenewal['answer']): void {
    const renewal = decodeCheckRenewal(bytes);
    const nowMs = this.host.nowMs();
    const times = this.times.get(onNode(renewal.node, renewal.id));
    if (times !== undefined) times.reportedMs = nowMs;
    this.renewals.push({ ...renewal, answer });
    if (!this.isAnnounced) this.superviseMembers(this.catalogue.checkingMembers(), nowMs);
    this.answerRenewals();
  }

  stop(): void {
    this.catalogue.checkListener = undefined;
    for (const { answer } of this.renewals.splice(0)) answer(undefined);
  }

  /** Answers wait while an expiry of this or an earlier leader may be on its way, so that a report follows it (Q1). */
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

  /** Nobody ran these checks while their members were silent. The entry precedes the one that revives the nodes (N8). */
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

  private superviseTimes(nowMs: number, expiryMs: number): void {
    const { times, round } = this;
    const late: CheckAtIndex[] = [];
    const hopeless: CheckAtIndex[] = [];
    for (const { facts, createIndex, modifyIndex } of this.unseen.splice(0, CHECKS_A_TICK)) {
      const key = onNode(facts.node, facts.id);
      const known = times.get(key);
      const own =
        known?.createIndex === createIndex
          ? known
          : { createIndex, reportedMs: nowMs, criticalSinceMs: undefined, round };
      own.round = round;
      times.set(key, own);
      // The next round sees a check that has changed since this one began.
      if (this.catalogue.check(facts.node, facts.id)?.modifyIndex !== modifyIndex) continue;
      // A service must not be removed only because its next result is not due yet.
      const hasFailed = facts.status === 'critical' && facts.output !== UNCHECKED.output;
      own.criticalSinceMs = hasFailed ? (own.criticalSinceMs ?? nowMs) : undefined;
      const check = { node: facts.node, id: facts.id, index: modifyIndex };
      if (isLate(facts, own, expiryMs)) late.push(check);
      else if (isHopeless(facts, own, expiryMs)) hopeless.push(check);
    }
    if (this.unseen.length === 0) for (const [key, own] of times) if (own.round !== round) times.delete(key);
    if (this.expiring.length === 0) this.expiring = forOneCommand(late);
    this.end('expire', this.expiring, () => {
      this.expiring = [];
    });
    this.end('reap', forOneCommand(hopeless));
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
    });
  }
}

function forOneCommand(checks: readonly CheckAtIndex[]): readonly CheckAtIndex[] {
  let characters = 0;
  const last = checks.findIndex(({ node, id }) => {
    characters += node.length + id.length;
    return characters >= COMMAND_CHARACTERS;
  });
  return last < 0 ? checks : checks.slice(0, last + 1);
}

function isLate({ run, status, output }: CatalogueCheck, { reportedMs }: CheckTimes, nowMs: number): boolean {
  if (run === undefined || run.ttlMs === 0 || nowMs - reportedMs < run.ttlMs) return false;
  return status !== 'critical' || !(isExpired(output) || output === UNREACHABLE);
}

/** Never a check of a node: without it, the services there would count as healthy. An agent's liveness goes with its node. */
function isHopeless(
  { id, run, serviceId }: CatalogueCheck,
  { criticalSinceMs }: CheckTimes,
  nowMs: number,
): boolean {
  if (run === undefined || run.deregisterAfterMs === 0) return false;
  if (serviceId === '' && (id !== NODE_ALIVE || run.home !== '')) return false;
  return criticalSinceMs !== undefined && nowMs - criticalSinceMs >= run.deregisterAfterMs;
}
