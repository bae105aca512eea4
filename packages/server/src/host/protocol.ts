/**
 * What a wire protocol is to the member that serves it. A protocol lives in a folder of its own beside this file, and is listed in
 * `member/protocol-list.ts`. Knows no protocol.
 */

import type { Duplex } from 'node:stream';
import type { RangeQuery } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { ConnectionBudget } from '@synod/network/sockets/connection-budget.ts';
import type { Groups, MemberStreams } from '../groups/groups-api.ts';
import type { Log } from '../log/log.ts';
import type { MetricFamilies } from '../metrics/families.ts';
import type { MetricsPage } from '../metrics/metrics-page.ts';
import type { PasswordHasher } from '../passwords/password-hasher.ts';
import type { Tokens } from '../tokens/tokens.ts';
import type { HttpRoutes } from './http/http-routes.ts';
import type { OwnCalls } from './own-calls.ts';

/** What a member gives to each of its protocols. */
export interface ProtocolHost {
  readonly service: CoordinationService;
  /** For a protocol that needs a replicated log of its own. */
  readonly groups: Groups;
  readonly streams: MemberStreams;
  readonly log: Log;
  /** For the protocol's own metrics, which appear on the member's metrics page. */
  readonly metrics: MetricFamilies;
  readonly metricsPage: MetricsPage;
  /** The HTTP/1.1 routes on the addresses for clients. Every protocol may add some while it is created. */
  readonly routes: HttpRoutes;
  /** What protocols offer to the SDK, the command line and each other. */
  readonly calls: OwnCalls;
  /** The limit on clients' connections, over all protocols. */
  readonly connections: ConnectionBudget;
  readonly passwords: PasswordHasher;
  readonly tokens: Tokens;
  /** Checks the addresses of a member and sorts them; undefined if one of them is not valid. */
  readonly readPeerUrls: (texts: readonly string[]) => string[] | undefined;
  /** Ends the member, which cannot go on for this reason. */
  readonly failed: (reason: string) => void;
  /** Reports how long a client waited for a range, for the metrics and the log of slow requests. */
  readonly rangeAnswered: (query: RangeQuery, milliseconds: number, succeeded: boolean) => void;
}

/** A protocol of a running member. Its methods are called in the order in which they stand here. */
export interface Protocol {
  /** The addresses that `listen` opens, for error messages. */
  readonly urls: readonly string[];
  /** The ports it listens on, by what they serve; 0 for a Unix socket. Empty until `listen` has resolved. */
  readonly ports: Readonly<Record<string, readonly number[]>>;
  /** Checks what the protocol needs on this machine. If it rejects, the member does not start and shows the message. */
  prepare?(): Promise<void>;
  /** Rejects if an address cannot be opened. */
  listen(): Promise<void>;
  /** Serves a client in this process over a stream of bytes. Only the protocol that Synod's own client speaks has it. */
  acceptLocal?(socket: Duplex): void;
  /** The member has applied everything that was committed before it started. Requests must wait until then. */
  serve(): void;
  /** The member is about to stop, and still leads what it led. It waits for this, so keep it short. */
  handOver?(): Promise<void>;
  /** Accepts no new connections and requests. Resolves when the open requests have ended, which some never do. */
  shutDown(): Promise<void>;
  /** Ends everything now. May be called at any time. The member's groups stay open until it has ended. */
  stop(): void | Promise<void>;
}

/** How a member gets a protocol. `Config` is the part of the member's configuration that the protocol reads. */
export interface ProtocolPlugin<Config> {
  /**
   * Recognizes the data directory of another server that speaks this protocol: a member would start empty beside that data, as if
   * everything were lost. Returns what the user should do; undefined if the directory holds no such data.
   */
  readonly refuseDirectory?: (directory: string) => string | undefined;
  /** Must not listen yet. */
  readonly create: (host: ProtocolHost, config: Config) => Protocol;
}
