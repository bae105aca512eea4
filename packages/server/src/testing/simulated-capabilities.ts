/** Runs the capabilities that can be simulated in one member, in simulated time. */
import type { CoordinationMember } from '@synod/coordination';
import type { StartSimulated } from '../host/contract/simulation.ts';
import { type OwnCall, OwnCalls } from '../host/own-calls.ts';
import { follower } from '../host/service-calls.ts';
import type { SimulatedTime } from './simulated-time.ts';

interface CapabilityParts {
  readonly time: SimulatedTime;
  readonly capabilities: readonly StartSimulated[];
  /** Adds a line to the history. */
  readonly note: (text: string) => void;
}

export class SimulatedCapabilities extends OwnCalls {
  /** Calls that wait for their answers, such as the long polls of workers. */
  underWay = 0;
  private readonly time: SimulatedTime;
  private readonly running: readonly ReturnType<StartSimulated>[];
  private readonly ending = new AbortController();
  private readonly serving = Promise.withResolvers<void>();

  constructor({ service, machine }: CoordinationMember, { time, capabilities, note }: CapabilityParts) {
    super(() => service);
    this.time = time;
    const ignore = (): void => {};
    const tell = (message: string, facts = {}): void => note(`${message} ${JSON.stringify(facts)}`);
    const host = {
      service: Object.assign(service, { timers: time.memberClock }),
      time: { nowMs: time.memberClock.dateMs, passedMs: time.memberClock.dateMs },
      follow: follower(service, this.ending.signal),
      serving: this.serving.promise,
      clusterVersion: () => machine.clusterVersion,
      calls: this,
      log: { debug: ignore, info: ignore, warn: tell, error: tell },
    };
    this.running = capabilities.map((start) => start(host));
  }

  override call(call: OwnCall): Promise<object> {
    this.time.followPromises();
    this.underWay++;
    return super.call(call).finally(() => this.underWay--);
  }

  /** The member has applied everything that was committed before it started. */
  begin(): void {
    this.serving.resolve();
  }

  stop(): void {
    this.ending.abort();
    for (const one of this.running) void one.stop();
  }
}
