/** The object that `replicate()` returns: it ticks the member, and stands between it and the application's listeners and jobs. */

import { isDeepStrictEqual } from 'node:util';
import { type Observer, memberId as toMemberId } from '@synod/consensus';
import { isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { replicaObserver } from '@synod/runtime/log/replica-log.ts';
import { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { CLOCK } from '@synod/runtime/time/runtime.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { checkChoice } from '@synod/sdk/argument-checks.ts';
import { type Cancellable, orAborted } from '@synod/sdk/cancellation.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { type LeaderJob, LeaderJobs } from './leader-jobs.ts';
import { runBy } from './machine/cluster-record.ts';
import type { FeedEvent } from './machine/command-feed.ts';
import { TICK_SPREAD, TICKS_PER_ELECTION } from './machine/limits.ts';
import type { MachineImage } from './machine/paced-image.ts';
import { type WrittenBackup, writeBackup } from './machine-backups.ts';
import type { MachineHome } from './machine-home.ts';
import type { AskOptions, MachineMember, MachineMemberEvent, SubmitOptions } from './machine-member.ts';
import { MemberNetwork } from './member-network.ts';
import { HAND_OVER_ELECTIONS, type ReplicaMember, type ReplicaMembership } from './replica-membership.ts';
import type { ReplicatedState, ReplicationEvents } from './replicated-state.ts';
import { checkFile } from './replication-options.ts';
import {
  type ReplicaMemberStatus,
  type ReplicationFailure,
  ReplicationMetrics,
  type ReplicationStatus,
} from './replication-status.ts';
import type { Tenancy } from './shared-port.ts';

type EventName = keyof ReplicationEvents;
type Listener<Name extends EventName> = (value: ReplicationEvents[Name]) => unknown;

const METHOD_OPTIONS = {
  submit: ['id', 'signal'],
  ask: ['stale', 'signal'],
  backup: ['stale', 'signal'],
  follow: ['signal'],
  addMember: ['votes'],
};
/** Data that is passed as options by mistake may have any number of names. */
const UNKNOWN_OPTIONS_MAX = 100;

export class ReplicatedMember<Command, Result, Query, Answer>
  implements ReplicatedState<Command, Result, Query, Answer>
{
  private readonly failing = Promise.withResolvers<string>();
  readonly failed = this.failing.promise;
  private readonly home: MachineHome;
  private readonly log: Log;
  private readonly tenancy: Tenancy;
  private readonly network: MemberNetwork;
  private readonly member: MachineMember;
  private readonly jobs: LeaderJobs;
  private readonly replicaLog: Observer;
  private readonly counts = new ReplicationMetrics();
  private readonly listeners: { readonly [Name in EventName]: Set<Listener<Name>> } = {
    leader: new Set(),
    members: new Set(),
    differs: new Set(),
  };
  /** What the listeners were last told. */
  private told: Pick<ReplicationEvents, 'leader' | 'members'> = { leader: undefined, members: [] };
  private readonly unknownOptions = new Set<string>();
  /** The first failure that ended the member. A refusal does not end it, because the others may be the misconfigured ones. */
  private failure: ReplicationFailure | undefined;
  /** It has failed or is closing. Only rises. */
  private hasEnded = false;
  private timer: NodeJS.Timeout | undefined;
  private closing: Promise<void> | undefined;

  /** Once `open` has resolved, `close` releases the directory and the port. */
  constructor(home: MachineHome, identity: MemberIdentity, tenancy: Tenancy) {
    this.home = home;
    this.log = home.config.log;
    this.tenancy = tenancy;
    this.network = new MemberNetwork({
      home,
      identity,
      observe: (event) => this.observe(event),
      lostPeer: () => this.reviewSoon(),
      shutOut: (failure) => this.fail(failure),
    });
    this.member = this.network.member;
    this.jobs = new LeaderJobs({
      leadingEpoch: () => {
        const { epoch, transferring } = this.member.replica!.status();
        return this.isLeader && !transferring && this.member.doubt === undefined ? epoch : undefined;
      },
      catchUp: (done) => this.member.replica!.read(done),
      retryTicks: TICKS_PER_ELECTION,
      log: this.log,
    });
    this.replicaLog = replicaObserver(this.log, {
      onSnapshot: (event) => {
        if ('ok' in event && event.ok) this.counts.snapshots[event.kind]++;
      },
      onFatal: () => undefined,
      onSynced: () => undefined,
      onMalformed: () => undefined,
    });
  }

  get leader(): string | undefined {
    const { leader } = this.member.replica!.status();
    return leader === undefined ? undefined : this.network.peers.nameOf(leader) || undefined;
  }

  get isLeader(): boolean {
    return !this.hasEnded && this.member.replica!.status().role === 'leader';
  }

  get members(): readonly ReplicaMember[] {
    return this.member.membership!.list();
  }

  /** Resolves when the member takes part. */
  async open(): Promise<void> {
    const { network, member } = this;
    await network.open();
    this.tenancy.member = {
      accept: (socket, proved) => network.transport.accept(socket, proved),
      addMetrics: (page) => this.counts.addTo(page, this.status()),
    };
    this.review();
    const tick = (): void => {
      member.tick();
      network.moves.tick();
      this.jobs.tick();
      this.review();
    };
    const pace = 1 + TICK_SPREAD * (Math.random() - 0.5);
    // After a stall, messages that have arrived are handled before the tick (pitfall 37).
    this.timer = setInterval(
      () => CLOCK.defer(tick),
      (pace * this.home.config.electionTimeoutMs) / TICKS_PER_ELECTION,
    );
    // A survivor's saved state may still list the lost members. It needs nobody to replay their removal.
    if (
      network.ids.formerClusterIds.length > 0 &&
      member.replica!.status().membership.voters.join() === member.id
    )
      await new Promise((done) => member.replica!.read(done));
  }

  submit(command: Command, options?: SubmitOptions): Promise<Result> {
    return this.counts.commands.measure(
      this.member.submit(command, this.checked('submit', options)),
    ) as Promise<Result>;
  }

  ask(query: Query, options?: AskOptions): Promise<Answer> {
    return this.counts.reads.measure(this.member.ask(query, this.checked('ask', options))) as Promise<Answer>;
  }

  follow(options?: Cancellable): AsyncIterableIterator<FeedEvent<Command, Result>> {
    const events = this.member.state.feed.follow(this.checked('follow', options)?.signal);
    return events as AsyncIterableIterator<FeedEvent<Command, Result>>;
  }

  on<Name extends EventName>(event: Name, listener: Listener<Name>): this {
    checkFunction('The listener', listener);
    this.listenersOf(event).add(listener);
    return this;
  }

  off<Name extends EventName>(event: Name, listener: Listener<Name>): this {
    this.listenersOf(event).delete(listener);
    return this;
  }

  whileLeader(job: LeaderJob): () => void {
    checkFunction('The job', job);
    return this.jobs.add(job);
  }

  async handOver(nameOrAddress?: string): Promise<void> {
    const handing = this.membership().handOver(nameOrAddress);
    this.reviewSoon();
    await handing;
  }

  async addMember(address: string, options?: { readonly votes?: boolean }): Promise<void> {
    checkChoice('votes', options?.votes, [true, false]);
    if (this.home.config.peerTls === undefined && isSecureUrl(String(address)))
      throw new InvalidError(
        `${address} uses TLS, and this member has no certificate`,
        'Give an address with http://, or give all members `tls`.',
      );
    await this.membership().add(address, this.checked('addMember', options));
  }

  async promoteMember(nameOrAddress: string): Promise<void> {
    await this.membership().promote(nameOrAddress);
  }

  async removeMember(nameOrAddress: string): Promise<void> {
    await this.membership().remove(nameOrAddress);
  }

  async finishUpgrade(): Promise<void> {
    this.member.refuseIfEnded();
    await this.member.trial!.finish();
  }

  status(): ReplicationStatus {
    const { member, leader, isLeader, failure } = this;
    const { name, tenant: group } = this.home.config;
    const { epoch, lastIndex, commitIndex } = member.replica!.status();
    return {
      name,
      group,
      clusterId: this.network.ids.clusterId,
      leader,
      isLeader,
      epoch,
      lastIndex,
      commitIndex,
      appliedIndex: member.state.appliedIndex,
      machineVersion: member.state.application.version,
      agreedVersion: member.state.record.agreedVersion,
      upgrade: member.trial!.status,
      pendingCommands: member.pendingCount,
      doubt: member.doubt,
      warnings: [...member.warnings],
      failure,
      members: this.seenMembers(),
    };
  }

  async metrics(): Promise<string> {
    // With an argument, the page has no metrics of the process. They are the application's business.
    const page = new MetricFamilies(() => undefined);
    for (const { member } of this.tenancy.neighbours()) member?.addMetrics(page);
    return [...(await page.page())].join('');
  }

  async backup(file: string, options?: AskOptions): Promise<WrittenBackup> {
    const path = checkFile('The argument of backup()', file);
    const { stale, signal } = this.checked('backup', options) ?? {};
    const writing = this.image(stale === true).then((image) => writeBackup(path, image, signal));
    const written = await orAborted(writing, signal);
    this.counts.lastBackupMs = Date.now();
    this.log.info('wrote a backup', { file: path, ...written });
    return written;
  }

  close(): Promise<void> {
    this.closing ??= this.closeOnce();
    this.jobs.review();
    return this.closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async closeOnce(): Promise<void> {
    this.hasEnded = true;
    this.member.end('was closed');
    if (this.member.replica!.status().role === 'leader') await this.stepDown();
    clearInterval(this.timer);
    this.tenancy.member = undefined;
    try {
      await this.network.close();
    } finally {
      await this.tenancy.leave();
      this.home.release();
    }
  }

  /** Spares the others an election timeout. The limit is a timer, because a member that fails meanwhile counts no ticks. */
  private async stepDown(): Promise<void> {
    if (this.member.replica!.status().stopped || this.network.transport.connectedPeers.length === 0) return;
    const late = AbortSignal.timeout(Math.ceil(HAND_OVER_ELECTIONS * this.home.config.electionTimeoutMs));
    await orAborted(this.member.membership!.handOver(), late).then(
      () => this.log.info('handed over the leadership', { to: this.leader }),
      () => this.log.info('closes without a successor'),
    );
  }

  /** A restore needs an index above 0. Multi-Paxos confirms reads before its first entry, which is a member's announcement. */
  private image(stale: boolean): Promise<MachineImage> {
    const attempt = async () => {
      const image = await this.member.image({ stale });
      return stale || image.index > 0 ? image : void (await image.end());
    };
    return pollUntil(attempt, { everyMs: this.home.config.electionTimeoutMs / TICKS_PER_ELECTION });
  }

  /** @throws ClosedError */
  private membership(): ReplicaMembership {
    this.member.refuseIfEnded();
    return this.member.membership!;
  }

  private seenMembers(): ReplicaMemberStatus[] {
    const { member, members } = this;
    const { progress, role, durableIndex } = member.replica!.status();
    const confirmed = role === 'leader' ? [...progress, { id: member.id, matchIndex: durableIndex }] : [];
    return member.state.directory.list().map((facts, at) => ({
      ...members[at]!,
      isConnected: facts.id === member.id || this.network.transport.reaches(toMemberId(facts.id)),
      matchIndex: confirmed.find(({ id }) => id === facts.id)?.matchIndex,
      machineVersion: runBy(facts).version || undefined,
    }));
  }

  private observe(event: MachineMemberEvent): void {
    if (event.kind === 'synced') {
      this.counts.syncSeconds.observe(event.milliseconds / 1000);
      return;
    }
    if (event.kind === 'differs') {
      this.counts.differences++;
      this.emit('differs', event.difference);
    } else if (event.kind === 'failed') {
      // Some reasons of the replica are a bare cause.
      const remedy = event.reason.endsWith('.') ? '' : '. Remove the cause, and open the member again.';
      this.fail({ kind: event.isDifference ? 'differs' : 'broken', reason: event.reason + remedy });
    } else if (event.kind !== 'listChanged' && event.kind !== 'digestsDiffer') this.replicaLog.observe(event);
    this.reviewSoon();
  }

  private fail(failure: ReplicationFailure): void {
    const { kind, reason } = failure;
    if (this.hasEnded || this.failure?.kind === kind) return;
    this.failure = failure;
    this.hasEnded = kind !== 'refused';
    if (this.hasEnded)
      this.member.end(kind === 'removed' ? 'was removed from the cluster' : `has failed: ${reason}`);
    this.log.error(reason);
    this.reviewSoon();
    this.failing.resolve(reason);
  }

  /** Events come from the middle of the replica's work, where the application's code must not run. */
  private reviewSoon(): void {
    if (this.timer !== undefined) queueMicrotask(() => this.review());
  }

  private review(): void {
    const { leader, members, told } = this;
    this.told = { leader, members: this.members };
    if (leader !== told.leader) this.emit('leader', leader);
    if (leader !== told.leader && leader !== undefined) this.counts.leaderChanges++;
    if (!isDeepStrictEqual(members, told.members)) this.emit('members', members);
    if (leader !== undefined && !this.hasEnded) this.failure = undefined;
    this.member.membership!.endWaits();
    this.jobs.review();
  }

  private emit<Name extends EventName>(event: Name, value: ReplicationEvents[Name]): void {
    for (const listener of this.listeners[event])
      Promise.resolve()
        .then(() => this.listeners[event].has(listener) && listener(value))
        .catch((error) => this.log.error(`a listener of '${event}' threw`, { error }));
  }

  private listenersOf<Name extends EventName>(event: Name): Set<Listener<Name>> {
    checkChoice('event', String(event), Object.keys(this.listeners));
    return this.listeners[event];
  }

  /** Earlier releases ignored unknown options, so they are no error. */
  private checked<Options>(method: keyof typeof METHOD_OPTIONS, options: Options): Options | undefined {
    if (options === undefined || options === null) return undefined;
    const known = METHOD_OPTIONS[method];
    const warn = (problem: string): void => {
      const message = `${method}() ${problem}, and ignores it. Its options are ${known.join(', ')}.`;
      if (this.unknownOptions.has(message) || this.unknownOptions.size === UNKNOWN_OPTIONS_MAX) return;
      this.unknownOptions.add(message);
      this.log.warn(message);
    };
    if (typeof options !== 'object') warn(`got a ${typeof options} in the place of its options`);
    else
      for (const name of Object.keys(options)) if (!known.includes(name)) warn(`has no option \`${name}\``);
    return options;
  }
}

function checkFunction(what: string, given: unknown): void {
  if (typeof given !== 'function')
    throw new InvalidError(`${what} is of type ${typeof given}`, 'Give a function.');
}
