/** A single member with a port for SQS clients, whose queue time a test can advance. */

import type { TestContext } from 'node:test';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { until } from '@synod/network/test/until.ts';
import { SYSTEM_CLOCK } from '@synod/network/timers/timer-clock.ts';
import { submit } from '../../../src/capabilities/queues/broker/service-calls.ts';
import type { Host } from '../../../src/host/host.ts';
import { run } from '../../cli/client/recorded-terminal.ts';
import { stateOf } from '../../member/module-state.ts';
import { type ClusterOptions, type Ending, TestCluster, type TestMember } from '../../member/test-cluster.ts';
import { QueueClient, type TestQueue } from './queue-client.ts';

export const ANY_PORT = { listenUrls: ['http://127.0.0.1:0'] };

export function clientAt({ ports }: TestMember): QueueClient {
  return new QueueClient(ports['sqs']![0]!);
}

/** For the rest of this test, a long poll ends only if something wakes it. */
export function suspendPollTimeouts({ mock }: TestContext): void {
  const { setTimeout } = SYSTEM_CLOCK;
  mock.method(SYSTEM_CLOCK, 'setTimeout', (job: () => void, delayMs: number) =>
    setTimeout(delayMs > 15_000 && delayMs < 21_000 ? () => {} : job, delayMs),
  );
}

/** Tells each time that the member begins to serve a group from its own copy. */
export function onServedCopy(
  { groups }: Host,
  see: (name: string, service: CoordinationService) => void,
): void {
  const keep = groups.keepPlaced.bind(groups);
  groups.keepPlaced = (options) =>
    keep({
      ...options,
      serve(state) {
        see(options.name, state.service);
        return options.serve(state);
      },
    });
}

export async function queueMember(ending: Ending, options: ClusterOptions = {}) {
  /** Group 0, and then the others as they are opened. */
  const services: CoordinationService[] = [];
  const hosts: Host[] = [];
  const onHost = (host: Host): void => {
    hosts.push(host);
    services.push(host.service);
    onServedCopy(host, (_name, service) => services.push(service));
  };
  const cluster = await TestCluster.started(ending, {
    ...options,
    size: 1,
    sqs: { ...ANY_PORT, groups: 1, ...options.sqs },
    onHost,
  });
  const member = cluster.members[0]!;
  const endpoint = `http://127.0.0.1:${member.running!.clientPorts[0]}`;
  const metrics = async (): Promise<string> => (await fetch(`${endpoint}/metrics`)).text();
  return {
    member,
    host: hosts[0]!,
    services,
    endpoint,
    metrics,
    client: clientAt(member),
    synod: (line: string, stdin: string | Uint8Array = '') =>
      run([`--endpoints=${endpoint}`, ...line.split(' ')], { stdin }),
    pass: (seconds: number) => Promise.all(services.map((service) => passTime(service, seconds * 1000))),
    untilWaiting: ({ name }: Pick<TestQueue, 'name'>, count: number) =>
      until(async () =>
        (await metrics()).includes(`synod_queue_waiting_receives{queue="${name}"} ${count}\n`),
      ),
  };
}

/** Writes a tick as a leader would. Tries again if the real leader's came first. */
async function passTime(service: CoordinationService, elapsedMs: number): Promise<void> {
  const { store } = await stateOf(service, queuesModule);
  await until(async () => {
    const { ticks: follows, stamp: seen } = store.clock;
    const { kind } = await submit(service, queuesModule, {
      module: 'queues',
      kind: 'tick',
      follows,
      elapsedMs,
      seen,
      seenAgoMs: elapsedMs,
    });
    return kind === 'queueDone';
  });
}
