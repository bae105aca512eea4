/** A member that runs the production supervisor over a model of PostgreSQL. */
import type { MemberId } from '@synod/consensus';
import { type CoordinationMember, MEMBER_CALLER } from '@synod/coordination';
import type { Question } from '@synod/coordination/control/questions.ts';
import { EMPTY_STATE } from '@synod/coordination/postgres/log/log-state.ts';
import { Changes } from '@synod/coordination/postgres/reign/changes.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import type { RolePorts, SupervisorReport } from '@synod/coordination/postgres/roles/role-ports.ts';
import { SupervisorCore } from '@synod/coordination/postgres/roles/supervisor-core.ts';
import { SimulatedMember } from '../members/simulated-member.ts';
import { SimulatedQuestions } from '../members/simulated-questions.ts';
import { isWorldFailure } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import { ModelledFiles } from './modelled-files.ts';
import type { ModelledPrimary, ModelledStandby, ServerSite } from './modelled-server.ts';
import { type ModelledSteps, marksOf, stepsAt } from './modelled-steps.ts';
import type { WalEntryCommand, WalHistory } from './wal-history.ts';

export interface PostgresSurroundings {
  readonly history: WalHistory;
  readonly random: SeededRandom;
  readonly members: readonly PostgresMember[];
  readonly isCalm: boolean;
  readonly hasOverflow: boolean;
  /** Ends the world if the work rejects. */
  watch(work: Promise<unknown>): void;
  /** Between two steps of this member. */
  mayStrike(member: PostgresMember): void;
  checkDatabase(life: SupervisedLife, reign: Reign): void;
  began(life: SupervisedLife): void;
  committed(): void;
}

export class PostgresMember extends SimulatedMember {
  readonly files = new ModelledFiles();
  isDrained = false;
  private readonly surroundings: PostgresSurroundings;
  private last: SupervisedLife | undefined;

  constructor(surroundings: PostgresSurroundings, ...parts: ConstructorParameters<typeof SimulatedMember>) {
    super(...parts);
    this.surroundings = surroundings;
  }

  get supervised(): SupervisedLife | undefined {
    return this.last?.life === this.life ? this.last : undefined;
  }

  override end(power: { readonly survival: number } | undefined): void {
    super.end(power);
    if (power !== undefined) this.files.cutPower(this.surroundings.random);
  }

  /** Call it after each event. */
  follow(): void {
    if (this.last?.life !== this.life) {
      this.last?.questions.end();
      this.last = this.life && new SupervisedLife(this, this.life, this.surroundings);
    }
    if (!this.isPaused) this.last?.follow();
  }
}

export class SupervisedLife {
  readonly life: CoordinationMember;
  readonly site: ServerSite;
  readonly steps: ModelledSteps;
  readonly supervisor: SupervisorCore<RolePorts, ModelledStandby, ModelledPrimary>;
  readonly questions: SimulatedQuestions;
  private readonly member: PostgresMember;
  private readonly around: PostgresSurroundings;
  private readonly archive = { state: EMPTY_STATE, pin: () => () => {} };
  private readonly stopped = new StopSwitch();
  private readonly ended: Promise<void>;
  /** How many steps of the history the archive has. */
  private applied = 0;
  private leader: MemberId | undefined;

  constructor(member: PostgresMember, life: CoordinationMember, around: PostgresSurroundings) {
    const { history, random, watch } = around;
    this.member = member;
    this.life = life;
    this.around = around;
    this.questions = new SimulatedQuestions({
      member,
      watch,
      questionsAt: (id) => this.reach(id)?.questions,
    });
    const ports = this.openPorts();
    this.site = {
      title: `m${member.place}`,
      files: member.files,
      ports,
      history,
      random,
      pass: this.pass,
      attempt: async (step) => {
        await this.pass();
        if (!around.isCalm && random.chance(FAILURE_CHANCE)) throw new Error(`${step} has failed`);
      },
      checkDatabase: (reign) => around.checkDatabase(this, reign),
      hasOverflow: () => around.hasOverflow,
      committed: () => around.committed(),
    };
    this.steps = stepsAt(this.site, (id, reign) => {
      const source = this.reach(id);
      return source?.supervisor.primary?.reign.number === reign ? source.member.files : undefined;
    });
    this.supervisor = new SupervisorCore(ports, this.steps);
    this.questions.serve(reportQuestion(0), () => this.supervisor.report());
    around.began(this);
    this.ended = this.supervisor.run();
    watch(this.ended);
  }

  /** Applies the history up to the member's applied index. */
  follow(): void {
    const { steps } = this.around.history;
    const { changes, listeners } = this.site.ports;
    for (; (steps[this.applied]?.index ?? Number.POSITIVE_INFINITY) <= this.life.machine.appliedIndex; ) {
      const { reign, phase } = this.archive.state;
      const { state } = steps[this.applied++]!;
      this.archive.state = state;
      for (const listener of listeners) listener();
      if (state.reign !== reign || state.phase !== phase) changes.notify();
    }
    if (this.leader !== this.life.knownLeader) changes.notify();
    this.leader = this.life.knownLeader;
  }

  /** As at SIGTERM. Never resolves if the life ends first. */
  async stop(): Promise<void> {
    await this.supervisor.leave();
    this.stopped.abort();
    this.site.ports.changes.notify();
    await this.ended;
    this.member.end(undefined);
  }

  private reach(id: string): SupervisedLife | undefined {
    const { member, around } = this;
    const other = around.members.find((one) => one.id === id)!;
    return other === member || member.around.network.isLinked(member.place, other.place)
      ? other.supervised
      : undefined;
  }

  /** A job that a pause has held back must not run if one before it has ended the life. */
  private readonly later = (delayMs: number, job: () => void): void =>
    this.member.later(delayMs, () => this.member.life === this.life && job());

  private readonly pass = (): Promise<void> =>
    new Promise((resolve) => {
      const { member, around } = this;
      const milliseconds = around.random.skewed(1, STEP_MS_MAX);
      this.later(around.random.next() * milliseconds, () => around.mayStrike(member));
      this.later(milliseconds, resolve);
    });

  private openPorts(): RolePorts {
    const { member, life, around, later } = this;
    const { replica } = life;
    const note = (message: string): void => member.note(`(PostgreSQL) ${message}`);
    const clock: RolePorts['clock'] = {
      nowMs: () => member.clock.nowMs(),
      after(delayMs, job) {
        let isDue = true;
        later(member.clock.trueSpanMs(delayMs), () => isDue && job());
        return () => {
          isDue = false;
        };
      },
    };
    return {
      self: member.id,
      clock,
      changes: new Changes(clock),
      listeners: new Set(),
      archive: this.archive,
      directory: marksOf(member.files, this.pass),
      stopped: this.stopped,
      links: life.voterReports,
      log: { info: note, warn: note, error: note },
      isDrained: () => member.isDrained,
      reaches: (id) => this.reach(id) !== undefined,
      replica: {
        status: () => replica.status(),
        transferLeadership: (to) => replica.transferLeadership(to),
        read: (done) =>
          replica.read((failure) => {
            this.follow();
            done(failure);
          }),
        submit(payload) {
          const command: WalEntryCommand = { module: 'postgres', kind: 'entry', payload };
          life.service.submit(command as never, { complete() {} }, MEMBER_CALLER);
          return true;
        },
      },
      peers: {
        report: (id, timeoutMs) =>
          // A member that does not answer has no report.
          this.questions.ask(id, reportQuestion(timeoutMs), null).catch(() => undefined),
      },
      tasks: {
        // The supervisor survives every error, but the world must not.
        async track<Result>(_task: string, work: () => Result): Promise<Awaited<Result>> {
          try {
            return await work();
          } catch (error) {
            if (isWorldFailure(error)) around.watch(Promise.reject(error));
            throw error;
          }
        },
      },
    };
  }
}

const STEP_MS_MAX = 400;
const FAILURE_CHANCE = 0.03;

const reportQuestion = (timeoutMs: number): Question<null, SupervisorReport> => ({
  name: 'postgres-report',
  timeoutMs,
});

/** What the roles need of an `AbortController` and its signal. */
class StopSwitch {
  aborted = false;
  private readonly listeners = new Set<() => void>();

  abort(): void {
    this.aborted = true;
    for (const listener of this.listeners) listener();
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    this.listeners.add(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.listeners.delete(listener);
  }

  throwIfAborted(): void {
    if (this.aborted) throw new Error('the member stops');
  }
}
