/** What a member gives to its capabilities and its dashboard, and how it runs them. Knows no capability. */

import type { Duplex } from 'node:stream';
import type { CoordinationMember, RangeQuery } from '@synod/coordination';
import type { MemberQuestions } from '@synod/coordination/control/questions.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { ClusterTime } from '@synod/coordination/state/cluster-time.ts';
import type { Tasks } from '@synod/coordination/waiting/tasks.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { Admission } from '../base/admission/admission.ts';
import type { HostDisk } from '../base/disk/disk-api.ts';
import type { Audit } from '../base/log/audit-entry.ts';
import type { MetricsPage } from '../base/metrics/metrics-page.ts';
import type { PasswordHasher } from '../base/passwords/password-hasher.ts';
import type { Groups, MemberStreams } from '../engine/groups/groups-api.ts';
import type { ClusterHealth, HealthChecks } from './health.ts';
import type { HttpRoutes } from './http/http-routes.ts';
import type { Listeners } from './listeners.ts';
import type { Loads } from './loads.ts';
import type { MemberConfig } from './member-config.ts';
import type { OldSecret, Revocation } from './old-secrets.ts';
import type { OwnCalls } from './own-calls.ts';
import type { Follow } from './service-calls.ts';
import type { SharedRate } from './shared-rate.ts';
import type { Tokens } from './tokens/tokens.ts';

/** What a capability has in each process of a member. */
export interface BasicHost {
  readonly config: MemberConfig;
  /** Defined if the capability serves a namespace. Then all that has to do with state, users and ports is that namespace's. */
  readonly namespace?: { readonly name: string; readonly rate: SharedRate };
  /** Defined if the member has workers: in which of its processes the capability runs. */
  readonly process?: 'member' | 'worker' | undefined;
  /** Group 0. `service-calls.ts` submits to it and reads it. */
  readonly service: CoordinationService;
  readonly follow: Follow;
  /** Use it in the place of `Date.now` for whatever is stored or expires. */
  readonly time: ClusterTime;
  /** All members know what this version has added. */
  clusterVersion(): number;
  /** Resolves when the member has applied everything that was committed before it started. Requests must wait until then. */
  readonly serving: Promise<void>;
  /** Every request of a client begins here, so that it gets no more than its share of time and memory. */
  readonly admission: Admission;
  /** A capability that serves clients in a further thread adds that thread's admission here. */
  readonly loads: Loads;
  /** Opens ports. The member reports and closes them. */
  readonly listeners: Listeners;
  /** Whether this member has a link to the one with this id. True for itself. */
  reaches(member: string): boolean;
  /** What the voters' reports say about this member's links. */
  readonly links: Pick<CoordinationMember['voterReports'], 'isCutOff' | 'betterLinked' | 'successor'>;
  /** For a capability that needs a replicated log of its own. */
  readonly groups: Groups;
  readonly streams: MemberStreams;
  readonly members: MemberQuestions;
  readonly checks: HealthChecks;
  readonly disk: HostDisk;
  readonly health: Pick<ClusterHealth, 'diskTrouble'>;
  readonly log: Log;
  /** Runs what repeats for as long as the member runs, and lists it for `synod debug`. The member stops it. */
  readonly tasks: Tasks;
  /** Takes each change that a client has asked for, and each failed sign-in. Undefined: there is no audit log. */
  readonly audit: Audit | undefined;
  /** For the capability's own metrics, which appear on the member's metrics page. */
  readonly metrics: MetricFamilies;
  /** The HTTP/1.1 routes on the addresses for clients. Every capability may add some while it is created. */
  readonly routes: HttpRoutes;
  /** What capabilities offer to the SDK, the command line and each other. */
  readonly calls: OwnCalls;
  readonly passwords: PasswordHasher;
  /** Ends the member, which cannot go on for this reason. */
  readonly failed: (reason: string) => void;
  /** Reports how long a client waited for a range, for the metrics and the log of slow requests. */
  readonly rangeAnswered: (query: RangeQuery, milliseconds: number, succeeded: boolean) => void;
}

/** With what the clients of group 0 need. A worker lacks that. */
export interface Host extends BasicHost {
  /** The roster, and the leader's account of who is present. */
  readonly observers: Pick<NonNullable<CoordinationMember['observers']>, 'roster' | 'survey' | 'isEnrolled'>;
  readonly health: ClusterHealth;
  readonly metricsPage: MetricsPage;
  readonly tokens: Tokens;
}

/** What serves clients in a running member. Its methods are called in the order in which they stand here. */
export interface Protocol {
  /** Checks what it needs on this machine. If it rejects, the member does not start and shows the message. */
  prepare?(): Promise<void>;
  /** Opens its ports with `host.listeners`. */
  listen(): Promise<void>;
  /** Serves a client in this process over a stream of bytes. Only the protocol that Synod's own client speaks has it. */
  acceptLocal?(socket: Duplex): void;
  /** Called when `host.serving` resolves. */
  serve?(): void;
  /** The answer to `secretsQuestion`. A namespace calls it directly, at any time while it serves. */
  oldSecrets?(revocation: Revocation): Promise<OldSecret[]>;
  /** The member is about to stop, and still leads what it led. It waits for this, so keep it short. */
  handOver?(): Promise<void>;
  /** Its ports are shut. Takes no new requests, and resolves when the open ones have ended, which some never do. */
  shutDown?(): Promise<void>;
  /** Ends everything now. May be called at any time. The member's groups stay open until it has ended. */
  stop(): void | Promise<void>;
}
