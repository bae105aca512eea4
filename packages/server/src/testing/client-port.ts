/** Serves the SDK's clients of one simulated member: the protocol's code as in a real member, in simulated time. */
import type { Duplex } from 'node:stream';
import type { SimpleTokens } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { createGrpcServer } from '@synod/network/grpc/server.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { PasswordHasher } from '../base/passwords/password-hasher.ts';
import { ETCD_DEFAULTS } from '../capabilities/keys/calls/limits.ts';
import { etcdCalls } from '../capabilities/keys/etcd-calls.ts';
import { StartGate } from '../capabilities/keys/start-gate.ts';
import type { OwnCalls } from '../host/own-calls.ts';
import { SimpleTokenKind } from '../host/tokens/simple-token-kind.ts';

export interface ClientPort {
  accept(socket: Duplex): void;
  /** The member has applied everything that was committed before it started. */
  serve(): void;
  /** Ends all connections. */
  destroy(): void;
}

export interface ClientPortParts {
  readonly service: CoordinationService;
  readonly simpleTokens: SimpleTokens;
  readonly clock: TimerClock;
  readonly ownCalls: OwnCalls;
  readonly electionTimeoutMs: number;
  readonly randomBytes: () => Uint8Array;
}

export function openClientPort(parts: ClientPortParts): ClientPort {
  const { service, clock } = parts;
  const calls = etcdCalls(
    service,
    { ...ETCD_DEFAULTS, ...parts, readPeerUrls: (urls) => [...urls] },
    { passwords: new PasswordHasher({ cost: 4 }), tokens: new SimpleTokenKind(parts.simpleTokens, service) },
  );
  const gate = new StartGate(service, parts);
  const listener = createGrpcServer({ methods: gate.guard(calls.methods), clock });
  return {
    accept: (socket) => listener.accept(socket),
    serve: () => gate.open(),
    destroy() {
      gate.stop();
      calls.stop();
      listener.destroy();
    },
  };
}
