/** One group at one member: gets it founded, opens its replica, and has its membership kept. */

import {
  assert,
  type GroupNumber,
  groupNumber,
  majoritySize,
  type Replica,
  type ReplicaApi,
  sendInPieces,
  type Transport,
} from '@synod/consensus';
import {
  type Command,
  type CommandResult,
  type CoordinationMember,
  foundersAmong,
  type GroupCommand,
  GroupKeeper,
  type GroupRecord,
  groupsModule,
  MEMBER_CALLER,
} from '@synod/coordination';
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { type Log, withFacts } from '@synod/runtime/log/log.ts';
import { backoff, sleep } from '@synod/runtime/time/waiting.ts';
import { fitsSnapshot } from '@synod/runtime/volume/log-sizes.ts';
import { GroupDisk } from './group-disk.ts';
import type { GroupParts } from './group-parts.ts';
import type { GroupLogOptions, GroupStateOptions, StoredState } from './groups-api.ts';
import { guardedMachine } from './guarded-machine.ts';
import type { StateCheck } from './state-check.ts';

/** What gets a group's ticks and messages: its replica, or something around it. */
export type GroupDriver = Pick<ReplicaApi, 'tick' | 'receive' | 'peerUnreachable' | 'stop'>;

export function driverOf(replica: Replica, hear: GroupLogOptions['hear']): GroupDriver {
  return {
    tick: () => replica.tick(),
    receive: (from, lane, bytes) =>
      lane === 'call' ? hear?.(from, bytes) : replica.receive(from, lane, bytes),
    peerUnreachable: (peer) => replica.peerUnreachable(peer),
    stop: (done) => replica.stop(done),
  };
}

/** Members that open a group together do so within moments. */
const FIRST_PAUSE_MS = 10;
const LAST_PAUSE_MS = 1_000;
/** A command that has failed for this long is reported. */
const REPORT_AFTER_MS = 10_000;

export class HostedGroup {
  readonly name: string;
  readonly directory: string;
  readonly log: Log;
  /** Sends nothing before `run`. */
  readonly transport: Transport;
  /** Undefined until the group is founded. */
  number: GroupNumber | undefined;
  replica: Replica | undefined;
  /** Defined if the group has a store, once that is open. */
  member: CoordinationMember | undefined;
  check: StateCheck | undefined;
  /** Defined while this member takes part. */
  driver: GroupDriver | undefined;
  /** Of a group with a store, already while it waits for a quorum. */
  state: StoredState | undefined;
  needsMember: ((member: string) => boolean) | undefined;
  haveLastCopy: GroupStateOptions['haveLastCopy'];
  atTick: (() => void) | undefined;
  /** Takes the group down. */
  readonly failed: (reason: string) => void;
  private readonly around: GroupParts;
  private keeper: GroupKeeper | undefined;
  private readonly closing = new AbortController();
  private readonly releases: (() => unknown)[] = [];
  private openingReplica: Promise<Replica> | undefined;
  private closed: Promise<void> | undefined;

  constructor(name: string, directory: string, around: GroupParts, failed: (reason: string) => void) {
    this.failed = (reason) => {
      if (!this.signal.aborted) failed(reason);
    };
    this.name = name;
    this.directory = directory;
    this.around = around;
    this.log = withFacts(around.log, { group: name });
    this.transport = {
      send: (to, lane, bytes, _group, isUrgent) => {
        if (this.driver !== undefined) around.transport.send(to, lane, bytes, this.number, isUrgent);
      },
      sendPieces: (to, lane, pieces) => {
        if (this.driver !== undefined) sendInPieces(around.transport, to, lane, pieces, this.number);
      },
      queuedBytes: (to, lane) => around.transport.queuedBytes(to, lane, this.number),
      roundTrip: (peer) => around.transport.roundTrip?.(peer),
      isBacklogged: (peer, _group, lane) => around.transport.isBacklogged?.(peer, this.number, lane) ?? false,
      arrivedBytes: (peer) => around.transport.arrivedBytes?.(peer, this.number) ?? 0,
    };
  }

  /** Aborts when the group begins to close. */
  get signal(): AbortSignal {
    return this.closing.signal;
  }

  /** Opens the replica. Group 0 records the journal's life first, so that an older copy is refused from then on (GR2). */
  async open(
    { name, observe, machine, stateBytes, ...options }: Omit<GroupLogOptions, 'hear'>,
    transport: Transport,
  ): Promise<Replica> {
    const { around } = this;
    const member = around.settings.id;
    await this.untilMajorityHosts();
    const record = await this.tellCluster({ module: 'groups', kind: 'found', name });
    // It was dropped meanwhile, and is about to be closed.
    if (record.founders.length === 0)
      await sleep(REPORT_AFTER_MS, this.signal).then(() => this.signal.throwIfAborted());
    const group = groupNumber(record.number);
    this.number = group;
    const disk = new GroupDisk(this.directory, around.journalDirectory, () => around.disk.figures(name));
    this.atClose(() => disk.close());
    const report = around.reportReplica(this.log, this.failed);
    this.openingReplica = around.openReplica({
      ...options,
      machine: guardedMachine(machine, (work) => this.guard(work)),
      hasRoomForSnapshot: () => fitsSnapshot(this.directory, stateBytes?.() ?? 0),
      floorBytes: () => around.disk.figures(name).floorBytes,
      group,
      founders: record.founders,
      knownLife: record.hosts.find((host) => host.member === member)?.life,
      disk,
      transport,
      observer: {
        observe(event) {
          report(event);
          observe?.(event);
        },
      },
    });
    const replica = await this.openingReplica;
    const { life } = replica.status();
    await this.tellCluster({ module: 'groups', kind: 'enter', name, host: { member, life } });
    this.replica = replica;
    const { cluster, settings } = around;
    this.keeper = new GroupKeeper({
      name,
      replica,
      cluster,
      submit: (command, complete) => cluster.service.submit(command, { complete }, MEMBER_CALLER),
      electionTimeoutTicks: settings.electionTimeoutTicks,
    });
    return replica;
  }

  /** Takes part in the group through this driver from now on. */
  run(driver: GroupDriver): void {
    this.signal.throwIfAborted();
    this.driver = driver;
  }

  tick(): void {
    const { driver, replica } = this;
    if (driver === undefined || replica === undefined) return;
    driver.tick();
    this.atTick?.();
    this.keeper?.tick();
  }

  /** Runs work of the group, unless it closes. A throw takes down this group, and not the member. */
  guard(work: () => void): void {
    if (this.signal.aborted) return;
    try {
      work();
    } catch (error) {
      this.log.error('a group met an unexpected error', { error: (error as Error).stack });
      this.failed(String(error));
    }
  }

  /** Submits a command that may be repeated, until it succeeds. Rejects when the group closes. */
  async insist(service: CoordinationService, command: Command): Promise<CommandResult> {
    let reportAtMs = performance.now() + REPORT_AFTER_MS;
    for (;;) {
      this.signal.throwIfAborted();
      const result = await new Promise<CommandResult | ServiceFailure>((complete) =>
        service.submit(command, { complete }, MEMBER_CALLER),
      );
      this.signal.throwIfAborted();
      if (result.kind !== 'failure' && result.kind !== 'serviceFailure') return result;
      const isTooOld = result.kind === 'failure' && result.reason.code === 'clusterVersionTooLow';
      if (isTooOld && performance.now() > reportAtMs) {
        reportAtMs = Number.POSITIVE_INFINITY;
        this.log.warn(
          'a group cannot be founded until every member has run this release: start or upgrade the others',
        );
      }
      await sleep(this.around.settings.tickMs, this.signal);
    }
  }

  /** Runs `release` after the replica has stopped. The last one added runs first. */
  atClose(release: () => unknown): void {
    this.releases.unshift(release);
  }

  close(): Promise<void> {
    this.closed ??= this.closeOnce();
    return this.closed;
  }

  private async closeOnce(): Promise<void> {
    this.closing.abort();
    // The caller of `open` gets the reason for a failure.
    const running = this.driver ?? (await this.openingReplica?.catch(() => undefined));
    this.driver = undefined;
    this.replica = undefined;
    if (running !== undefined) await new Promise<void>((resolve) => running.stop(resolve));
    for (const release of this.releases) await release();
  }

  /** A group that was founded with a majority that never opens it could not even follow their removal (GR4). */
  private async untilMajorityHosts(): Promise<void> {
    const { cluster, hosts } = this.around;
    const isFounded = (): boolean => cluster.machine.state(groupsModule).named(this.name) !== undefined;
    let reportAtMs = performance.now() + REPORT_AFTER_MS;
    for (const pauses = backoff(FIRST_PAUSE_MS, LAST_PAUSE_MS); !isFounded(); ) {
      const voters = foundersAmong(cluster.machine.directory.list());
      const answers = await Promise.all(voters.map(({ id }) => hosts(id, this.name)));
      const missing = voters.filter((_, at) => !answers[at]).map(({ name }) => name);
      if (voters.length - missing.length >= majoritySize(voters.length)) return;
      if (performance.now() > reportAtMs) {
        reportAtMs = Number.POSITIVE_INFINITY;
        this.log.warn(
          'a group is not founded, because most members do not host it: start all members with the same --listen-…-urls flags',
          { members: missing },
        );
      }
      await pauses.wait(this.signal);
      this.signal.throwIfAborted();
    }
  }

  private async tellCluster(command: GroupCommand): Promise<GroupRecord> {
    const result = await this.insist(this.around.cluster.service, command);
    assert(result.kind === 'groupKnown', 'a command about a group gives its record');
    return result.group;
  }
}
