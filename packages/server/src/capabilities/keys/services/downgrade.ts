/**
 * etcdserverpb.Maintenance/Downgrade. Synod cannot become an older version of etcd, so a downgrade never starts, and there is never
 * one to show or to cancel. Invalid requests get etcd's errors.
 */
import { RPC } from '@synod/client/rpc.ts';
import type { MemberList, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { UnaryCall } from '../calls/rpc.ts';

/** Part of a member's status. etcd sends this message even if no downgrade runs. */
export const NO_DOWNGRADE = { enabled: false, targetVersion: '' } as const;

/** By the action's number. */
const ACTIONS: readonly ('validate' | 'enable' | 'cancel' | undefined)[] = ['validate', 'enable', 'cancel'];

export function downgrade(context: EtcdContext, call: UnaryCall): void {
  const request = context.decode(call, RPC.downgrade.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const action = ACTIONS[request.action];
  if (action === undefined) {
    call.fail(STATUS.unknown, 'etcdserver: unknown method');
    return;
  }
  const target = minorVersionOf(request.version);
  if (target === undefined && action !== 'cancel') {
    call.fail(STATUS.invalidArgument, 'etcdserver: wrong downgrade target version format');
    return;
  }
  // As in etcd, this needs a quorum.
  context.service.members(true, {
    complete(known: MemberList | ServiceFailure) {
      if (known.kind === 'serviceFailure') context.failWith(call, known);
      // If there is no downgrade to cancel, etcd only logs that.
      else if (action === 'cancel') answer(context, call);
      else if (target !== minorBelow(context.options.clusterVersion))
        call.fail(STATUS.invalidArgument, 'etcdserver: invalid downgrade target version');
      else if (action === 'enable')
        call.fail(
          STATUS.failedPrecondition,
          'etcdserver: Synod cannot become an older version of etcd; its data can be copied into one',
        );
      else answer(context, call);
    },
  });
}

/** Responds with the cluster's version, without its patch level. */
function answer(context: EtcdContext, call: UnaryCall): void {
  context.writeHeader(context.service.revision);
  RPC.downgrade.response.encode(context.writer, { version: minorVersionOf(context.options.clusterVersion)! });
  call.respond(context.writer.finish());
}

/** Gives `3.6` for `3.6`, every `3.6.n` and their pre-releases (`3.6.0-rc.1`); undefined if the text is not a version. */
function minorVersionOf(version: string): string | undefined {
  const match = /^(\d+)\.(\d+)(?:\.\d+(?:-[\dA-Za-z.-]+)?(?:\+[\dA-Za-z.-]+)?)?$/.exec(version);
  return match === null ? undefined : `${Number(match[1])}.${Number(match[2])}`;
}

function minorBelow(version: string): string {
  const [major, minor] = version.split('.');
  return `${major}.${Number(minor) - 1}`;
}
