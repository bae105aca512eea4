/** One client of the cluster. It keeps a connection, and records each call with its answer in the history. */
import type { Access } from '../../harness/everything-on.ts';
import { SeededRandom } from '../../harness/seeded-random.ts';
import type { Library } from '../verdict/attendance.ts';
import type { Stage } from './stage.ts';
import type { MemberAddresses } from './workload.ts';

export interface Driver<Client> {
  readonly library: Library;
  open(members: readonly MemberAddresses[], access: Access): Client | Promise<Client>;
  close(client: Client): void;
  /** Whether a client that failed a call must be replaced. */
  isSpent?(client: Client): boolean;
}

export interface Seat {
  /** Selects a member, modulo their number. */
  readonly place: number;
  /** Whether the client may turn to other members. One that stays keeps asking a member that is cut off. */
  readonly roams?: boolean;
}

/** What the libraries are given as their timeout. */
export const CALL_TIMEOUT_MS = 4_000;
/** For calls that a library never ends. */
const GIVE_UP_MS = 2 * CALL_TIMEOUT_MS;
const AFTER_FAILURE_MS = 250;

/** The call failed or got no answer. It may still take effect, at any later time. */
export class Unanswered extends Error {}

export class Actor<Client> {
  readonly stage: Stage;
  readonly id: number;
  readonly random: SeededRandom;
  private readonly driver: Driver<Client>;
  private readonly seat: Seat;
  private connection: { readonly client: Client; readonly addresses: string } | undefined;
  private memberNames = '';

  constructor(stage: Stage, driver: Driver<Client>, seat: Seat) {
    this.stage = stage;
    this.id = stage.uniqueNumber();
    this.random = new SeededRandom(stage.random.below(2 ** 31));
    this.driver = driver;
    this.seat = seat;
    stage.attendance.enrol(driver.library);
  }

  get name(): string {
    return `${this.driver.library}-${this.id}@${this.memberNames}`;
  }

  /** Runs rounds until the workload stops. An unanswered call ends a round. A round calls `worked` when it has reached its goal. */
  repeat(activity: string, round: (worked: () => void) => Promise<void>): void {
    const { stage } = this;
    const worked = stage.attendance.expect(`${this.driver.library} ${activity}`);
    const loop = async (): Promise<void> => {
      while (stage.isRunning)
        try {
          await round(worked);
        } catch (error) {
          if (!(error instanceof Unanswered))
            stage.findings.shortfalls.add(`The activity ${activity} has a bug: ${(error as Error).stack}`);
          await stage.pause(AFTER_FAILURE_MS);
        } finally {
          await stage.giveWay();
        }
      this.disconnect();
    };
    stage.loops.push(loop());
  }

  /** @throws Unanswered */
  async call<Answer>(call: object, send: (client: Client) => PromiseLike<Answer>): Promise<Answer> {
    const { stage, driver } = this;
    const client = await this.connect();
    const line = { client: this.name, call, calledAt: roundedNowMs() };
    try {
      const answer = await inTime(send(client));
      stage.record({ ...line, returnedAt: roundedNowMs(), answer });
      stage.attendance.enrol(driver.library)[stage.attendance.phase]++;
      return answer;
    } catch (error) {
      stage.record({ ...line, failedAt: roundedNowMs(), error: String(error).slice(0, 160) });
      stage.unknown++;
      if (driver.isSpent?.(client)) this.disconnect();
      throw new Unanswered(String(error));
    }
  }

  /** Returns the client, or a new one if the members have changed. @throws Unanswered */
  async connect(): Promise<Client> {
    const all = this.stage.options.addresses();
    const first = this.seat.place % all.length;
    const members = this.seat.roams ? [...all.slice(first), ...all.slice(0, first)] : [all[first]!];
    const addresses = members.map(({ client }) => client).join();
    if (this.connection?.addresses === addresses) return this.connection.client;
    this.disconnect();
    this.memberNames = this.seat.roams ? 'any' : members[0]!.name;
    try {
      this.connection = { client: await this.driver.open(members, this.stage.options.access), addresses };
      return this.connection.client;
    } catch (error) {
      this.stage.record({ client: this.name, failedAt: roundedNowMs(), error: String(error).slice(0, 160) });
      throw new Unanswered(String(error));
    }
  }

  disconnect(): void {
    if (this.connection !== undefined) this.driver.close(this.connection.client);
    this.connection = undefined;
  }
}

/** For `catch`, where a round goes on without the answer. */
export function ignoreUnanswered(error: unknown): undefined {
  if (!(error instanceof Unanswered)) throw error;
}

export const roundedNowMs = (): number => Math.round(performance.now() * 100) / 100;

export function inTime<Answer>(work: PromiseLike<Answer>, limitMs = GIVE_UP_MS): Promise<Answer> {
  const { promise, resolve, reject } = Promise.withResolvers<Answer>();
  const timer = setTimeout(() => reject(new Error(`no answer within ${limitMs} ms`)), limitMs);
  work.then(resolve, reject);
  return promise.finally(() => clearTimeout(timer));
}
