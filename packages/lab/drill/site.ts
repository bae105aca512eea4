/** The machines of one drill, and the applications that use them all the time. */
import { type Access, createAccess, enableAuthentication } from '../harness/everything-on.ts';
import { ROOT } from '../harness/paths.ts';
import type { AllowedLoss } from '../harness/stores/ledger.ts';
import { Load, STORES, STORES_OF_VERSION_5 } from '../harness/stores/load.ts';
import type { Store } from '../harness/stores/store.ts';
import { Machine } from './machine.ts';

export interface SitePlan {
  readonly directory: string;
  readonly consensus: string;
  /** The directory of the release that runs first. */
  readonly release: string;
  readonly zones?: readonly string[] | undefined;
  readonly machineCount?: number | undefined;
  readonly pauseMs?: number | undefined;
  readonly isOneSite?: true | undefined;
  readonly isManaged: boolean;
  say(line: string): void;
}

const MACHINE_COUNT = 5;
const FOUNDER_COUNT = 3;
/** For each store, before the first step and before each comparison. */
export const WRITES_BETWEEN_STEPS = 20;

export class Site {
  readonly plan: SitePlan;
  readonly machines: readonly Machine[];
  /** A managed cluster has none until it is founded. */
  access!: Access;
  load!: Load;
  /** The members whose addresses the applications have. Undefined: those that serve. */
  endpoints: readonly Machine[] | undefined;

  static async create(plan: SitePlan): Promise<Site> {
    const access = plan.isManaged ? undefined : createAccess(plan.directory, ['127.0.0.1']);
    const machines = Array.from({ length: plan.machineCount ?? MACHINE_COUNT }, (_, at) =>
      Machine.create(plan.directory, `m${at + 1}`, { ...plan, access }),
    );
    return new Site(plan, await Promise.all(machines), access);
  }

  private constructor(plan: SitePlan, machines: readonly Machine[], access: Access | undefined) {
    this.plan = plan;
    this.machines = machines;
    if (access !== undefined) this.access = access;
    for (const [at, zone] of plan.zones?.entries() ?? [])
      Object.assign(machines[at]!.settings, zone === 'witness' ? { witness: 'true' } : { zone });
  }

  get founders(): [Machine, Machine, Machine] {
    return this.machines.slice(0, this.plan.zones?.length ?? FOUNDER_COUNT) as [Machine, Machine, Machine];
  }

  get running(): Machine[] {
    return this.machines.filter(({ isExpected }) => isExpected);
  }

  get serving(): Machine[] {
    return this.running.filter(({ isWitness, isObserver }) => !isWitness && !isObserver);
  }

  /** Founds a cluster of `synod start`, enables authentication, and starts the load. */
  async found(): Promise<void> {
    const { founders } = this;
    for (const { settings } of founders)
      settings['initial-cluster'] = founders.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    await Promise.all(founders.map((machine) => machine.start()));
    this.access = await enableAuthentication(founders[0].addresses, this.access);
    await this.startLoad([...STORES, ...(this.plan.release === ROOT ? STORES_OF_VERSION_5 : [])]);
  }

  async startLoad(stores: readonly Store[]): Promise<void> {
    this.load = new Load({
      access: this.access,
      pauseMs: this.plan.pauseMs ?? 50,
      members: () => (this.endpoints ?? this.serving).map(({ addresses }) => addresses),
    });
    await this.load.add(stores);
    await this.work();
    this.plan.say('the members serve the load');
  }

  /** Resolves when every store has acknowledged some more writes. The load goes on. */
  async work(): Promise<void> {
    this.load.start();
    await this.load.progress(WRITES_BETWEEN_STEPS);
  }

  /** Checks that everything is served, and that each running member has all that was acknowledged. */
  async verify(): Promise<void> {
    await this.work();
    await this.load.stop();
    for (const machine of this.serving) await this.compare(machine);
    this.load.start();
  }

  /** The load must be stopped. */
  async compare(at: Machine, lossOf?: (store: Store) => AllowedLoss | undefined): Promise<void> {
    for (const machine of this.machines) machine.checkRuns();
    const results = await this.load.compare(lossOf, at.addresses);
    this.plan.say(`compared at ${at.name}: ${countsOf(results)}`);
    assertRight(results);
  }
}

type Comparisons = Awaited<ReturnType<Load['compare']>>;

export function assertRight(results: Comparisons): void {
  const wrong = results
    .filter(({ problems }) => problems.length > 0)
    .map(
      ({ store, problems }) => `${store.name}, ${problems.length} wrong: ${problems.slice(0, 5).join('; ')}`,
    );
  if (wrong.length > 0) throw new Error(wrong.join('\n'));
}

export function countsOf(results: Comparisons): string {
  return results
    .map(
      ({ store, itemCount, lostCount }) =>
        `${itemCount} ${store.name}${lostCount > 0 ? ` (${lostCount} lost, as allowed)` : ''}`,
    )
    .join(', ');
}

export function pausesOf({ writers }: Load): string {
  return writers
    .map(({ store, pauseMsMax }) => `${store.name} ${(pauseMsMax / 1_000).toFixed(1)} s`)
    .join(', ');
}
