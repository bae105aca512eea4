/**
 * v3electionpb.Election/Observe: a stream of the present leader and what it proclaims. It is silent while there is no leader. As in
 * etcd, the latest proclamation counts, and those of a leader that was replaced meanwhile may be left out.
 */
import { RPC } from '@synod/client/rpc.ts';
import type { KeyRecord, KeySpan, RangeResult, Revision, WatchEvents, WatchSink } from '@synod/coordination';
import type { CallerService, Outcome } from '@synod/coordination/recipes/caller-service.ts';
import { contenderSpan, ownerQuery } from '@synod/coordination/recipes/ownership.ts';
import type { WatchStream } from '@synod/coordination/service/service-api.ts';
import type { StatusCode } from '@synod/network/grpc/status.ts';
import { failUnknown } from '../calls/error-table.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import { type Identity, userOf } from '../calls/identity.ts';
import type { StreamCall, StreamListener } from '../calls/rpc.ts';
import { LEADER_RECORD, writeKeyValue } from '../messages/key-value.ts';
import { EventPace } from './event-pace.ts';
import type { LeaderBoundStream, LeaderRequirement } from './leader-requirement.ts';

export function openObserve(
  context: EtcdContext,
  leaders: LeaderRequirement,
  call: StreamCall,
  identity: Identity,
): StreamListener {
  const observation = new Observation(context, leaders, call, identity);
  if (context.refuses(call, false)) observation.finish();
  else leaders.opened(observation);
  return observation;
}

class Observation implements StreamListener, LeaderBoundStream, WatchSink {
  readonly call: StreamCall;
  private readonly context: EtcdContext;
  private readonly service: CallerService;
  private readonly leaders: LeaderRequirement;
  private readonly pace: EventPace;
  private readonly hubStream: WatchStream;
  /** Of the election; undefined until the request arrived. */
  private name: string | undefined;
  /** The only open watch; undefined while the leader is being read. */
  private watch: { readonly id: number; readonly waitsFor: 'newLeader' | 'leadersKey' } | undefined;
  private isRevoked: (() => boolean) | undefined;
  /** Nothing may be sent any more. Monotonic. */
  private isOver = false;

  constructor(context: EtcdContext, leaders: LeaderRequirement, call: StreamCall, identity: Identity) {
    this.context = context;
    this.leaders = leaders;
    this.call = call;
    this.service = context.serviceFor(identity);
    this.pace = new EventPace(
      context.admission,
      call,
      userOf(identity.caller()),
      () => call.isFull || this.onDrain(),
    );
    this.hubStream = this.service.openWatchStream(this);
  }

  onMessage(bytes: Uint8Array): void {
    if (this.isOver || this.name !== undefined) return;
    const request = this.context.decodeStreamed(this, bytes, RPC.observe.request.decode);
    if (request === undefined) return;
    this.name = request.name;
    this.readLeader();
  }

  private readLeader(): void {
    if (this.isOver || this.name === undefined) return;
    this.service.read(ownerQuery(this.name), (result) => this.found(result));
  }

  private found(result: Outcome<RangeResult>): void {
    if (this.isOver) return;
    if (result.kind !== 'range') {
      this.finish();
      failUnknown(this.call, result);
      return;
    }
    const [record] = result.records;
    if (record === undefined) this.watchFrom('newLeader', contenderSpan(this.name!), result.revision + 1);
    else {
      this.send(result.revision, record);
      this.watchFrom('leadersKey', { from: record.key, to: undefined }, result.revision + 1);
    }
  }

  private watchFrom(waitsFor: 'newLeader' | 'leadersKey', span: KeySpan, startRevision: number): void {
    if (this.isOver) return;
    const creation = this.service.watch(this.hubStream, {
      id: undefined,
      span,
      startRevision,
      puts: true,
      deletes: waitsFor === 'leadersKey',
      previous: false,
    });
    if (creation.kind === 'forbidden') {
      // The caller lost the right to read since the leader was read.
      this.finish();
      this.context.fail(this.call, creation.reason.code);
      return;
    }
    if (creation.kind !== 'created') throw new Error('a span of at least one key was refused');
    this.watch = { id: creation.id, waitsFor };
    this.isRevoked = creation.isRevoked;
  }

  takes(events: WatchEvents): boolean {
    return this.pace.takes(events);
  }

  events(id: number, _revision: Revision, events: WatchEvents): void {
    for (const { kind, record } of events) {
      const { watch } = this;
      if (watch === undefined || watch.id !== id) return;
      // The next read refuses a caller who has lost the right.
      if (kind === 'delete' || this.isRevoked?.()) {
        this.readAgain(id);
        return;
      }
      this.send(record.modRevision, record);
      if (watch.waitsFor === 'newLeader') {
        this.hubStream.cancel(id);
        this.watch = undefined;
        this.watchFrom('leadersKey', { from: record.key, to: undefined }, record.modRevision + 1);
        return;
      }
    }
  }

  /** The events in between are lost, but the present leader can be read. */
  compacted(id: number): void {
    if (this.watch?.id === id) this.readAgain(id);
  }

  progress(): void {}

  private readAgain(id: number): void {
    this.hubStream.cancel(id);
    this.watch = undefined;
    // No response may follow for long, so the memory for one is given back.
    this.pace.sent();
    // Events arrive in the middle of an apply.
    this.service.defer(() => this.readLeader());
  }

  private send(revision: Revision, record: KeyRecord): void {
    const { writer } = this.context;
    this.context.writeHeader(revision);
    writeKeyValue(writer, LEADER_RECORD, record);
    if (!this.call.send(writer.finish())) this.hubStream.pause();
    this.pace.sent();
  }

  onDrain(): void {
    if (!this.isOver) this.hubStream.resume();
  }

  /** The stream goes on: clients send one request only. */
  onHalfClose(): void {}

  onCancel(): void {
    this.finish();
  }

  leaderLost(): void {
    this.finish();
  }

  /** Called when a message cannot be decoded. */
  fail(code: StatusCode, text: string): void {
    this.finish();
    this.call.fail(code, text);
  }

  finish(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.pace.stop();
    this.leaders.closed(this);
    this.hubStream.close();
  }
}
