/** The flooder's process. It takes one order, says when it begins, and reports when its time is over. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, type Visitor } from './client.ts';
import { OVERLOADS } from './scenarios/all.ts';
import { type Flood, times } from './scenarios/scenario.ts';

export interface FloodOrder {
  readonly scenario: string;
  readonly scale: number;
  readonly visitor: Visitor;
  /** The name of a flood, the typical request in closed loops or at a fixed rate, or small writes in closed loops. */
  readonly load:
    | string
    | { readonly loops: number }
    | { readonly perSecond: number }
    | { readonly writes: number };
  /** Nothing is counted during these first seconds. */
  readonly leadInSeconds: number;
  readonly seconds: number;
}

/** Each a second. `failed`: refused, or given up at the deadline. */
export interface FloodRates extends Readonly<Record<'offered' | 'served' | 'failed', number>> {
  readonly lastFailure: string;
}

/** A real flooder has its own machine, and takes no processor from the members. */
const NICENESS = 10;
const RETRY_MS = 20;
const DEADLINE_MS = 1_000;
const OPEN_LOOP_CONNECTIONS = 16;
/** More requests in one turn would keep the flooder from reading its answers. */
const burstMax = (perSecond: number): number => Math.max(100, perSecond / 100);

process.on('disconnect', () => process.exit());
const [order] = (await once(process, 'message')) as [FloodOrder];
const { visitor, load, seconds } = order;
const { floods, typical, write } = OVERLOADS[order.scenario]!(order.scale);
const counts = { offered: 0, served: 0, failed: 0 };
let lastFailure = '';

function attempt(step: Flood['step'], client: Client, loop: number): Promise<unknown> {
  return step(client, counts.offered++, loop).then(
    () => counts.served++,
    (error: Error) => {
      counts.failed++;
      lastFailure = error.message;
      return sleep(RETRY_MS);
    },
  );
}

function inClosedLoops({ loops, connections = loops, stalls, step }: Flood): void {
  const clients = times(connections, () => new Client(visitor, { reading: stalls ? 'stalls' : 'discards' }));
  times(loops, async (loop) => {
    for (;;) await attempt(step, clients[loop % connections]!, loop);
  });
}

function atRate(perSecond: number): void {
  // Each timeout costs a connection. Binding to an address takes a millisecond once thousands of ports are in TIME_WAIT.
  const unbound = { ...visitor, from: undefined };
  const clients = times(
    OPEN_LOOP_CONNECTIONS,
    () => new Client(unbound, { reading: 'discards', deadlineMs: DEADLINE_MS }),
  );
  const startedMs = performance.now();
  setInterval(() => {
    const due = Math.min(
      (perSecond * (performance.now() - startedMs)) / 1000,
      counts.offered + burstMax(perSecond),
    );
    while (counts.offered < due) void attempt(typical.step, clients[counts.offered % clients.length]!, 0);
  }, 1);
}

// On Linux each thread has its own priority, and V8 compiles and collects in several.
const priority = Math.min(19, getPriority() + NICENESS);
for (const thread of readdirSync('/proc/self/task')) setPriority(Number(thread), priority);
process.send!('begins');
if (typeof load === 'string') inClosedLoops(floods[load]!);
else if ('loops' in load) inClosedLoops({ ...load, step: typical.step });
else if ('writes' in load)
  inClosedLoops({ loops: load.writes, connections: OPEN_LOOP_CONNECTIONS, step: write });
else atRate(load.perSecond);
await sleep(1000 * order.leadInSeconds);
const [before, startedMs] = [{ ...counts }, performance.now()];
await sleep(1000 * seconds);
const rate = (name: keyof typeof counts): number =>
  (1000 * (counts[name] - before[name])) / (performance.now() - startedMs);
const rates: FloodRates = {
  offered: rate('offered'),
  served: rate('served'),
  failed: rate('failed'),
  lastFailure,
};
process.send!(rates, () => process.exit());
