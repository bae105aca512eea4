/**
 * Visits the databases one at a time, lists their needs, and tries them. A need that many databases share is tried in one. The
 * results outlast a run of the server, because they describe the machine.
 */
import type { WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import { faultOf } from '../server/builds.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { SqlFailure } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { hasCopiedMaps } from './copied-maps.ts';
import { type ListedDatabase, runComposed, visit } from './databases.ts';
import { shortfallOf } from './library-files.ts';
import { CRASHES_MAX, LIST_AGAIN_MS, SESSION_MS, TRY_AGAIN, VISIT_REST } from './limits.ts';
import { listNeeds, type Need, needsOfLogin } from './needs.ts';

/** A need, and the id of a database that has it. */
export interface NeedPlace {
  readonly key: string;
  readonly database: string;
}

export interface Lack extends Need {
  readonly database: ListedDatabase;
  readonly complaint: string;
  /** Its trials have crashed the server, so the member makes no more. */
  readonly isGivenUp?: boolean;
}

interface Trial {
  /** Empty: it has passed. Undefined: no trial has given a result yet. */
  complaint?: string;
  dueAtMs: number;
  crashes: number;
}

interface Visited {
  database: ListedDatabase;
  needs: readonly Need[];
  listedAtMs: number;
  hasCopiedMaps?: boolean;
}

type Role = keyof typeof LIST_AGAIN_MS;
type Visit = { readonly visited: Visited; readonly key?: string };

/** These say nothing about the machine: a lock, a conflict with the replay, a stop, a limit, or a dropped object. */
const PASSING = /^(08|25|3[DF]|40|53|57|55P03|42704)/;
/** A login's errors that do. PostgreSQL gives a missing locale the code of an internal error. */
const BROKEN = /^(22023|58|XX)/;
/** After the login, concurrent DDL can cause this error too. */
const INTERNAL_ERROR = 'XX000';

export class NeedTrials {
  /** Replaced after each change. */
  lacks: readonly Lack[] = [];
  private readonly state: () => WalLogState;
  /** By id, the oldest first. */
  private databases = new Map<string, Visited>();
  private readonly trials = new Map<string, Trial>();
  /** What other voters lack. */
  private heard: readonly NeedPlace[] = [];
  private restsUntilMs = 0;

  constructor(state: () => WalLogState) {
    this.state = state;
  }

  /** The keys of what other voters lack, and this member has tried with success since it heard of that. */
  get proven(): string[] {
    return [...new Set(this.heard.map(({ key }) => key))].filter(
      (key) => this.trials.get(key)?.complaint === '',
    );
  }

  /** The databases in which this release of PostgreSQL may return deleted rows. */
  get withCopiedMaps(): ListedDatabase[] {
    return [...this.databases.values()].flatMap((one) => (one.hasCopiedMaps ? one.database : []));
  }

  hear(lacks: readonly NeedPlace[]): void {
    const { proven } = this;
    for (const { key } of lacks)
      if (this.trials.get(key)?.complaint === '' && !proven.includes(key)) this.trials.delete(key);
    this.heard = lacks;
  }

  know(databases: readonly ListedDatabase[]): void {
    const unvisited = { needs: [], listedAtMs: Number.NEGATIVE_INFINITY };
    this.databases = new Map(
      databases.map((database) => [
        database.oid,
        Object.assign(this.databases.get(database.oid) ?? { ...unvisited }, { database }),
      ]),
    );
    this.review();
  }

  /** Makes the visits that are due. Needs that are in doubt do not wait for the round through all databases. */
  async step(server: ServerProcess, role: Role): Promise<void> {
    const ordinary = performance.now() < this.restsUntilMs ? undefined : this.nextOrdinary(role);
    if (ordinary !== undefined) {
      const startMs = performance.now();
      await this.make(server, role, ordinary);
      const restMs = Math.min(VISIT_REST.msMax, VISIT_REST.factor * (performance.now() - startMs));
      this.restsUntilMs = performance.now() + restMs;
    }
    for (let next = this.nextInDoubt(); next !== undefined && (await this.make(server, role, next)); )
      next = this.nextInDoubt();
  }

  private nextOrdinary(role: Role): Visit | undefined {
    let first: { visit?: Visit; atMs: number } = { atMs: performance.now() };
    for (const visited of this.databases.values()) {
      const listAtMs = visited.listedAtMs + LIST_AGAIN_MS[role];
      if (listAtMs < first.atMs) first = { visit: { visited }, atMs: listAtMs };
      for (const { key, trial } of visited.needs) {
        const { dueAtMs } = this.trialOf(key);
        if (trial !== undefined && dueAtMs < first.atMs) first = { visit: { visited, key }, atMs: dueAtMs };
      }
    }
    return first.visit;
  }

  private nextInDoubt(): Visit | undefined {
    let first: { visit?: Visit; atMs: number } = { atMs: performance.now() };
    const weigh = (visited: Visited | undefined, key: string): void => {
      const { complaint, dueAtMs } = this.trialOf(key);
      if (visited !== undefined && complaint !== '' && dueAtMs < first.atMs)
        first = { visit: { visited, key }, atMs: dueAtMs };
    };
    for (const { database, key } of this.heard) weigh(this.databases.get(database), key);
    for (const visited of this.databases.values()) for (const { key } of visited.needs) weigh(visited, key);
    return first.visit;
  }

  /** Resolves to whether the need has passed. */
  private async make(server: ServerProcess, role: Role, { visited, key }: Visit): Promise<boolean> {
    const { database } = visited;
    const startMs = performance.now();
    const tried = new Set(key === undefined ? [] : [key]);
    const checksMaps = role === 'primary' && faultOf(server.directory.programs.version) !== undefined;
    let isOpen = false;
    visited.listedAtMs = startMs;
    try {
      await visit(server, database, async (connection) => {
        isOpen = true;
        visited.needs = await listNeeds(connection, database, this.state());
        visited.hasCopiedMaps = checksMaps && (await hasCopiedMaps(connection));
        for (const need of visited.needs) if (need.trial === undefined) this.trialOf(need.key).complaint = '';
        for (const need of this.ofOneSession(visited.needs, key)) {
          tried.add(need.key);
          const isUsable = await tryNeed(connection, need, this.trialOf(need.key));
          if (!isUsable || performance.now() - startMs > SESSION_MS.trials) break;
        }
      });
    } catch (error) {
      if (
        error instanceof SqlFailure &&
        BROKEN.test(error.code) &&
        !(isOpen && error.code === INTERNAL_ERROR)
      ) {
        const need = needsOfLogin(database)[/locale|collator/.test(error.message) ? 'locale' : 'files'];
        visited.needs = [need];
        this.trialOf(need.key).complaint = error.message;
      }
    }
    for (const one of tried) this.plan(this.trialOf(one), performance.now() - startMs);
    const hasPassed = key !== undefined && this.trialOf(key).complaint === '';
    this.review();
    return hasPassed;
  }

  /** A library gets a session that has loaded nothing yet. The other due needs share one, because there may be hundreds. */
  private ofOneSession(needs: readonly Need[], key: string | undefined): Need[] {
    const first = needs.find((need) => need.key === key);
    if (first === undefined) return [];
    if (first.library !== undefined) return [first];
    const isDue = (need: Need): boolean => this.trialOf(need.key).dueAtMs < performance.now();
    return [first, ...needs.filter((need) => need !== first && need.library === undefined && isDue(need))];
  }

  private plan(trial: Trial, tookMs: number): void {
    const { ms, factor } = TRY_AGAIN[trial.complaint === '' ? 'passed' : 'open'];
    trial.dueAtMs =
      trial.crashes >= CRASHES_MAX
        ? Number.POSITIVE_INFINITY
        : performance.now() + Math.max(ms, factor * tookMs);
  }

  private trialOf(key: string): Trial {
    const trial = this.trials.get(key) ?? { dueAtMs: 0, crashes: 0 };
    this.trials.set(key, trial);
    return trial;
  }

  /** Collects the lacks, and forgets what no database needs any more. */
  private review(): void {
    const keys = new Set<string>();
    const lacks: Lack[] = [];
    for (const { database, needs } of this.databases.values())
      for (const need of needs) {
        const { complaint, crashes = 0 } = this.trials.get(need.key) ?? {};
        if (complaint && !keys.has(need.key))
          lacks.push({ ...need, database, complaint, isGivenUp: crashes >= CRASHES_MAX });
        keys.add(need.key);
      }
    for (const { key } of this.heard) keys.add(key);
    for (const key of this.trials.keys()) if (!keys.has(key)) this.trials.delete(key);
    this.lacks = lacks;
  }
}

/** Resolves to false if the session may have ended. A further trial in it would look like a crash. */
async function tryNeed(connection: SqlConnection, need: Need, trial: Trial): Promise<boolean> {
  if (need.trial === undefined) return true;
  const shortfall = need.library === undefined ? undefined : await shortfallOf(connection, need.library);
  try {
    trial.complaint = shortfall ?? (await runComposed(connection, need.trial))[0]?.[0] ?? '';
    trial.crashes = 0;
  } catch (error) {
    if (!(error instanceof SqlFailure)) {
      if (++trial.crashes >= CRASHES_MAX) trial.complaint = 'loading it has crashed PostgreSQL';
      return false;
    }
    trial.crashes = 0;
    if (PASSING.test(error.code) || error.message.includes('recovery')) return false;
    trial.complaint = error.message;
  }
  return true;
}
