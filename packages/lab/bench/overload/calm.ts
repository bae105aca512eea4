/**
 * `npm run bench -- --calm --against PATH`: what admission costs while nobody floods. Two clusters take short turns under the same
 * closed loops, so that a change of the machine's speed hits both alike. Two clusters of one build differ by up to a tenth, so each
 * round has new ones.
 */
import { buildPackage } from '../../harness/install.ts';
import { cpuSeconds } from '../../harness/server-usage.ts';
import type { TargetName } from '../../harness/target.ts';
import { median } from '../comparison/figures.ts';
import { builtAs } from '../keys/all-scenarios.ts';
import { Client } from './client.ts';
import { OVERLOADS } from './scenarios/all.ts';
import { countText, type Step, times } from './scenarios/scenario.ts';
import { type Servers, serversOf } from './servers.ts';
import { Site } from './site.ts';
import { table } from './usage.ts';

export interface CalmPlan {
  readonly scenarios: readonly string[];
  /** The program of the other build. */
  readonly against: string;
  readonly target: TargetName;
  /** For each build and row. */
  readonly seconds: number;
  readonly rounds: number;
  readonly directory: string;
}

interface Side {
  readonly processIds: readonly number[];
  /** Of two users at two addresses. */
  readonly clients: readonly Client[];
}

interface RowResult {
  readonly names: readonly string[];
  readonly rate: number;
  readonly ratio: number;
  readonly cpuRatio: number;
}

const SCALE = 0.02;
const LOOPS = 64;
const TURN_MS = 250;
/** They also outlast the second for which a user of the row before counts as active. */
const WARM_UP_TURNS = 6;
const RATIO_MIN = 0.95;

export class Calm {
  private readonly running: Servers[] = [];

  /** Resolves to the report, and to the rows that it has. */
  async run(plan: CalmPlan) {
    const programs = [buildPackage(), plan.against];
    const lines = [];
    for (const name of plan.scenarios) {
      const results: RowResult[] = [];
      for (let round = 0; round < plan.rounds; round++)
        results.push(...(await this.round(plan, name, programs, round)));
      for (const rounds of Map.groupBy(results, ({ names }) => names.join()).values()) {
        const [rate, ratio, cpuRatio] = (['rate', 'ratio', 'cpuRatio'] as const).map((figure) =>
          median(rounds.map((one) => one[figure])),
        ) as [number, number, number];
        const ratios = rounds.map((one) => one.ratio);
        const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
        const cells = [...rounds[0]!.names, countText(rate), ratio.toFixed(2), range, cpuRatio.toFixed(2)];
        lines.push({ cells, isGood: ratio >= RATIO_MIN });
      }
    }
    const titles = [
      'scenario',
      'request',
      'users',
      '/s',
      'to the other build',
      'in the rounds',
      'CPU, to the other build',
      'verdict',
    ];
    return {
      lines,
      text: table([titles, ...lines.map(({ cells, isGood }) => [...cells, isGood ? 'ok' : 'SLOWER'])]),
    };
  }

  async end(): Promise<void> {
    await Promise.all(this.running.splice(0).map((servers) => servers.destroy()));
  }

  private async round(
    plan: CalmPlan,
    name: string,
    programs: readonly string[],
    round: number,
  ): Promise<RowResult[]> {
    const { doors, fill, read, write, typical, everyday } = OVERLOADS[name]!(SCALE);
    const processIds: (readonly number[])[] = [];
    // The builds take turns at being the older cluster.
    for (const at of round % 2 === 0 ? [0, 1] : [1, 0]) {
      const target = builtAs(plan.target, programs[at]!);
      const servers = serversOf(await Site.prepare({ target, doors, flags: [], directory: plan.directory }));
      this.running[at] = servers;
      processIds[at] = await servers.start();
      const client = new Client((await servers.visitors()).flooder);
      await fill(client).finally(() => client.close());
    }
    const results: RowResult[] = [];
    const steps = {
      'a small read': read,
      'a small write': write,
      [typical.title]: typical.step,
      ...everyday,
    };
    for (const [request, step] of Object.entries(steps))
      for (const users of [1, 2]) {
        const sides: Side[] = [];
        // The leader may have changed.
        for (const [at, servers] of this.running.entries()) {
          const visitors = Object.values(await servers.visitors());
          const clients = visitors.map((visitor) => new Client(visitor, { reading: 'discards' }));
          sides.push({ processIds: processIds[at]!, clients });
        }
        const result = {
          names: [name, request, `${users}`],
          ...(await compare(sides, step, users, plan.seconds)),
        };
        for (const client of sides.flatMap(({ clients }) => clients)) client.close();
        const figures = [countText(result.rate), result.ratio.toFixed(2), result.cpuRatio.toFixed(2)];
        process.stderr.write(`${[...result.names, ...figures].join('; ')}\n`);
        results.push(result);
      }
    await this.end();
    return results;
  }
}

async function compare(sides: readonly Side[], step: Step, users: number, seconds: number) {
  const sums = sides.map(() => ({ count: 0, ms: 0, cpuSeconds: 0 }));
  let count = 0;
  for (let turn = -WARM_UP_TURNS; turn < (1000 * seconds) / TURN_MS; turn++) {
    const cpuNow = () => sides.map(({ processIds }) => cpuSeconds(processIds));
    const cpuBefore = cpuNow();
    for (const [at, { clients }] of sides.entries()) {
      const [countBefore, startedMs] = [count, performance.now()];
      await Promise.all(
        times(LOOPS, async (loop) => {
          while (performance.now() < startedMs + TURN_MS) await step(clients[loop % users]!, count++, loop);
        }),
      );
      if (turn < 0) continue;
      sums[at]!.count += count - countBefore;
      sums[at]!.ms += performance.now() - startedMs;
    }
    // A member goes on working in the other's turn, for example on its commit.
    if (turn >= 0) for (const [at, cpu] of cpuNow().entries()) sums[at]!.cpuSeconds += cpu - cpuBefore[at]!;
  }
  const [own, other] = sums.map((sum) => ({
    rate: (1000 * sum.count) / sum.ms,
    cpu: sum.cpuSeconds / sum.count,
  }));
  return { rate: own!.rate, ratio: own!.rate / other!.rate, cpuRatio: own!.cpu / other!.cpu };
}
