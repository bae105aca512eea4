/** All calls of etcd's API as a table, for gRPC and the JSON gateway. */

import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { PasswordHasher } from '../../base/passwords/password-hasher.ts';
import type { Tokens } from '../../host/tokens/tokens.ts';
import { guarded } from './access.ts';
import { EtcdContext, type EtcdOptions } from './calls/etcd-context.ts';
import type { RpcTable, ServedMethod } from './calls/rpc.ts';
import { authHandlers } from './services/auth.ts';
import { clusterHandlers } from './services/cluster.ts';
import { electionHandlers } from './services/election.ts';
import { healthHandlers } from './services/health.ts';
import { kvHandlers } from './services/kv.ts';
import { LeaderRequirement } from './services/leader-requirement.ts';
import { leaseHandlers } from './services/lease.ts';
import { lockHandlers } from './services/lock.ts';
import { maintenanceHandlers } from './services/maintenance.ts';
import { ownCallHandlers } from './services/own-call.ts';
import { WatchProgress, watchHandlers } from './services/watch.ts';

export interface EtcdCalls {
  readonly methods: RpcTable;
  /** Makes the clients open their watches and other lasting streams again. */
  interruptStreams(): void;
  /** Stops timers and listeners. The gRPC layer ends the open calls. */
  stop(): void;
}

/** What identifies callers. */
export interface IdentityChecks {
  readonly passwords: PasswordHasher;
  readonly tokens: Tokens;
}

export function etcdCalls(
  service: CoordinationService,
  options: EtcdOptions,
  { passwords, tokens }: IdentityChecks,
): EtcdCalls {
  const context = new EtcdContext(service, options);
  const leaders = new LeaderRequirement(context);
  const progress = new WatchProgress(options.progressIntervalMs, context.clock);
  return {
    methods: guarded(
      new Map<string, ServedMethod>([
        ...kvHandlers(context),
        ...watchHandlers(context, leaders, progress),
        ...leaseHandlers(context, leaders),
        ...clusterHandlers(context),
        ...maintenanceHandlers(context),
        ...lockHandlers(context),
        ...electionHandlers(context, leaders),
        ...ownCallHandlers(context),
        ...healthHandlers(context),
        ...authHandlers(context, passwords, tokens),
      ]),
      context,
      tokens,
    ),
    interruptStreams: () => leaders.interruptAll(),
    stop() {
      leaders.stop();
      progress.stop();
    },
  };
}
