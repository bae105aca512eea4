/**
 * etcdserverpb.Maintenance: Status, MoveLeader, Defragment, and the hashes that members are compared by. Alarm, Downgrade and
 * Snapshot have their own files.
 */
import { RPC } from '@synod/client/rpc.ts';
import type { Failure } from '@synod/coordination';
import { revision as toRevision } from '@synod/coordination';
import type {
  Defragmented,
  DefragmentFailed,
  KeyspaceHashed,
  LeaderMoved,
  ServiceFailure,
  StateHashed,
} from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { alarmText } from '../calls/alarm-names.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { ServedMethod, UnaryCall } from '../calls/rpc.ts';
import { alarm } from './alarm.ts';
import { downgrade, NO_DOWNGRADE } from './downgrade.ts';
import { openSnapshot } from './snapshot.ts';

export function maintenanceHandlers(context: EtcdContext): readonly (readonly [string, ServedMethod])[] {
  return [
    ['/etcdserverpb.Maintenance/Status', { kind: 'unary', handler: (call) => status(context, call) }],
    ['/etcdserverpb.Maintenance/MoveLeader', { kind: 'unary', handler: (call) => moveLeader(context, call) }],
    ['/etcdserverpb.Maintenance/HashKV', { kind: 'unary', handler: (call) => hashKv(context, call) }],
    ['/etcdserverpb.Maintenance/Defragment', { kind: 'unary', handler: (call) => defragment(context, call) }],
    ['/etcdserverpb.Maintenance/Downgrade', { kind: 'unary', handler: (call) => downgrade(context, call) }],
    ['/etcdserverpb.Maintenance/Snapshot', { kind: 'stream', open: (call) => openSnapshot(context, call) }],
    ['/etcdserverpb.Maintenance/Hash', { kind: 'unary', handler: (call) => hash(context, call) }],
    [
      '/etcdserverpb.Maintenance/Alarm',
      { kind: 'unary', handler: (call, caller) => alarm(context, call, caller) },
    ],
  ];
}

const NO_LEADER_ID = '0000000000000000';

/** Learners answer it too, and members without a leader, because operators use it to find that out. */
function status(context: EtcdContext, call: UnaryCall): void {
  if (!context.isMessage(call) || context.refuses(call, true)) return;
  const { service, options, writer } = context;
  const facts = service.status();
  const errors = [
    ...(facts.leader === undefined ? [NO_LEADER_TEXT] : []),
    ...service.activeAlarms().map(alarmText),
    ...facts.errors,
  ];
  context.writeHeader(service.revision);
  RPC.status.response.encode(writer, {
    version: options.serverVersion,
    dbSize: facts.storeBytes,
    leader: facts.leader ?? NO_LEADER_ID,
    raftIndex: facts.commitIndex,
    raftTerm: facts.term,
    raftAppliedIndex: facts.appliedIndex,
    errors,
    dbSizeInUse: facts.storeBytesUsed,
    isLearner: facts.isLearner,
    storageVersion: context.storageVersion,
    dbSizeQuota: facts.storeBytesMax,
    downgradeInfo: NO_DOWNGRADE,
  });
  call.respond(writer.finish());
}

/** etcd lists it among the errors of a member that knows no leader. */
const NO_LEADER_TEXT = 'etcdserver: no leader';

/** etcd leaves out the header of these responses. */
const WITHOUT_HEADER = new Uint8Array(0);

function moveLeader(context: EtcdContext, call: UnaryCall): void {
  const request = context.decode(call, RPC.moveLeader.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  context.service.moveLeader(request.targetID, {
    complete(result: LeaderMoved | ServiceFailure) {
      if (result.kind === 'serviceFailure') context.failWith(call, result);
      else call.respond(WITHOUT_HEADER);
    },
  });
}

/** Answers when the space has been given back. */
function defragment(context: EtcdContext, call: UnaryCall): void {
  if (!context.isMessage(call) || context.refuses(call, true)) return;
  context.service.defragment({
    complete(result: Defragmented | DefragmentFailed) {
      if (result.kind === 'defragmentFailed')
        call.fail(STATUS.unknown, `etcdserver: the store could not be defragmented: ${result.detail}`);
      else call.respond(WITHOUT_HEADER);
    },
  });
}

/** Members can be compared by it, because it is of one revision. etcd's own hash differs, since its rows do. */
function hashKv(context: EtcdContext, call: UnaryCall): void {
  const request = context.decode(call, RPC.hashRevision.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  context.service.hashKeyspace(toRevision(Math.max(request.revision, 0)), {
    complete(result: KeyspaceHashed | Failure | ServiceFailure) {
      if (result.kind !== 'keyspaceHashed') {
        context.failWith(call, result);
        return;
      }
      context.writeHeader(result.revision);
      const { sum, compactedTo, hashRevision } = result;
      // An empty keyspace has the sum 0, which JSON would omit. Scripts for etcd expect the field.
      const answer = { hash: sum || 1, compact_revision: compactedTo, hash_revision: hashRevision };
      RPC.hashRevision.response.encode(context.writer, answer);
      call.respond(context.writer.finish());
    },
  });
}

function hash(context: EtcdContext, call: UnaryCall): void {
  if (!context.isMessage(call) || context.refuses(call, false)) return;
  context.service.hashState({
    complete(result: StateHashed | ServiceFailure) {
      if (result.kind === 'serviceFailure') {
        context.failWith(call, result);
        return;
      }
      context.writeHeader(result.revision);
      RPC.hash.response.encode(context.writer, { hash: result.sum });
      call.respond(context.writer.finish());
    },
  });
}
