/**
 * `npm run bench -- --calm --against PATH`: what admission costs while nobody floods. Two clusters take short turns under the same
 * closed loops, so that a change of the machine's speed hits both alike.
 */
import { buildPackage } from '../../harness/install.ts';
import { cpuSeconds } from '../../harness/server-usage.ts';
import type { TargetName } from '../../harness/target.ts';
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
  readonly directory: string;
}

interface Side {
  readonly processIds: readonly number[];
  /** Of two users at two addresses. */
  readonly clients: readonly Client[];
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
  async run({ scenarios, against, target, seconds, directory }: CalmPlan) {
    const programs = [buildPackage(), against];
    const lines = [];
    for (const name of scenarios) {
      const { doors, fill, read, write, typical, everyday } = OVERLOADS[name]!(SCALE);
      const sides: Side[] = [];
      for (const program of programs) {
        const servers = serversOf(
          await Site.prepare({ target: builtAs(target, program), doors, flags: [], directory }),
        );
        this.running.push(servers);
        const processIds = await servers.start();
        const clients = Object.values(await servers.visitors()).map(
          (visitor) => new Client(visitor, { reading: 'discards' }),
        );
        await fill(clients[0]!);
        sides.push({ processIds, clients });
      }
      const steps = {
        'a small read': read,
        'a small write': write,
        [typical.title]: typical.step,
        ...everyday,
      };
      for (const [request, step] of Object.entries(steps))
        for (const users of [1, 2]) {
          const { rate, ratio, cpuRatio } = await compare(sides, step, users, seconds);
          const cells = [name, request, `${users}`, countText(rate), ratio.toFixed(2), cpuRatio.toFixed(2)];
          process.stderr.write(`${cells.join('; ')}\n`);
          lines.push({ cells, isGood: ratio >= RATIO_MIN });
        }
      for (const client of sides.flatMap(({ clients }) => clients)) client.close();
      await this.end();
    }
    const titles = [
      'scenario',
      'request',
      'users',
      '/s',
      'to the other build',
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
