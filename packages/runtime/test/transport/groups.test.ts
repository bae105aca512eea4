/** Two members that each host replicas of two groups, with one transport and one data directory. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  clusterId,
  createRaftCore,
  decodeEnvelope,
  type Entry,
  encodeEnvelope,
  GROUP_ZERO,
  type GroupNumber,
  groupNumber,
  type LogIndex,
  type MemberId,
  NO_INDEX,
  openReplica,
  type Replica,
  type StateMachine,
  simpleMembership,
} from '@synod/consensus';
import type { TcpAddress } from '@synod/network/sockets/socket-address.ts';
import { NodeDisk } from '../../src/storage/node-disk.ts';
import type { PeerTransport } from '../../src/transport/peer-transport.ts';
import { scratchDirectory } from '../scratch-directory.ts';
import { A, B, CLUSTER, LIFE, listeningMember } from './transport-members.ts';

const GROUPS = [GROUP_ZERO, groupNumber(1)];
const TICK_MS = 5;

/** Keeps the bodies of applied commands in memory. */
class ListMachine implements StateMachine {
  appliedIndex: LogIndex = NO_INDEX;
  readonly durableIndex: LogIndex = NO_INDEX;
  readonly bodies: string[] = [];

  apply(entries: readonly Entry[]): void {
    for (const { index, kind, payload } of entries) {
      this.appliedIndex = index;
      if (kind === 'command') this.bodies.push(Buffer.from(decodeEnvelope(payload).body).toString());
    }
  }

  persist(): never {
    throw new Error('so few entries cause no persist');
  }

  capture(): never {
    throw new Error('no log is trimmed here');
  }

  beginRestore(): never {
    throw new Error('no log is trimmed here');
  }
}

interface HostedGroup {
  readonly machine: ListMachine;
  readonly replica: Replica;
}

function open(
  id: MemberId,
  group: GroupNumber,
  disk: NodeDisk,
  transport: PeerTransport,
): Promise<HostedGroup> {
  const machine = new ListMachine();
  return new Promise((resolve, reject) =>
    openReplica(
      {
        disk,
        group,
        clock: { nowMs: () => performance.now(), defer: (job) => setImmediate(job) },
        transport,
        machine,
        observer: { observe: () => {} },
        electionTimeoutTicks: 10,
        // Far above the real interval, so that a busy machine does not look stalled.
        tickMs: 1_000,
        identity: {
          protocol: 'raft',
          clusterId: clusterId(CLUSTER),
          memberId: id,
          foundingMembership: simpleMembership({ voters: [A, B], learners: [] }),
        },
        salt: 1 + group,
        segmentBytes: 4096,
        makeCore: (protocolRecovered) =>
          createRaftCore({ id, group, protocolRecovered, electionTimeoutTicks: 10, random: Math.random }),
      },
      (result) => (result.ok ? resolve({ machine, replica: result.replica }) : reject(result.error)),
    ),
  );
}

test('two groups in one process get only their own messages and entries', {
  timeout: 30_000,
}, async (t: TestContext) => {
  const peers = new Map<MemberId, readonly TcpAddress[]>();
  const hosted = new Map<MemberId, Map<GroupNumber, HostedGroup>>([A, B].map((id) => [id, new Map()]));
  const transports: PeerTransport[] = [];
  for (const id of [A, B]) {
    const groups = hosted.get(id)!;
    const { transport, address } = await listeningMember(t, id, {
      peers,
      hostsGroup: (group) => groups.has(group),
      receive: (from, lane, bytes, group) => groups.get(group)!.replica.receive(from, lane, bytes),
    });
    peers.set(id, [address]);
    const disk = new NodeDisk(scratchDirectory(t));
    for (const group of GROUPS) groups.set(group, await open(id, group, disk, transport));
    const timer = setInterval(() => {
      for (const { replica } of groups.values()) replica.tick();
    }, TICK_MS);
    t.after(() => clearInterval(timer));
    t.after(() =>
      Promise.all([...groups.values()].map(({ replica }) => new Promise<void>((done) => replica.stop(done)))),
    );
    transports.push(transport);
  }
  for (const transport of transports) transport.start(LIFE);
  const bodiesOf = (group: GroupNumber): string[] =>
    [1, 2, 3].map((sequence) => `group ${group}, ${sequence}`);
  for (const [position, group] of GROUPS.entries())
    for (const [at, body] of bodiesOf(group).entries()) {
      const origin = { member: A, incarnation: 1, sequence: at + 1, oldestPending: 1 };
      // Each group gets its commands at another member.
      const { replica } = hosted.get([A, B][position]!)!.get(group)!;
      replica.submit(encodeEnvelope({ ...origin, body: Buffer.from(body) }));
    }
  const all = [...hosted.values()].flatMap((groups) => [...groups]);
  while (!t.signal.aborted && all.some(([, { machine }]) => machine.bodies.length < 3))
    await new Promise((resolve) => setTimeout(resolve, TICK_MS));
  for (const [group, { machine }] of all) assert.deepEqual(machine.bodies, bodiesOf(group));
});
