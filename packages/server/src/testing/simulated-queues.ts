/** Queues and topics of one simulated member: the production code in simulated time, with all of them in group 0. */
import type { CoordinationMember } from '@synod/coordination';
import type { SqsSettings } from '../capabilities/queues/model/settings.ts';
import { QueueServer } from '../capabilities/queues/queue-server.ts';
import { OwnCalls } from '../host/own-calls.ts';
import { follower } from '../host/service-calls.ts';
import { MetricFamilies } from '../metrics/families.ts';
import type { SimulatedTime } from './simulated-time.ts';

const SETTINGS: SqsSettings = {
  listenUrls: [],
  region: 'us-east-1',
  account: '000000000000',
  groups: 0,
  allowsUnsigned: false,
  hasCooldowns: false,
  publishesNames: false,
};

export class SimulatedQueues {
  readonly calls = new OwnCalls();
  private readonly server: QueueServer;
  private readonly ending = new AbortController();
  private readonly serving = Promise.withResolvers<void>();
  /** Calls that are under way, such as the long polls of workers. */
  underWay = 0;

  constructor({ service, machine }: CoordinationMember, time: SimulatedTime, note: (text: string) => void) {
    const ignore = (): void => {};
    const tell = (message: string, facts = {}): void => note(`${message} ${JSON.stringify(facts)}`);
    const host = {
      service: Object.assign(service, { timers: time.memberClock }),
      follow: follower(service, this.ending.signal),
      serving: this.serving.promise,
      clusterVersion: () => machine.clusterVersion,
      calls: this.calls,
      groups: { list: () => [], faultOf: () => undefined, openState: async () => undefined },
      config: { accessKeyPassphrases: [] },
      metrics: new MetricFamilies(),
      log: { debug: ignore, info: ignore, warn: tell, error: tell },
    };
    this.server = new QueueServer(host, SETTINGS);
    this.calls.serve('queues', (call) => {
      time.followPromises();
      this.underWay++;
      return this.server.answer(call).finally(() => this.underWay--);
    });
  }

  serve(): void {
    this.serving.resolve();
  }

  stop(): void {
    this.ending.abort();
    this.server.shutDown();
  }
}
