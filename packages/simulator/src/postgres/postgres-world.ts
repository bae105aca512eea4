/**
 * A world whose members supervise PostgreSQL. To the usual faults it adds faults between the steps of the roles, and an operator
 * who hands over, restarts and upgrades.
 */
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { UpgradeAttempt } from '@synod/coordination/postgres/roles/upgrade-attempt.ts';
import { isWorldFailure, require } from '../model/rule-broken.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { AsyncRun } from '../run/async-run.ts';
import { World, type WorldOptions } from '../run/world.ts';
import type { Settle } from '../run/world-kind.ts';
import { upgrade } from './modelled-steps.ts';
import { PostgresMember, type PostgresSurroundings, type SupervisedLife } from './postgres-member.ts';
import type { PostgresMutant } from './postgres-mutants.ts';
import { type WalEntryCommand, WalHistory, walModule } from './wal-history.ts';

const OPERATOR_MS = 4_000;
/** The steps of a rewind and of an upgrade are struck so much more often. */
const RARE_STEP_FACTOR = 5;
const OUTAGE_MS_MAX = 6_000;
/** The database makes promotions fail for up to this long. */
const REFUSAL_MS_MAX = 30_000;
/** In that time a member fails twice at once, and again after its rests of 5 and 10 s. */
const REFUSED_PROMOTIONS_MAX = 4;
/** A member may still rest when everything heals. */
const CALM_MS = 400_000;
const LOOK_MS = 500;

export class PostgresWorld implements PostgresSurroundings {
  readonly world: World;
  readonly history = new WalHistory();
  readonly random: SeededRandom;
  readonly members: readonly PostgresMember[];
  readonly tally = { commits: 0, rewinds: 0, refusedPromotions: 0, interruptedUpgrades: 0, struckSteps: 0 };
  isCalm = false;
  hasOverflow = false;
  private readonly time: AsyncRun;
  private readonly mutant: PostgresMutant | undefined;
  private readonly strikeChance: number;
  /** While the database makes promotions fail: how often each life has failed. */
  private refusal: Map<SupervisedLife, number> | undefined;

  constructor(options: WorldOptions, settle: Settle) {
    const { history } = this;
    this.random = new SeededRandom(options.seed, 'postgres');
    this.mutant = options.mutant;
    this.strikeChance = this.random.pick([0, 0.01, 0.04]);
    const apply = (command: unknown) => {
      history.apply(this.world.commandLog.last, (command as WalEntryCommand).payload);
      return { kind: 'applied' };
    };
    this.world = new World({
      ...options,
      clients: 0,
      errands: false,
      modules: [{ module: walModule, createReference: () => ({ apply }) }],
      createMember: (...parts) => new PostgresMember(this, ...parts),
    });
    this.members = this.world.members as PostgresMember[];
    this.time = new AsyncRun(this.world, settle);
    this.mutant?.history?.(history);
  }

  readonly watch = (work: Promise<unknown>): void => this.time.watch(work);

  /** Rejects with RuleBroken for the first rule that breaks. */
  async run(): Promise<void> {
    const { world, random, members, tally } = this;
    for (const member of members) member.start();
    world.injector.plan(world.faults);
    while (world.queue.nowMs < world.shape.faultsMs) {
      await this.advance(random.below(2 * OPERATOR_MS));
      this.operate(random.pick(members));
    }
    world.trace.note('everything heals');
    this.isCalm = true;
    this.refusal = undefined;
    world.injector.heal();
    for (const member of members) Object.assign(member, { isDrained: false }).start();
    await this.demand(() =>
      members.some(({ supervised }) => supervised?.supervisor.primary)
        ? undefined
        : 'no member is the primary',
    );
    // Now the transaction can end.
    this.hasOverflow = false;
    const { commits } = tally;
    const { endLsn } = this.history.state;
    await this.demand(() => (tally.commits > commits ? this.whoIsLate(endLsn) : 'no commit is answered'));
  }

  began(life: SupervisedLife): void {
    const { steps } = life;
    const { rewind } = steps;
    steps.rewind = (...order) => rewind(...order).finally(() => this.tally.rewinds++);
    this.mutant?.supervised?.(life);
  }

  committed(): void {
    this.tally.commits++;
  }

  checkDatabase(life: SupervisedLife, reign: Reign): void {
    if (this.refusal === undefined) return;
    const count = (this.refusal.get(life) ?? 0) + Number(reign.isCurrent);
    this.refusal.set(life, count);
    this.tally.refusedPromotions++;
    require(count <= REFUSED_PROMOTIONS_MAX, 'PG19', () =>
      `${life.site.title} has spent its files on ${count} promotions that the database refuses`);
    throw new Error('the database refuses a statement');
  }

  mayStrike(member: PostgresMember): void {
    const isRare = ['rewinding', 'upgrading'].includes(member.supervised?.supervisor.role ?? '');
    if (this.isCalm || !this.random.chance(this.strikeChance * (isRare ? RARE_STEP_FACTOR : 1))) return;
    this.tally.struckSteps++;
    this.strike(member);
  }

  private strike(member: PostgresMember): void {
    const { random, world } = this;
    const forMs = random.below(OUTAGE_MS_MAX);
    random.pick([
      () => member.end(undefined),
      () => member.end({ survival: 0.5 }),
      () => {
        const mend = world.network.separate([member.place]);
        world.queue.after(forMs, () => this.isCalm || mend());
      },
      () => {
        member.pause();
        world.queue.after(forMs, () => member.resume());
      },
    ])();
  }

  private operate(any: PostgresMember): void {
    const { random, world } = this;
    const member = this.members.find(({ supervised }) => supervised?.supervisor.primary) ?? any;
    const life = member.supervised;
    if (life === undefined || member.isPaused) return;
    const { supervisor } = life;
    const acts: Record<string, () => unknown> = {
      'hands over': () => this.watch(supervisor.handOver(random.pick([undefined, any.id]))),
      'is stopped': () => supervisor.isStopping || this.watch(life.stop()),
      'is struck': () => this.strike(member),
      'is drained or not': () => Object.assign(member, { isDrained: !member.isDrained }),
      'loses a process of PostgreSQL': () => Object.assign(supervisor.standby ?? {}, { isRunning: false }),
      'begins or ends a transaction with many subtransactions': () => {
        this.hasOverflow = !this.hasOverflow;
      },
      'is upgraded': () => this.beginUpgrade(life),
      'is upgraded, and struck': () => {
        this.beginUpgrade(life);
        member.later(random.below(2_000), () => this.isCalm || this.strike(member));
      },
      'is upgraded, and that is cancelled': () => {
        this.beginUpgrade(life);
        member.later(random.below(2_000), () => supervisor.upgrade?.abort('The upgrade was cancelled'));
      },
      'hands over while promotions fail': () => {
        if (this.refusal !== undefined) return;
        this.refusal = new Map();
        world.queue.after(random.below(REFUSAL_MS_MAX), () => {
          this.refusal = undefined;
        });
        this.watch(supervisor.handOver());
      },
    };
    const [act, carryOut] = random.pick(Object.entries(acts));
    member.note(act);
    carryOut();
  }

  private beginUpgrade({ supervisor, site }: SupervisedLife): void {
    const { primary, upgrade: last } = supervisor;
    if (primary === undefined || (last !== undefined && last.progress.ending === undefined)) return;
    const { major } = databaseOf(site.ports.archive.state);
    supervisor.upgrade = new UpgradeAttempt({
      id: `of reign ${primary.reign.number}`,
      order: { major: major + 1, isCheck: false, rehearses: false },
      supervisor,
      primary,
      abort() {},
      work: (attempt) =>
        upgrade(site, attempt).catch((error) => {
          if (isWorldFailure(error)) this.watch(Promise.reject(error));
          if (site.files.harm !== undefined) this.tally.interruptedUpgrades++;
          throw error;
        }),
    });
  }

  private whoIsLate(endLsn: number): string | undefined {
    const { primary, database } = this.history.state;
    for (const { place, id, supervised, files } of this.members) {
      const { role = 'down', problem } = supervised?.supervisor.report() ?? {};
      if (role !== (id === primary ? 'primary' : 'standby') || problem !== undefined)
        return `m${place} is ${role}: ${problem}`;
      if (files.systemId !== database?.systemId || files.wal.length < endLsn) return `m${place} lags`;
    }
    return undefined;
  }

  private advance(milliseconds: number): Promise<void> {
    return this.time.advance(milliseconds, () => {
      for (const member of this.members) member.follow();
    });
  }

  private async demand(missing: () => string | undefined): Promise<void> {
    const { queue } = this.world;
    for (const untilMs = queue.nowMs + CALM_MS; missing() !== undefined; await this.advance(LOOK_MS))
      require(queue.nowMs < untilMs, 'PG20', () => `after everything healed, ${missing()}`);
  }
}
