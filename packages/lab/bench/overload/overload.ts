/** `npm run bench -- --overload`: one user floods the leader of three full members, and a quiet user must not notice. */
import { fork } from 'node:child_process';
import { on } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildPackage } from '../../harness/install.ts';
import { cpuSeconds } from '../../harness/server-usage.ts';
import { type TargetName, targetNamed } from '../../harness/target.ts';
import { builtAs } from '../keys/all-scenarios.ts';
import { Client } from './client.ts';
import { keepApart } from './cores.ts';
import type { FloodOrder, FloodRates } from './flooder.ts';
import { QuietUser } from './quiet-user.ts';
import { cellsOf, faultsOf, type Names, OVERLOAD_FACTOR, type Row, tablesOf } from './rows.ts';
import { OVERLOADS } from './scenarios/all.ts';
import type { Scenario } from './scenarios/scenario.ts';
import {
  etcdServers,
  MEMORY_LIMIT_MIB,
  type Servers,
  synodServers,
  type Visitors,
  zookeeperServers,
} from './servers.ts';
import { privateMib } from './usage.ts';

export interface OverloadPlan {
  readonly scenarios: readonly string[];
  /** Undefined: all. */
  readonly floods: readonly string[] | undefined;
  readonly target: TargetName;
  /** False: members run from the sources, and take more memory. */
  readonly builds: boolean;
  readonly withPeers: boolean;
  readonly seconds: number;
  readonly scale: number;
  readonly directory: string;
}

/** In `floods`, it names the measurement of the typical request. */
export const RATE = 'rate';
/** In `floods`, it names the measurement of a busy writer beside the quiet user. */
export const PAIR = 'pair';
const SYNOD = 'Synod';
const SAMPLE_MS = 50;
/** A member that takes more is killed, before it takes the machine down. */
const KILLED_AT_MIB = 4 * MEMORY_LIMIT_MIB;
/** Members that together use less than this many cores are at rest. */
const RESTING_CORES = 0.3;
const REST_MS_MAX = 10_000;
const REST_SAMPLE_MS = 500;
/** The best rate is the higher of these numbers of closed loops. */
const LOOP_COUNTS = [8, 64];
const BUSY_WRITES = 300;
/** The busy writer runs alone and beside the quiet user in turns, because a machine's speed drifts. */
const PAIR_ROUNDS = 2;
/** Longer than a deadline, so that the member's queues are full when the counting begins. */
const LEAD_IN_SECONDS = 1.5;

export class Overload {
  private trial: Trial | undefined;
  private isOver = false;

  /** Resolves to the report, and to the rows that it has. Only Synod's rows can be bad. */
  async run(plan: OverloadPlan, onFailure: (error: unknown) => void) {
    const { directory } = plan;
    const target = plan.builds ? builtAs(plan.target, buildPackage()) : targetNamed(plan.target);
    // For ZooKeeper's data.
    process.env['TMPDIR'] = directory;
    const rows: Row[] = [];
    for (const scenario of plan.scenarios) {
      const { doors, peer } = OVERLOADS[scenario]!(plan.scale);
      const prepare = {
        [SYNOD]: () => synodServers(target, doors, directory),
        etcd: () => etcdServers(directory),
        ZooKeeper: zookeeperServers,
      };
      for (const system of [SYNOD, ...(plan.withPeers && peer ? [peer] : [])] as const) {
        if (this.isOver) break;
        this.trial = new Trial(plan, { scenario, system }, prepare[system], rows);
        // The other scenarios still have their figures.
        await this.trial.run().catch(onFailure);
        await this.trial.end().catch(onFailure);
      }
    }
    const lines = rows.map((row) => ({ ...row, isGood: row.system !== SYNOD || faultsOf(row).length === 0 }));
    return { lines, text: tablesOf(rows) };
  }

  async end(): Promise<void> {
    this.isOver = true;
    await this.trial?.end();
  }
}

/** One scenario on one system. */
class Trial {
  private readonly plan: OverloadPlan;
  private readonly names: Names;
  private readonly scenario: Scenario;
  private readonly prepare: () => Promise<Servers>;
  private readonly rows: Row[];
  private readonly sampling = setInterval(() => this.sample(), SAMPLE_MS);
  private servers: Servers | undefined;
  private visitors: Visitors | undefined;
  private processIds: readonly number[] = [];
  private peakMib = 0;
  private isOver = false;

  constructor(plan: OverloadPlan, names: Names, prepare: () => Promise<Servers>, rows: Row[]) {
    this.plan = plan;
    this.names = names;
    this.scenario = OVERLOADS[names.scenario]!(plan.scale);
    this.prepare = prepare;
    this.rows = rows;
  }

  async run(): Promise<void> {
    const isWanted = (name: string): boolean => this.plan.floods?.includes(name) ?? true;
    const floods = Object.keys(this.scenario.floods).filter(isWanted);
    if (floods.length === 0 && !isWanted(RATE) && !isWanted(PAIR)) return;
    const fillSeconds = await this.startAndFill();
    const size = { memoryMib: Math.max(...this.memories()), diskMib: await this.servers!.diskMib() };
    this.add({ kind: 'size', ...this.names, contents: this.scenario.contents, fillSeconds, ...size });
    const calmP99Ms = floods.length > 0 ? await this.measureCalm() : 0;
    if (isWanted(RATE)) await this.measureRates();
    for (const flood of floods) {
      // So that one flood is not blamed for what the one before has left.
      if (!(await this.hasRecovered())) await this.startAndFill();
      await this.measureFlood(flood, calmP99Ms);
    }
    if (isWanted(PAIR)) await this.measurePair();
  }

  async end(): Promise<void> {
    this.isOver = true;
    clearInterval(this.sampling);
    await this.destroy();
  }

  private async destroy(): Promise<void> {
    const { servers } = this;
    [this.servers, this.processIds] = [undefined, []];
    await servers?.destroy();
  }

  /** Resolves to the seconds of the filling. */
  private async startAndFill(): Promise<number> {
    if (this.isOver) throw new Error('the benchmark was stopped');
    await this.destroy();
    this.servers = await this.prepare();
    this.processIds = await this.servers.start();
    const client = new Client((await this.servers.visitors()).flooder);
    const startedMs = performance.now();
    await this.scenario.fill(client).finally(() => client.close());
    const seconds = (performance.now() - startedMs) / 1000;
    await this.rest();
    this.visitors = await this.servers.visitors();
    return seconds;
  }

  private async hasRecovered(): Promise<boolean> {
    if (this.hasEnded || this.memories().some((mib) => mib > MEMORY_LIMIT_MIB)) return false;
    const quiet = new QuietUser(this.scenario, this.visitors!.quiet);
    return quiet.isServed().finally(() => quiet.close());
  }

  private async measureCalm(): Promise<number> {
    const quiet = new QuietUser(this.scenario, this.visitors!.quiet);
    try {
      await quiet.lock();
      await quiet.p99Until(sleep(1000 * LEAD_IN_SECONDS));
      const p99Ms = await quiet.p99Until(sleep(1000 * this.plan.seconds));
      if (quiet.lost > 0) throw new Error(`${this.names.system} fails without a flood: ${quiet.lastFailure}`);
      return p99Ms;
    } finally {
      quiet.close();
    }
  }

  private async measureRates(): Promise<void> {
    const rateOf = async (load: FloodOrder['load'], seconds: number): Promise<FloodRates> => {
      const { rates, pid } = await this.flood(load, LEAD_IN_SECONDS, seconds);
      const rejoin = keepApart(pid, this.processIds);
      return rates.finally(rejoin).finally(() => this.rest());
    };
    let best = 0;
    for (const loops of LOOP_COUNTS)
      best = Math.max(best, (await rateOf({ loops }, this.plan.seconds / 2)).served);
    if (best === 0) throw new Error(`${this.names.system} did not serve ${this.scenario.typical.title}`);
    const overloaded = await rateOf({ perSecond: OVERLOAD_FACTOR * best }, this.plan.seconds);
    this.add({ kind: 'rate', ...this.names, request: this.scenario.typical.title, best, overloaded });
  }

  private async measurePair(): Promise<void> {
    const quiet = new QuietUser(this.scenario, this.visitors!.quiet);
    const write = () => this.flood({ writes: BUSY_WRITES }, LEAD_IN_SECONDS, this.plan.seconds / PAIR_ROUNDS);
    const figures = { alone: 0, beside: 0, p99Ms: 0 };
    try {
      for (let round = 0; round < PAIR_ROUNDS; round++) {
        figures.alone += (await (await write()).rates).served / PAIR_ROUNDS;
        const { rates } = await write();
        figures.p99Ms = Math.max(figures.p99Ms, await quiet.p99Until(rates));
        figures.beside += (await rates).served / PAIR_ROUNDS;
      }
      this.add({ kind: 'pair', ...this.names, ...figures, lost: quiet.lost });
    } finally {
      quiet.close();
    }
  }

  /** All but the p99 also covers the time after the flooder has left, until the members rest. */
  private async measureFlood(flood: string, calmP99Ms: number): Promise<void> {
    const quiet = new QuietUser(this.scenario, this.visitors!.quiet);
    try {
      const holdsLock = await quiet.lock();
      const observed = await this.servers!.observe();
      this.peakMib = 0;
      const { rates } = await this.flood(flood, 0, this.plan.seconds);
      const p99Ms = await quiet.p99Until(rates);
      await this.rest();
      const { lost, lastFailure } = quiet;
      const ofUser = { calmP99Ms, p99Ms, lost, lastFailure, keptLock: await holdsLock() };
      const ofMembers = { ...(await observed()), peakMib: this.peakMib, hasEnded: this.hasEnded };
      this.add({ kind: 'flood', ...this.names, flood, ...ofUser, ...ofMembers, rates: await rates });
      if (ofMembers.elections > 0 && !this.hasEnded) this.visitors = await this.servers!.visitors();
    } finally {
      quiet.close();
    }
  }

  /** Resolves when the flood has begun. */
  private async flood(load: FloodOrder['load'], leadInSeconds: number, seconds: number) {
    const visitor = this.visitors!.flooder;
    const child = fork(join(import.meta.dirname, 'flooder.ts'));
    const messages = on(child, 'message', { close: ['disconnect'] });
    const next = async (): Promise<unknown> => {
      const { done, value } = await messages.next();
      if (done) throw new Error('the flooder has failed');
      return value[0];
    };
    const { scenario } = this.names;
    child.send({
      scenario,
      scale: this.plan.scale,
      visitor,
      load,
      leadInSeconds,
      seconds,
    } satisfies FloodOrder);
    await next();
    return { pid: child.pid!, rates: next() as Promise<FloodRates> };
  }

  private async rest(): Promise<void> {
    const cpuNow = (): number => (this.hasEnded ? 0 : cpuSeconds(this.processIds));
    for (let waitedMs = 0; waitedMs < REST_MS_MAX; waitedMs += REST_SAMPLE_MS) {
      const before = cpuNow();
      await sleep(REST_SAMPLE_MS);
      if (cpuNow() - before < (RESTING_CORES * REST_SAMPLE_MS) / 1000) return;
    }
  }

  private get hasEnded(): boolean {
    return this.memories().includes(0);
  }

  private memories(): number[] {
    return this.processIds.map(privateMib);
  }

  private sample(): void {
    for (const [at, mib] of this.memories().entries()) {
      this.peakMib = Math.max(this.peakMib, mib);
      if (mib > KILLED_AT_MIB) process.kill(this.processIds[at]!, 'SIGKILL');
    }
  }

  /** Shows the row at once, with the words of the last failures. */
  private add(row: Row): void {
    this.rows.push(row);
    const { scenario, system, ...cells } = cellsOf(row);
    const failures = {
      'quiet user': row.kind === 'flood' && row.lastFailure,
      flooder:
        row.kind === 'rate' ? row.overloaded.lastFailure : row.kind === 'flood' && row.rates.lastFailure,
    };
    const facts = Object.entries(cells).map(([title, cell]) => `${title}: ${cell}`);
    process.stderr.write(
      `${scenario}, ${system}: ${facts.filter((fact) => !fact.endsWith(' ')).join('; ')}\n`,
    );
    for (const [who, words] of Object.entries(failures))
      if (words) process.stderr.write(`  the ${who} heard: ${words.replace(/\s+/g, ' ').slice(0, 200)}\n`);
  }
}
