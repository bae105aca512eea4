/** A worker from its start to its stop: gives its capabilities a host, and runs their groups under the member's id. */

import { flushCompileCache } from 'node:module';
import { memberId } from '@synod/consensus';
import { DEFAULT_LEADER_RANK } from '@synod/coordination';
import { placementsModule } from '@synod/coordination/groups/placements-module.ts';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import type { Log, LogFacts } from '@synod/runtime/log/log.ts';
import { cannotListen } from '@synod/runtime/start/cannot-listen.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { PeerBook } from '@synod/runtime/start/peer-book.ts';
import { CLOCK, NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { Admission } from '../../../base/admission/admission.ts';
import { DiskFloor } from '../../../base/disk/disk-floor.ts';
import { SCRAPE } from '../../../base/metrics/metrics-page.ts';
import { ProcessFamilies } from '../../../base/metrics/process-families.ts';
import { addProcessMetrics } from '../../../base/metrics/process-metrics.ts';
import { collectGarbage, memoryUse } from '../../../base/runtime/memory-use.ts';
import { HostedGroups } from '../../../engine/groups/hosted-groups.ts';
import type { CallChannel, LocalCalls } from '../../../engine/threads/call-channel.ts';
import type { Capability, RunningCapability } from '../../../host/contract/capability.ts';
import { HealthChecks, taskFindings } from '../../../host/health.ts';
import type { BasicHost, Protocol } from '../../../host/host.ts';
import { Listeners } from '../../../host/listeners.ts';
import { Loads } from '../../../host/loads.ts';
import { memoryOfThread } from '../../../host/memory-limit.ts';
import { follower } from '../../../host/service-calls.ts';
import { serveImages } from '../../../services/backup/taking/member-backups.ts';
import { cpuProfile } from '../../../services/diagnostics/cpu-profile.ts';
import { findingsOf } from '../../../services/health/own-findings.ts';
import { Namespaces } from '../../../services/namespaces/namespaces.ts';
import { protocolsOf } from '../../../services/namespaces/protocols.ts';
import { watchAssertions } from '../../assertion-watch.ts';
import { handOver } from '../../hand-over.ts';
import { groupParts } from '../../host-groups.ts';
import { passwordHasher, sharedSettings } from '../../member-settings.ts';
import type { ParentCalls, WorkerCalls, WorkerPhase, WorkerStart } from '../worker-calls.ts';
import { ClusterMirror } from './cluster-mirror.ts';
import { backupCalls } from './worker-backups.ts';
import { WorkerOwnCalls, WorkerQuestions, WorkerRoutes } from './worker-host.ts';
import { WorkerStreams, WorkerTransport } from './worker-links.ts';

/** The member hears of a worker's copies this often, and within a tick when one opens or closes. */
const TELL_MS = 1_000;

export class RunningWorker {
  readonly cluster: ClusterMirror;
  readonly streams: WorkerStreams;
  hasStopped = false;
  private readonly offered: readonly Capability[];
  private readonly start: WorkerStart;
  private readonly parent: CallChannel<ParentCalls>;
  private readonly transport: WorkerTransport;
  private readonly disk: DiskFloor;
  private readonly groups: HostedGroups;
  private readonly members: WorkerQuestions;
  private readonly calls: WorkerOwnCalls;
  private readonly routes: WorkerRoutes;
  private readonly host: BasicHost;
  private readonly capabilities = new Map<string, RunningCapability>();
  private readonly namespaces: Namespaces;
  /** The groups of its namespaces. */
  private readonly kept: Set<string>;
  private readonly serving = Promise.withResolvers<void>();
  private readonly stopped = new AbortController();
  private readonly timer: NodeJS.Timeout;
  private told = { outline: '', atMs: 0 };

  constructor(
    offered: readonly Capability[],
    start: WorkerStart,
    parent: CallChannel<ParentCalls>,
    failed: (reason: string) => void,
  ) {
    const { config, electionTicks, journalSegmentBytes } = start;
    const identity = start.identity as MemberIdentity;
    const id = memberId(identity.memberId);
    const logAt = (level: keyof Log) => (message: string, facts?: LogFacts) =>
      parent.tell.log(level, message, plain(facts));
    const log: Log = {
      debug: logAt('debug'),
      info: logAt('info'),
      warn: logAt('warn'),
      error: logAt('error'),
    };
    this.offered = offered;
    this.start = start;
    this.parent = parent;
    const founders = identity.founders.map((founder) => ({ ...founder, clientUrls: [], isLearner: false }));
    const rank = config.leaderRank ?? DEFAULT_LEADER_RANK;
    const mirror = {
      id,
      clusterId: identity.clusterId,
      founders,
      rank,
      tickMs: config.heartbeatMs,
      parent: parent.remote,
    };
    this.cluster = new ClusterMirror(mirror, start.rows, start.facts);
    this.transport = new WorkerTransport(parent, () => this.cluster.facts.peers);
    this.streams = new WorkerStreams(id, config.peerTls, parent, this.transport);
    this.members = new WorkerQuestions(parent);
    this.calls = new WorkerOwnCalls(parent, () => this.host.service);
    this.routes = new WorkerRoutes(parent);
    this.disk = this.openDiskFloor();
    const { cluster, transport, disk, members } = this;
    const peers = new PeerBook({
      self: id,
      directory: cluster.machine.directory,
      acquaintances: identity.acquaintances,
    });
    const owner = {
      config,
      identity,
      electionTicks,
      memoryBytes: () => cluster.facts.memoryBytes,
      tuning: journalSegmentBytes ? { journalSegmentBytes } : {},
    };
    const settings = sharedSettings(owner, disk, () =>
      Array.from(cluster.facts.peers.keys(), (peer) => ({ peer, connectedSinceMs: 0 })),
    );
    this.groups = new HostedGroups(
      groupParts({
        ...owner,
        cluster,
        settings: { ...settings, time: cluster.time, isMemoryFull: () => cluster.facts.isMemoryFull },
        peers,
        log,
        disk,
        transport,
        members,
        onMalformed() {},
        damaged: ({ part, message, group }) => parent.tell.damaged(part, message, group),
      }),
    );
    this.host = this.makeHost(log, failed);
    watchAssertions(this.host, this.stopped.signal);
    this.kept = new Set(start.namespaces);
    this.namespaces = this.openNamespaces();
    this.timer = setInterval(() => CLOCK.defer(() => this.tick()), config.heartbeatMs);
  }

  served(): LocalCalls<Omit<WorkerCalls, 'start'>> {
    const { cluster, groups, capabilities, host } = this;
    return {
      enter: (phase) => this.enter(phase),
      facts: (facts) => cluster.learn(facts),
      keepNamespace: (group) => {
        this.kept.add(group);
        this.namespaces.review();
      },
      row: (row) => cluster.write(row),
      allRows: (rows) => cluster.replaceRows(rows),
      frame: (group, from, lane, bytes) => void groups.receive(group, from, lane, bytes),
      linkBroke: (peer) => groups.peerUnreachable(peer),
      peerLost: (peer) => this.streams.destroyAllOf(peer),
      diskFigures: (from, bytes) => this.disk.hear(from, bytes),
      copies: () => groups.copies(),
      async memoryUse() {
        const use = await memoryUse(groups.replicas);
        // What clients hold here is no stored data.
        return { ...use, liveBytes: Math.max(0, use.liveBytes - host.admission.clientBytes) };
      },
      collectGarbage,
      catchUp: (name) => groups.catchUp(name),
      sumAt: (name, index) => groups.sumAt(name, index),
      tryWrite: (name) => groups.tryWrite(name),
      handOver: (name, to) => groups.handOver(name, to),
      question: (name, input) => this.members.answer(name, input),
      ownCall: (id, call) => this.calls.answer(id, call),
      hangUp: (id) => this.calls.hangUp(id),
      route: (path) => this.routes.answer(path),
      ownFindings: (triesWrites) =>
        findingsOf([...host.checks.ofMember, () => taskFindings(host.tasks.troubles)], triesWrites),
      health: (name, without) => capabilities.get(name)?.health?.(without) ?? [],
      isServed: (name) => capabilities.has(name) && (capabilities.get(name)!.isServed?.() ?? true),
      async metrics(labels) {
        const work = host.admission.begin(SCRAPE, undefined);
        return await work.steps(await host.metrics.written(labels)).finally(() => work.end());
      },
      metricFamily: (name) => host.metrics.collect(name),
      loads: () => host.loads.tables(),
      tasks: () => host.tasks.list(),
      profile: (milliseconds) => cpuProfile(milliseconds, host.config.electionTimeoutMs),
      beforeBackup: (name) => capabilities.get(name)?.beforeBackup?.(),
      ...backupCalls((name) => capabilities.get(name)),
    };
  }

  private async enter(phase: WorkerPhase): Promise<void> {
    const { host, groups } = this;
    if (phase === 'prepare') await this.load();
    const running: Protocol[] = [...this.capabilities.values(), this.namespaces];
    if (phase === 'prepare' || phase === 'listen') {
      for (const one of running) await one[phase]?.();
      this.parent.tell.listens(host.listeners.ports);
    } else if (phase === 'serve') {
      // Node writes the cache only on exit, which a killed process never reaches.
      flushCompileCache();
      this.serving.resolve();
      for (const one of running) one.serve?.();
    } else if (phase === 'begin') await groups.begin();
    else if (phase === 'handOver') {
      await Promise.all(running.map((one) => one.handOver?.()));
      await Promise.all(groups.replicas.map((replica) => handOver(replica, host.links, host.reaches)));
    } else if (phase === 'shutDown') {
      host.listeners.shutDown();
      await Promise.all(running.map((one) => one.shutDown?.()));
    } else await this.stop(running);
  }

  private openNamespaces(): Namespaces {
    const { host, cluster, start } = this;
    serveImages(host);
    const keeps = (group: string): boolean => this.kept.has(group);
    return new Namespaces({
      host,
      protocols: protocolsOf(this.offered),
      cluster: cluster.machine,
      webTokenKeys: start.webTokenKeys,
      keeps,
    });
  }

  private async load(): Promise<void> {
    const { config, capabilities } = this.start;
    for (const { name, load, inWorker } of this.offered)
      if (inWorker !== undefined && capabilities.includes(name))
        this.capabilities.set(name, (await load(config.capabilities[name]))(this.host));
  }

  private async stop(running: readonly Protocol[]): Promise<void> {
    this.stopped.abort();
    this.host.tasks.stop();
    this.host.listeners.close();
    await Promise.all(running.map((one) => one.stop()));
    clearInterval(this.timer);
    await this.groups.close();
    await this.disk.close();
    await this.host.passwords.stop();
    this.hasStopped = true;
  }

  private tick(): void {
    const { groups } = this;
    if (!this.stopped.signal.aborted) this.disk.tick();
    groups.tick();
    const { outline } = groups;
    if (outline === this.told.outline && performance.now() < this.told.atMs + TELL_MS) return;
    this.told = { outline, atMs: performance.now() };
    this.parent.tell.copies(groups.copies());
  }

  /** It only decides on this worker's writes. The member logs, tells the others, and keeps the reserve. */
  private openDiskFloor(): DiskFloor {
    const { name, dataDirectory, journalDirectory, diskFloorBytes } = this.start.config;
    const silent = (): void => {};
    return new DiskFloor({
      name,
      directories: journalDirectory === undefined ? [dataDirectory] : [dataDirectory, journalDirectory],
      floorBytes: diskFloorBytes,
      log: { debug: silent, info: silent, warn: silent, error: silent },
      tell: silent,
      holds: (member, group) => this.cluster.machine.state(placementsModule).holds(member, group),
      watchedToo: (directory, group) => void this.parent.remote.watchDisk(directory, group).catch(silent),
    });
  }

  private makeHost(log: Log, failed: (reason: string) => void): BasicHost {
    const { cluster, transport, parent } = this;
    const { config } = this.start;
    const { service, machine } = cluster;
    const metrics = new ProcessFamilies();
    addProcessMetrics(metrics);
    const loaded = {
      admission: new Admission(memoryOfThread(config)),
      listeners: new Listeners({
        log,
        tls: config.clientTls,
        limits: config,
        explain: (urls, error) => cannotListen('clients', urls, error),
      }),
      passwords: passwordHasher(config, machine),
      metrics,
      checks: new HealthChecks(),
      tasks: new Tasks(NODE_RUNTIME, log),
    };
    return {
      ...loaded,
      loads: new Loads(loaded),
      config,
      process: 'worker',
      service,
      time: cluster.time,
      follow: follower(service, this.stopped.signal),
      clusterVersion: () => machine.clusterVersion,
      serving: this.serving.promise,
      links: cluster.voterReports,
      reaches: (member) => member === service.memberId || transport.reaches(memberId(member)),
      groups: this.groups,
      streams: this.streams,
      members: this.members,
      health: { diskTrouble: () => cluster.facts.diskTrouble },
      log,
      audit: config.auditLog === undefined ? undefined : parent.tell.audit,
      disk: this.disk,
      routes: this.routes,
      calls: this.calls,
      failed,
      rangeAnswered() {},
    };
  }
}

/** As the log would write them. A function among them could not be cloned. */
function plain(facts: LogFacts | undefined): LogFacts | undefined {
  return (
    facts && JSON.parse(JSON.stringify(facts, (_, value) => (typeof value === 'bigint' ? `${value}` : value)))
  );
}
