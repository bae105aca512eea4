/** One worker as its member sees it: passes on what the worker sends, and stands in for what it serves. */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { GroupNumber, MemberId } from '@synod/consensus';
import type { Command, CoordinationMember } from '@synod/coordination';
import type { CopyFacts } from '@synod/coordination/control/copy-facts.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { joinSockets, socketPair } from '@synod/network/sockets/socket-pair.ts';
import { withFacts } from '@synod/runtime/log/log.ts';
import type { PeerTransport } from '@synod/runtime/transport/peer-transport.ts';
import type { DiskFloor } from '../../base/disk/disk-floor.ts';
import type { CopyKeeper } from '../../engine/groups/member-groups.ts';
import type { LocalCalls, RemoteCalls } from '../../engine/threads/call-channel.ts';
import { answerOrNothing } from '../../host/answer-or-nothing.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import type { MemberCalls } from '../../host/member-calls.ts';
import { type OwnCall, OwnCallError } from '../../host/own-calls.ts';
import { RemoteShare } from './remote-share.ts';
import {
  GROUP_STREAMS,
  type HandedSocket,
  type ParentCalls,
  type WorkerCalls,
  type WorkerStart,
} from './worker-calls.ts';
import { WorkerProcess } from './worker-process.ts';

const SILENT = 'its worker does not answer';

export interface WorkerLinkParts {
  readonly host: Host;
  readonly cluster: CoordinationMember;
  readonly members: MemberCalls;
  readonly transport: PeerTransport;
  readonly disk: DiskFloor;
  readonly damaged: ParentCalls['damaged'];
  readonly start: () => WorkerStart;
}

export class WorkerLink implements CopyKeeper {
  readonly number: number;
  readonly process: WorkerProcess;
  /** Those that it has sent a message of. */
  readonly groupNumbers = new Set<GroupNumber>();
  /** The groups of the namespaces that it keeps. */
  readonly namespaces = new Set<string>();
  /** The names of the streams that only this worker serves. Empty while it is down. */
  readonly streams = new Set<string>();
  private readonly parts: WorkerLinkParts;
  /** What a process has registered stays for the next one. */
  private readonly registered = new Set<string>();
  /** Each fails one call of a client, which can then go to another member. */
  private readonly openCalls = new Set<() => void>();
  private known: readonly CopyFacts[] = [];
  private lastId = 0;

  constructor(number: number, parts: WorkerLinkParts) {
    this.number = number;
    this.parts = parts;
    this.process = new WorkerProcess({
      log: withFacts(parts.host.log, { worker: number }),
      served: { ...this.clusterCalls(), ...this.registrations() },
      start: parts.start,
      ended: (why) => {
        for (const name of this.streams) parts.transport.streams.withdraw(name);
        this.streams.clear();
        this.takeDown(`its worker has ended (${why})`);
      },
      fellSilent: () => {
        this.takeDown(SILENT);
        for (const giveUp of this.openCalls) giveUp();
      },
    });
  }

  /** Its calls reject while the worker is down. */
  get remote(): RemoteCalls<WorkerCalls> {
    return this.process.channel!.remote;
  }

  copies(): readonly CopyFacts[] {
    return this.known;
  }

  keeps(name: string): boolean {
    return this.namespaces.has(name) || this.known.some((copy) => copy.name === name);
  }

  placeable(): string[] {
    return this.known.flatMap(({ name, isPlaceable }) => (isPlaceable ? name : []));
  }

  async refresh(): Promise<void> {
    await answerOrNothing(this.remote.copies().then((copies) => this.learn(copies)));
  }

  catchUp(name: string): Promise<boolean> {
    return this.remote.catchUp(name).catch(() => false);
  }

  tryWrite(name: string): void {
    this.process.channel?.tell.tryWrite(name);
  }

  /** Undefined also if the worker is down. */
  sumAt(name: string, index: number): Promise<number | undefined> {
    return this.remote.sumAt(name, index).catch(() => undefined);
  }

  handOver(name: string, to: MemberId): void {
    this.process.channel?.tell.handOver(name, to);
  }

  /** Stands for a capability that runs in the worker. The pool takes it through its phases. */
  capability(name: string): RunningCapability {
    return {
      listen: async () => {},
      stop() {},
      // The member reports the worker, and its groups.
      health: async (without) =>
        this.process.trouble === undefined && !this.process.isSilent
          ? [...(await this.remote.health(name, without))]
          : [],
      isServed: async () => (await answerOrNothing(this.remote.isServed(name))) === true,
      // It fails only if the worker is down, which the backup then reports.
      beforeBackup: () => this.remote.beforeBackup(name).catch(() => {}),
      backup: (underWay) => new RemoteShare(this.remote, ++this.lastId, name, underWay),
    };
  }

  /** A group that is down still tells which members its data needs, also until the next process knows that itself. */
  private takeDown(fault: string): void {
    this.known = this.known.map((copy) =>
      copy.isHosted ? { ...copy, fault, status: undefined, account: undefined, successors: [] } : copy,
    );
  }

  private learn(copies: readonly CopyFacts[]): void {
    const isNew = ({ name }: CopyFacts): boolean => !copies.some((copy) => copy.name === name);
    this.known = this.process.trouble === undefined ? copies : [...copies, ...this.known.filter(isNew)];
  }

  private clusterCalls(): Omit<LocalCalls<ParentCalls>, keyof ReturnType<WorkerLink['registrations']>> {
    const { host, cluster, transport, disk, damaged } = this.parts;
    return {
      log: (level, message, facts) => host.log[level](message, { ...facts, worker: this.number }),
      audit: (entry) => host.audit?.(entry),
      read: () =>
        new Promise((done) =>
          cluster.replica.read((failure) => done({ failure, clusterVersion: host.clusterVersion() })),
        ),
      submit: (command, caller) =>
        new Promise((complete) => host.service.submit(command as Command, { complete }, caller)),
      send: (to, lane, pieces, group, isUrgent) => {
        this.groupNumbers.add(group);
        if (pieces.length === 1) transport.send(to, lane, pieces[0]!, group, isUrgent);
        else transport.sendPieces(to, lane, pieces, group);
      },
      judgeStream: (request) => transport.streams.judge(request),
      routeTo: (member) => host.streams.routeTo(member),
      dialOwn: async (id, name) =>
        this.process.handOver({ id }, await host.streams.open(cluster.service.memberId as MemberId, name)),
      ask: (member, name, input, timeoutMs) => host.members.ask(member, { name, timeoutMs }, input),
      ownCall: (call) => host.calls.call(call),
      listens(ports) {
        for (const [name, numbers] of Object.entries(ports)) host.listeners.note(name, numbers);
      },
      watchDisk: (directory, group) => disk.watch(directory, group),
      copies: (copies) => this.learn(copies),
      damaged,
    };
  }

  private registrations() {
    const { streams, calls, routes } = this.parts.host;
    const { members } = this.parts;
    const once = (key: string, register: () => void): void => {
      if (!this.registered.has(key)) register();
      this.registered.add(key);
    };
    return {
      serveStream: (name) => {
        if (GROUP_STREAMS.includes(name)) return;
        this.streams.add(name);
        streams.serve(name, (stream, from) => this.pass({ name, from }, stream));
      },
      serveQuestion: (name) =>
        once(`question ${name}`, () => members.serveToo(name, (input) => this.remote.question(name, input))),
      serveCalls: (service) => calls.forward(service, (call) => this.ownCall(call)),
      serveRoute: (route) =>
        once(`route ${route.path}`, () =>
          routes.addText({
            ...route,
            answer: async () => (await answerOrNothing(this.remote.route(route.path))) ?? [503, SILENT],
          }),
        ),
    } satisfies Partial<ParentCalls>;
  }

  pass(message: HandedSocket, stream: Socket): void {
    if (!(stream instanceof TLSSocket)) {
      this.process.handOver(message, stream);
      return;
    }
    // The keys of TLS cannot leave this process.
    socketPair().then(
      ([near, far]) => {
        this.process.handOver(message, far);
        if (stream.destroyed) near.destroy();
        else joinSockets(stream, near);
      },
      () => stream.destroy(),
    );
  }

  private async ownCall({ client, ...call }: OwnCall): Promise<object> {
    const id = ++this.lastId;
    const { channel, isSilent } = this.process;
    const hangUp = (): void => channel?.tell.hangUp(id);
    if (client !== undefined) client.onGone = hangUp;
    const { promise, resolve, reject } = Promise.withResolvers<object>();
    const giveUp = (): void => {
      hangUp();
      reject(new Error('a worker of this member does not answer'));
    };
    this.openCalls.add(giveUp);
    if (isSilent) giveUp();
    else this.remote.ownCall(id, call).then(resolve, reject);
    try {
      return await promise;
    } catch (error) {
      if (error instanceof OwnCallError) throw error;
      throw new OwnCallError(
        STATUS.unavailable,
        `${(error as Error).message}. Try again, or ask another member`,
      );
    } finally {
      this.openCalls.delete(giveUp);
    }
  }
}
