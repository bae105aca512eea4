/** The workers of a member (docs/internals/spec/workers.md): gives each its capabilities, and keeps it informed of group 0 and the links. */

import type { Socket } from 'node:net';
import {
  DATA_LINK_KINDS,
  DATA_LINKS,
  type GroupNumber,
  groupNumber,
  type Lane,
  type MemberId,
} from '@synod/consensus';
import type { CopyFacts } from '@synod/coordination/control/copy-facts.ts';
import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import { alpnOf } from '@synod/runtime/transport/peer-streams.ts';
import type { Collection, MemoryUse } from '../../base/runtime/memory-use.ts';
import type { LmdbBackend } from '../../engine/storage/lmdb-backend.ts';
import type { RemoteNotices } from '../../engine/threads/call-channel.ts';
import { answerOrNothing } from '../../host/answer-or-nothing.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import { degraded, type HealthFinding } from '../../host/health.ts';
import type { Protocol } from '../../host/host.ts';
import { frameOf, readFrame } from '../../host/stream-frames.ts';
import {
  GROUP_STREAMS,
  MIRRORED_MODULES,
  type MirroredRow,
  type ParentFacts,
  type PeerFacts,
  type WorkerCalls,
  type WorkerPhase,
  type WorkerStart,
} from './worker-calls.ts';
import { WorkerLink, type WorkerLinkParts } from './worker-link.ts';

const MIRRORED_TABLES = new Set(MIRRORED_MODULES.flatMap(({ tables }) => tables.map(({ number }) => number)));

/** A busy worker writes the rows of 10,000 queues in this time. Prometheus waits twice as long by default. */
const METRICS_WAIT_MS = 5_000;

export interface WorkerPoolParts
  extends Omit<WorkerLinkParts, 'start'>,
    Pick<WorkerStart, 'identity' | 'journalSegmentBytes' | 'electionTicks' | 'webTokenKeys'> {
  /** Of group 0. */
  readonly backend: LmdbBackend;
  /** The names of the capabilities that run in workers. */
  readonly capabilities: readonly string[];
  readonly isMemoryFull: () => boolean;
  readonly memoryBytes: () => number;
}

export class WorkerPool implements Protocol {
  readonly workers: readonly WorkerLink[];
  private readonly parts: WorkerPoolParts;

  constructor(count: number, parts: WorkerPoolParts) {
    const { host, backend } = parts;
    this.parts = parts;
    this.workers = Array.from(
      { length: count },
      (_, at) => new WorkerLink(at + 1, { ...parts, start: () => this.startOf(at + 1) }),
    );
    backend.watcher = {
      written: (...row) => {
        if (MIRRORED_TABLES.has(row[0])) this.tellAll((worker) => worker.row(row));
      },
      replaced: () => this.tellAll((worker) => worker.allRows(this.rows())),
    };
    host.streams.lossListeners.add((peer) => this.tellAll((worker) => worker.peerLost(peer)));
    host.checks.ofMember.push((triesWrites) => this.findings(triesWrites));
    this.addMetrics();
  }

  /** What stands in at the member for a capability that runs in a worker. */
  standIn(name: string): RunningCapability {
    return this.workers.find(({ number }) => this.capabilitiesOf(number).includes(name))!.capability(name);
  }

  copyOf(name: string): CopyFacts | undefined {
    return this.workers.flatMap((worker) => worker.copies()).find((copy) => copy.name === name);
  }

  prepare(): Promise<void> {
    const { cluster, transport } = this.parts;
    cluster.machine.state(namespacesModule).listeners.add(() => setImmediate(() => this.shareNamespaces()));
    this.shareNamespaces();
    transport.streams.diversion = (socket, head) => {
      const worker = this.workers.find(({ streams }) =>
        [...streams].some((name) => head.includes(alpnOf(name))),
      );
      worker?.process.handOver({ isSecure: true, head }, socket);
      return worker !== undefined;
    };
    for (const name of GROUP_STREAMS) {
      const own = transport.streams.divert(name, (stream, from) => {
        this.passToKeeper(name, stream, from, own).catch(() => stream.destroy());
      });
    }
    return this.enter('prepare');
  }

  listen(): Promise<void> {
    return this.enter('listen');
  }

  serve(): void {
    void this.enterIfRunning('serve');
  }

  /** See `HostedGroups.begin`. */
  begin(): void {
    void this.enterIfRunning('begin');
  }

  handOver(): Promise<void> {
    return this.enterIfRunning('handOver');
  }

  shutDown(): Promise<void> {
    return this.enterIfRunning('shutDown');
  }

  async stop(): Promise<void> {
    await Promise.all(this.workers.map(({ process }) => process.stop()));
    this.parts.backend.watcher = undefined;
  }

  tick(): void {
    const facts = this.facts();
    for (const { process } of this.workers) {
      process.tick();
      if (process.hasRoom) process.channel?.tell.facts(facts);
    }
  }

  /** A message of a group that no worker has sent one of goes to all. */
  receive(group: GroupNumber, from: MemberId, lane: Lane, bytes: Uint8Array): void {
    const owner = this.workers.find(({ groupNumbers }) => groupNumbers.has(group));
    for (const { process } of owner === undefined ? this.workers : [owner])
      if (process.hasRoom) process.channel?.tell.frame(group, from, lane, bytes);
  }

  tellAll(tell: (worker: RemoteNotices<WorkerCalls>) => void): void {
    for (const { process } of this.workers) if (process.channel !== undefined) tell(process.channel.tell);
  }

  private async enter(phase: WorkerPhase): Promise<void> {
    await Promise.all(this.workers.map(({ process }) => process.enter(phase)));
  }

  /** A worker that is down enters the phase when it has started again. */
  private async enterIfRunning(phase: WorkerPhase): Promise<void> {
    await Promise.allSettled(
      this.workers.flatMap(({ process }) => (process.channel ? process.enter(phase) : [])),
    );
  }

  /** A new namespace goes to the worker with the fewest tasks, and stays there until the member stops (WK1). */
  private shareNamespaces(): void {
    const records = this.parts.cluster.machine.state(namespacesModule);
    const tasksOf = ({ number, namespaces }: WorkerLink): number =>
      namespaces.size + this.capabilitiesOf(number).length;
    for (const { namespaces } of this.workers)
      for (const group of namespaces) if (records.inGroup(group) === undefined) namespaces.delete(group);
    for (const { group } of records.list()) {
      if (this.workers.some(({ namespaces }) => namespaces.has(group))) continue;
      const worker = this.workers.reduce((best, one) => (tasksOf(one) <= tasksOf(best) ? one : best));
      worker.namespaces.add(group);
      worker.process.channel?.tell.keepNamespace(group);
    }
  }

  private async passToKeeper(
    name: string,
    stream: Socket,
    from: MemberId,
    own: (stream: Socket, from: MemberId) => void,
  ): Promise<void> {
    const first = await readFrame(stream);
    const { group } = JSON.parse(String(first)) as { readonly group: string };
    const worker = this.workers.find((one) => one.keeps(group));
    if (worker !== undefined) return worker.pass({ name, from, head: frameOf(first) }, stream);
    stream.unshift(frameOf(first));
    own(stream, from);
  }

  private capabilitiesOf(number: number): string[] {
    return this.parts.capabilities.filter((_, at) => at % this.workers.length === number - 1);
  }

  private startOf(number: number): WorkerStart {
    const { host, identity, journalSegmentBytes, electionTicks, webTokenKeys } = this.parts;
    return {
      number,
      capabilities: this.capabilitiesOf(number),
      namespaces: [...this.workers[number - 1]!.namespaces],
      config: host.config,
      webTokenKeys,
      identity,
      journalSegmentBytes,
      electionTicks,
      rows: this.rows(),
      facts: this.facts(),
    };
  }

  /** Of the workers that answer. */
  async memoryUses(): Promise<MemoryUse[]> {
    const answers = await Promise.all(
      this.workers.map(
        ({ process }) => process.channel && answerOrNothing(process.channel.remote.memoryUse()),
      ),
    );
    return answers.filter((answer) => answer !== undefined);
  }

  /** Resolves when the workers that answer have done so. */
  async collectGarbage(collection: Collection): Promise<void> {
    await Promise.all(
      this.workers.map(
        ({ process }) =>
          process.channel && answerOrNothing(process.channel.remote.collectGarbage(collection)),
      ),
    );
  }

  private rows(): MirroredRow[] {
    return [...MIRRORED_TABLES].flatMap((table) =>
      Array.from(this.parts.backend.scan(table, {}), ({ key, value }) => [table, key, value] as const),
    );
  }

  private facts(): ParentFacts {
    const { host, cluster, transport } = this.parts;
    const { revision, isLearner, isCutOff, distanceFactor } = cluster.service;
    return {
      clusterVersion: host.clusterVersion(),
      replica: cluster.replica.status(),
      status: cluster.service.status(),
      service: { revision, isLearner, isCutOff, distanceFactor },
      reports: cluster.voterReports.current,
      round: cluster.voterReports.round,
      diskTrouble: host.health.diskTrouble(),
      isMemoryFull: this.parts.isMemoryFull(),
      memoryBytes: this.parts.memoryBytes(),
      time: { nowMs: host.time.nowMs(), passedMs: host.time.passedMs() },
      peers: new Map(transport.connectedPeers.map((peer) => [peer, this.peerFacts(peer)])),
    };
  }

  private peerFacts(peer: MemberId): PeerFacts {
    const { transport } = this.parts;
    const busy: PeerFacts['busy'] = {};
    for (const [at, kind] of [...DATA_LINK_KINDS, 'bulk' as const].entries()) {
      const [group, lane] = [
        groupNumber(DATA_LINKS + at),
        kind === 'bulk' ? 'snapshot' : 'consensus',
      ] as const;
      const link = {
        queuedBytes: transport.queuedBytes(peer, lane, group),
        isBacklogged: transport.isBacklogged(peer, group, lane),
      };
      if (link.queuedBytes > 0 || link.isBacklogged) busy[kind] = link;
    }
    return {
      roundTrip: transport.roundTrip(peer),
      isSilent: transport.streams.isSilent(peer),
      unfinished: transport.unfinishedMessages(peer),
      busy,
    };
  }

  private async findings(triesWrites: boolean): Promise<HealthFinding[]> {
    const found = this.workers.map(async ({ number, process, remote }) => {
      const { trouble } = process;
      const own = trouble === undefined ? await answerOrNothing(remote.ownFindings(triesWrites)) : undefined;
      return (
        own ??
        degraded(
          trouble === undefined
            ? `Worker ${number} does not answer.`
            : `Worker ${number} has ended (${trouble}).`,
          'The member starts it again by itself. If that lasts, read its log, and check its memory.',
        )
      );
    });
    return (await Promise.all(found)).flat();
  }

  private addMetrics(): void {
    const { metrics } = this.parts.host;
    const each = (read: (worker: WorkerLink) => number) => () =>
      this.workers.map((worker) => [{ worker: `${worker.number}` }, read(worker)] as const);
    metrics.gauges(
      'synod_worker_is_up',
      'Whether a worker runs and answers.',
      each(({ process }) => Number(process.trouble === undefined && !process.isSilent)),
    );
    metrics.counters(
      'synod_worker_restarts_total',
      'Starts of a worker after its first.',
      each(({ process }) => process.restartCount),
    );
    for (const worker of this.workers)
      metrics.include(
        { worker: `${worker.number}` },
        {
          collect: async (name) => (await answerOrNothing(worker.remote.metricFamily(name))) ?? [],
          written: async (labels) =>
            (await answerOrNothing(
              worker.remote.metrics(labels),
              worker.process.isSilent ? 0 : METRICS_WAIT_MS,
            )) ?? [],
        },
      );
  }
}
