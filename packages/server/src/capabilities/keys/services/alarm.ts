/** etcdserverpb.Maintenance/Alarm: lists, raises and clears alarms. */

import { RPC } from '@synod/client/rpc.ts';
import type { Alarm, AlarmCommand, Caller, CommandResult } from '@synod/coordination';
import type { AlarmList, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { ANY_ALARM, alarmKindOf, alarmNumber } from '../calls/alarm-names.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { UnaryCall } from '../calls/rpc.ts';

const GET = 0;
/** By the action's number. */
const CHANGES: readonly (AlarmCommand['kind'] | undefined)[] = [undefined, 'raise', 'clear'];

export function alarm(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.alarm.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const { action, memberID: member, alarm: number } = request;
  const kind = alarmKindOf(number);
  if (action === GET) {
    list(context, call, (one) => number === ANY_ALARM || one.kind === kind);
    return;
  }
  const change = CHANGES[action];
  // As in etcd, a change of no alarm, or an unknown action, does nothing and is no error.
  if (kind === undefined || change === undefined) {
    respond(context, call, []);
    return;
  }
  // The backups of the whole cluster would fail for want of a sound copy.
  if (kind === 'corrupt' && change === 'raise' && context.options.namespace !== undefined) {
    call.fail(
      STATUS.failedPrecondition,
      'etcdserver: in a namespace, only the members raise CORRUPT. To stop writes, raise NOSPACE',
    );
    return;
  }
  context.service.submit(
    { module: 'alarms', kind: change, alarm: { member, kind, isAutomatic: false } },
    {
      complete(result: CommandResult | ServiceFailure) {
        if (result.kind === 'alarmsChanged') respond(context, call, result.alarms);
        else if (result.kind === 'failure' || result.kind === 'serviceFailure')
          context.failWith(call, result);
      },
    },
    caller,
  );
}

function list(context: EtcdContext, call: UnaryCall, isAsked: (alarm: Alarm) => boolean): void {
  context.service.alarms({
    complete(result: AlarmList | ServiceFailure) {
      if (result.kind === 'alarmList') respond(context, call, result.alarms.filter(isAsked));
      else context.failWith(call, result);
    },
  });
}

function respond(context: EtcdContext, call: UnaryCall, alarms: readonly Alarm[]): void {
  context.writeHeader(context.service.revision);
  RPC.alarm.response.encode(context.writer, {
    alarms: alarms.map(({ member, kind }) => ({ memberID: member, alarm: alarmNumber(kind) })),
  });
  call.respond(context.writer.finish());
}
