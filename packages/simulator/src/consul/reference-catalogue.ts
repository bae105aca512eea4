/** What the log means for services and checks, written from the rules (docs/internals/spec/checks.md), with the promises about time. */
import type {
  BatchCommand,
  CatalogueCheck,
  CatalogueCommand,
  CatalogueStep,
  CheckAtIndex,
  CheckReport,
  Key,
  LeaseId,
  SessionCommand,
  SessionId,
} from '@synod/coordination';
import type { LockPromisesPorts } from '../checkers/lock-promises.ts';
import type { ReferenceKeyspace } from '../model/reference-keyspace.ts';
import { require } from '../model/rule-broken.ts';
import type { ModuleReference } from '../model/simulated-module.ts';

/** A point in true time, with the jumps of all clocks until then. */
export interface Moment {
  readonly atMs: number;
  readonly jumpedMs: number;
}

interface KnownCheck extends CatalogueCheck {
  readonly index: number;
  readonly criticalSince: Moment | undefined;
}

/** The clients report no outputs, so that of an expiry is always this. */
const EXPIRED = 'TTL expired';

export const describeChecks = (checks: readonly CatalogueCheck[]): string =>
  checks
    .map(({ id, status, output }) => `${id} ${status} ${output}`)
    .sort()
    .join(', ');

/** Every instance has a check, so the checks tell which instances exist. */
export class ReferenceCatalogue {
  readonly tally = {
    expiries: 0,
    removals: 0,
    voidReports: 0,
    endedSessions: 0,
    freedLocks: 0,
    deregistrations: 0,
  };
  readonly checks = new Map<string, KnownCheck>();
  /** By the catalogue's index, the checks at that time. The first change has the index 2. */
  readonly history = ['', ''];
  /** `endedAt`: the index at which its check failed. */
  readonly sessions = new Map<SessionId, { readonly check: string; endedAt: number }>();
  /** Entries with reports of clients. */
  clientReports = 0;
  private readonly ports: LockPromisesPorts;
  private readonly nodes = new Set<string>();
  /** By check, when the last acknowledged word was sent. */
  private readonly renewed = new Map<string, Moment>();
  /** By session, the one key that it has locked. */
  private readonly locks = new Map<SessionId, { readonly key: Key; readonly value: Uint8Array }>();
  private keyspace: ReferenceKeyspace | undefined;
  private silent = '';
  private assignment = 1;
  private epoch = 0;
  private hasChanged = false;

  constructor(ports: LockPromisesPorts) {
    this.ports = ports;
  }

  now(): Moment {
    return { atMs: this.ports.nowMs(), jumpedMs: this.ports.jumpedMs() };
  }

  /** A client was told that its word counts. */
  acknowledged(id: string, sent: Moment): void {
    this.renewed.set(id, sent);
    const check = this.checks.get(id);
    if (check?.output === EXPIRED) this.requirePassed(check.run!.ttlMs, sent, 'CK1');
  }

  apply(command: CatalogueCommand): { readonly kind: string; readonly index: number } {
    this.hasChanged = false;
    if (!('epoch' in command) || command.epoch >= this.epoch) this.run(command);
    if (this.hasChanged) this.history.push(describeChecks([...this.checks.values()]));
    const index = this.history.length - 1;
    for (const [id, session] of this.sessions)
      if (session.endedAt > index && !this.isHealthy(session.check)) {
        session.endedAt = index;
        this.tally.endedSessions++;
        this.free(id);
      }
    return { kind: 'catalogueChanged', index };
  }

  createSession({ id, nodeChecks }: Extract<SessionCommand, { kind: 'create' }>): { readonly kind: string } {
    const check = nodeChecks[0]!;
    if (!this.isHealthy(check)) return { kind: 'sessionRefused' };
    this.sessions.set(id, { check, endedAt: Number.POSITIVE_INFINITY });
    return { kind: 'sessionCreated' };
  }

  /** The reference of batches. Each is the one lock of a session, on a key of its own. */
  locksIn(keyspace: ReferenceKeyspace): ModuleReference {
    this.keyspace = keyspace;
    return {
      apply: (command) => {
        const [lock] = (command as BatchCommand).operations;
        if (lock?.kind === 'lock' && this.sessions.get(lock.session)?.endedAt === Number.POSITIVE_INFINITY) {
          this.locks.set(lock.session, lock);
          keyspace.put(lock.key, lock.value, '' as LeaseId);
        }
        return { kind: 'batch' };
      },
    };
  }

  /** The end of a session unlocks its key, which counts as a write. */
  private free(session: SessionId): void {
    const lock = this.locks.get(session);
    if (lock === undefined) return;
    this.keyspace?.put(lock.key, lock.value, '' as LeaseId);
    this.tally.freedLocks++;
  }

  private deregister(service: string): void {
    const checks = [...this.checks.values()].filter(({ serviceId }) => serviceId === service);
    for (const { id } of checks) this.checks.delete(id);
    if (checks.length === 0) return;
    this.hasChanged = true;
    this.tally.deregistrations++;
  }

  private isHealthy(id: string): boolean {
    return (this.checks.get(id)?.status ?? 'critical') !== 'critical';
  }

  private run(command: CatalogueCommand): void {
    if (command.kind === 'change') for (const step of command.steps) this.take(step);
    if (command.kind === 'report') this.report(command.assignment, command.reports);
    if (command.kind === 'assign') this.assign(command.epoch, command.silent.join());
    if (command.kind === 'expire') this.expire(command.checks);
    if (command.kind === 'reap') this.reap(command.checks);
  }

  private take(step: CatalogueStep): void {
    if (step.kind === 'setCheck') {
      const known = this.checks.get(step.check.id);
      const { run } = step.check;
      if (known?.run?.home !== run?.home) this.set({ ...step.check, ...known, run });
      else if (run === undefined && known?.output !== step.check.output) this.set(step.check);
    }
    if (step.kind === 'removeService') this.deregister(step.id);
    if (step.kind !== 'setNode' || this.nodes.has(step.node.name)) return;
    this.nodes.add(step.node.name);
    this.hasChanged = true;
  }

  private report(assignment: number, reports: readonly CheckReport[]): void {
    if (assignment === 0) this.clientReports++;
    else if (assignment !== this.assignment) {
      this.tally.voidReports++;
      return;
    }
    for (const { id, status, output } of reports) {
      const check = this.checks.get(id);
      if (check !== undefined && (check.status !== status || check.output !== output))
        this.set({ ...check, status, output });
    }
  }

  private assign(epoch: number, silent: string): void {
    this.epoch = epoch;
    if (silent === this.silent) return;
    this.silent = silent;
    this.assignment++;
    this.hasChanged = true;
  }

  private expire(checks: readonly CheckAtIndex[]): void {
    for (const check of this.unchanged(checks)) {
      const sent = this.renewed.get(check.id);
      if (sent !== undefined) this.requirePassed(check.run!.ttlMs, sent, 'CK1');
      this.set({ ...check, status: 'critical', output: EXPIRED });
      this.tally.expiries++;
    }
  }

  private reap(checks: readonly CheckAtIndex[]): void {
    for (const { id, run, criticalSince } of this.unchanged(checks)) {
      this.requirePassed(run!.deregisterAfterMs, criticalSince ?? this.now(), 'CK3');
      this.checks.delete(id);
      this.renewed.delete(id);
      this.hasChanged = true;
      this.tally.removals++;
    }
  }

  private unchanged(checks: readonly CheckAtIndex[]): readonly KnownCheck[] {
    return [...this.checks.values()].filter((known) =>
      checks.some(({ id, index }) => id === known.id && index === known.index),
    );
  }

  private set(check: CatalogueCheck): void {
    const since = this.checks.get(check.id)?.criticalSince ?? this.now();
    const criticalSince = check.status === 'critical' ? since : undefined;
    this.checks.set(check.id, { ...check, index: this.history.length, criticalSince });
    this.hasChanged = true;
  }

  private requirePassed(spanMs: number, since: Moment, rule: string): void {
    const { atMs, jumpedMs } = this.now();
    const earlyMs = spanMs * (1 - this.ports.driftMax) - (atMs - since.atMs) - (jumpedMs - since.jumpedMs);
    require(earlyMs <= 1, rule, () => `a time of ${spanMs} ms ended ${earlyMs.toFixed(0)} ms too early`);
  }
}
