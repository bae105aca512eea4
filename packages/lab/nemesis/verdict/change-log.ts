/**
 * The recent history of the keyspace, as one watch of all keys told it. Every answer that names a revision must agree with it,
 * whichever member gave the answer. So the watch checks the answers, and the answers check the watch.
 */
import type { Findings } from './findings.ts';

export interface KeyChange {
  readonly key: string;
  readonly revision: number;
  /** Null for a deletion. */
  readonly value: string | null;
  /** How often the key was put since its creation. 0 for a deletion. */
  readonly version: number;
}

const REVISIONS_KEPT = 20_000;

export const describeChange = (change: KeyChange | undefined): string =>
  change === undefined
    ? 'nothing'
    : `${change.key}=${change.value?.slice(0, 30) ?? 'deleted'} (revision ${change.revision}, version ${change.version})`;

export const isSameChange = (a: KeyChange | undefined, b: KeyChange | undefined): boolean =>
  a?.key === b?.key && a?.revision === b?.revision && a?.value === b?.value && a?.version === b?.version;

export class ChangeLog {
  /** The latest known revision. */
  revision = 0;
  /** The log knows the state at this revision, and every change after it. */
  base = 0;
  private readonly findings: Findings;
  private readonly byRevision = new Map<number, readonly KeyChange[]>();
  /** Oldest first. */
  private readonly byKey = new Map<string, KeyChange[]>();
  /** Checks by the revision that they wait for. */
  private readonly waiting = new Map<number, (() => void)[]>();

  constructor(findings: Findings) {
    this.findings = findings;
  }

  get hasWaitingChecks(): boolean {
    return this.waiting.size > 0;
  }

  /** Starts from a complete state: at first, and when a compaction overtook the watch. Drops the checks up to that revision. */
  reset(revision: number, state: readonly KeyChange[]): void {
    if (revision < this.revision)
      this.findings.violate(
        'revision-order',
        `The cluster went back from revision ${this.revision} to ${revision}`,
      );
    this.revision = revision;
    this.base = revision;
    this.byRevision.clear();
    this.byKey.clear();
    for (const record of state) this.byKey.set(record.key, [record]);
    for (const awaited of this.waiting.keys()) if (awaited <= revision) this.waiting.delete(awaited);
  }

  /** Adds all changes of one revision. */
  append(revision: number, changes: readonly KeyChange[]): void {
    if (revision !== this.revision + 1) {
      this.findings.violate('watch', `The watch of all keys got revision ${revision} after ${this.revision}`);
      return;
    }
    for (const change of changes) this.add(change);
    this.byRevision.set(revision, changes);
    this.revision = revision;
    for (const check of this.waiting.get(revision) ?? []) check();
    this.waiting.delete(revision);
    if (revision - this.base > REVISIONS_KEPT) this.forgetOldest();
  }

  /** Runs the check as soon as the log has this revision, unless the log has forgotten it. */
  at(revision: number, check: () => void): void {
    if (revision > this.revision) this.waiting.set(revision, [...(this.waiting.get(revision) ?? []), check]);
    else if (revision >= this.base) check();
  }

  changesAt(revision: number): readonly KeyChange[] {
    return this.byRevision.get(revision) ?? [];
  }

  /** Undefined if the key did not exist at that revision. */
  recordAt(key: string, revision: number): KeyChange | undefined {
    const last = this.byKey.get(key)?.findLast((change) => change.revision <= revision);
    return last?.value === null ? undefined : last;
  }

  /** A client read or wrote this value at this revision. */
  expectValue(client: string, { key, value, revision }: Omit<KeyChange, 'version'>): void {
    this.at(revision, () => {
      const record = this.recordAt(key, revision);
      if ((record?.value ?? null) === value) return;
      const told = `${client} was told ${key}=${value} at revision ${revision}`;
      this.findings.violate('one-history', `${told}, but the history has ${describeChange(record)}`);
    });
  }

  /** A member listed all its keys at this revision. */
  expectState(member: string, revision: number, state: readonly KeyChange[]): void {
    this.at(revision, () => {
      const listed = new Map(state.map((record) => [record.key, record]));
      for (const key of new Set([...listed.keys(), ...this.byKey.keys()])) {
        const [found, expected] = [listed.get(key), this.recordAt(key, revision)];
        if (!isSameChange(found, expected))
          this.findings.violate(
            'read-back',
            `${member} has ${describeChange(found)}, but the history has ${describeChange(expected)}`,
          );
      }
    });
  }

  /** For a change whose value a client sent only once. */
  expectFirstUse(change: KeyChange): void {
    const first = this.byKey.get(change.key)?.find(({ value }) => value === change.value);
    if (change.value !== null && first !== undefined && first.revision < change.revision)
      this.findings.violate('applied-once', `${describeChange(change)} repeats revision ${first.revision}`);
  }

  private add(change: KeyChange): void {
    const changes = this.byKey.get(change.key) ?? [];
    const version = changes.at(-1)?.version ?? 0;
    if (change.value === null ? version === 0 : change.version !== version + 1)
      this.findings.violate(
        'one-history',
        `${describeChange(change)} follows ${describeChange(changes.at(-1))}`,
      );
    changes.push(change);
    this.byKey.set(change.key, changes);
  }

  private forgetOldest(): void {
    this.base++;
    for (const change of this.changesAt(this.base)) {
      const changes = this.byKey.get(change.key)!;
      changes.splice(0, changes.indexOf(change) + (change.value === null ? 1 : 0));
      if (changes.length === 0) this.byKey.delete(change.key);
    }
    this.byRevision.delete(this.base);
  }
}
