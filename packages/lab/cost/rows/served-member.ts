/** Set-up and counts for the rows that send requests to a real member. The steps include those of Synod's client. */
import { type Command, key, leaseId, MEMBER_CALLER, putCommand } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { type ConnectOptions, connect, type Synod } from '@synod/sdk';
import {
  type ClusterOptions,
  TestCluster,
  type TestMember,
} from '../../../server/test/member/test-cluster.ts';
import type { Meter } from '../row.ts';

export const REPEATS = 30;

export const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

export async function inBatches(count: number, write: (at: number) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < count; first += 100)
    await Promise.all(numbers(Math.min(100, count - first)).map((at) => write(first + at)));
}

export async function servedMember(meter: Meter, options: ClusterOptions = {}) {
  let service!: CoordinationService;
  const cluster = await TestCluster.started(meter, {
    size: 1,
    ...options,
    onHost: (host) => {
      service = host.service;
    },
  });
  const submit = (command: Command, caller = MEMBER_CALLER) =>
    new Promise<{ readonly kind: string }>((complete) => service.submit(command, { complete }, caller));
  return { cluster, member: cluster.members[0]!, service, submit };
}

/** A member with so many keys, leases, users and watchers. No row's operation concerns them. */
export async function crowdedMember(meter: Meter, count: number, options: ClusterOptions = {}) {
  const served = await servedMember(meter, options);
  const { member, submit } = served;
  await inBatches(count, (at) =>
    Promise.all([
      submit(putCommand(key(`other/${at}`), new Uint8Array(1))),
      submit({
        module: 'leases',
        kind: 'grant',
        id: leaseId(`${at + 1}`.padStart(16, '0')),
        ttlSeconds: 250,
      }),
      submit({ module: 'auth', kind: 'addUser', user: `other${at}`, passwordHash: undefined }),
    ]),
  );
  await new Promise<void>((resolve) => {
    let left = count;
    const stream = member.client.stream('Watch', 'Watch', () => --left === 0 && resolve());
    for (const at of numbers(count)) stream.send({ create_request: { key: Buffer.from(`other/${at}`) } });
  });
  return served;
}

export async function clientAt(
  meter: Meter,
  member: TestMember,
  options: Partial<ConnectOptions> = {},
): Promise<Synod> {
  const synod = await connect({ endpoints: [`127.0.0.1:${member.running!.clientPorts[0]}`], ...options });
  meter.after(() => synod.close());
  return synod;
}

/** Counts the steps of one operation. It gets another number each time. The first calls load code, and do not count. */
export async function countSteps(meter: Meter, operation: (at: number) => Promise<unknown>): Promise<void> {
  for (const at of numbers(3)) await operation(REPEATS + at);
  await meter.steps(async () => {
    for (const at of numbers(REPEATS)) await operation(at);
  }, REPEATS);
}

/** Also counts the syncs and bytes of the member's journal. */
export async function countRequests(
  meter: Meter,
  member: TestMember,
  operation: (at: number) => Promise<unknown>,
): Promise<void> {
  await countSteps(meter, operation);
  const journal = async (): Promise<number[]> => {
    const text = await (await fetch(`http://127.0.0.1:${member.running!.clientPorts[0]}/metrics`)).text();
    return ['fsync_duration_seconds_count', 'write_bytes_total'].map((name) =>
      Number(new RegExp(`^etcd_disk_wal_${name} (.*)$`, 'm').exec(text)![1]),
    );
  };
  // An entry of the member itself may fall between two readings. The cheapest call has none.
  const least = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  for (const at of numbers(3)) {
    const before = await journal();
    await operation(2 * REPEATS + at);
    for (const [place, after] of (await journal()).entries())
      least[place] = Math.min(least[place]!, after - before[place]!);
  }
  meter.note('syncs', least[0]!);
  meter.note('journal bytes', least[1]!);
}
