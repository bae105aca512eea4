/** What members ask each other about PostgreSQL. Each request has a stream of its own, and gets JSON or an error. */
import type { Duplex } from 'node:stream';
import type { MemberId } from '@synod/consensus';
import type { BaseCopy } from '@synod/coordination/postgres/log/log-state.ts';
import type { SupervisorReport } from '@synod/coordination/postgres/roles/role-ports.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import type { MemberStreams } from '../../../engine/groups/groups-api.ts';
import type { DatabaseCheckReport } from '../checks/check-report.ts';
import type { MovedSession } from '../moving/session-state.ts';
import type { BuildFacts } from '../server/builds.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import { MessageStream } from '../wire/message-stream.ts';
import type { StartupRequest } from '../wire/messages.ts';
import type { ArchiveRequest, ArchiveRound, PositionAnswer } from './archive-source.ts';
import type { UpgradeAnswers, UpgradeQuestion } from './upgrade-terms.ts';

/** The number is the version of the requests. A member that has not heard of a removal yet has another group (PG16). */
const streamNameOf = (group: string): string => `${group}/1`;

export interface SqlSessionRequest {
  readonly kind: 'session';
  readonly reign: number;
  readonly startup: StartupRequest;
  readonly moved?: MovedSession | undefined;
}

export type PostgresPeerRequest =
  | { readonly kind: 'report' }
  /** From cluster version 10 on, the member first fetches what it lacks from `source`. */
  | { readonly kind: 'position'; readonly source?: MemberId | undefined }
  | ArchiveRequest
  /** A witness asks. The copy's file follows the answer. */
  | { readonly kind: 'base' }
  /** From cluster version 10 on. */
  | ({ readonly kind: 'upgrade' } & UpgradeQuestion)
  | { readonly kind: 'cancel'; readonly key: string }
  | { readonly kind: 'handOver'; readonly to: MemberId | undefined }
  /** After the answer, the stream carries a session of the members' role, from its login's answers on. */
  | { readonly kind: 'rewind'; readonly reign: number }
  /** After the answer, the stream carries the session. */
  | SqlSessionRequest;

interface PeerAnswers {
  report: PostgresReport;
  position: PositionAnswer;
  archive: ArchiveRound | null;
  base: BaseCopy;
  cancel: null;
  handOver: boolean;
  rewind: null;
  session: null;
}

export type PeerAnswer<Request extends PostgresPeerRequest> = Request extends UpgradeQuestion
  ? UpgradeAnswers[Request['about']]
  : PeerAnswers[Exclude<Request['kind'], 'upgrade'>];

export interface PostgresReport extends SupervisorReport, DatabaseCheckReport {
  readonly version: string;
  /** Undefined: the member runs an earlier release. */
  readonly build?: BuildFacts | undefined;
  /** That of its archive, if it would send it to a witness. */
  readonly base?: BaseCopy | undefined;
  readonly freeBytes: number;
  /** The primary names those that are off since a restore. */
  readonly haltedSubscriptions?: readonly string[] | undefined;
}

export class PostgresPeers {
  private readonly streams: MemberStreams;
  /** The one that this member has opened last. */
  group: string | undefined;

  constructor(streams: MemberStreams) {
    this.streams = streams;
  }

  /** From now on this member asks and answers only within this group. */
  enter(group: string, accept: (stream: Duplex) => void): void {
    if (group === this.group) return;
    this.group = group;
    this.streams.serve(streamNameOf(group), (stream) =>
      group === this.group ? accept(stream) : stream.destroy(),
    );
  }

  /** The caller closes the stream. */
  async open<Request extends PostgresPeerRequest>(
    member: MemberId,
    request: Request,
    timeoutMs: number,
  ): Promise<[PeerAnswer<Request>, MessageStream]> {
    const opening = this.streams.open(member, streamNameOf(this.group ?? GROUP_NAME));
    const answering = opening.then(async (socket): Promise<[PeerAnswer<Request>, MessageStream]> => {
      const peer = new MessageStream(socket);
      peer.sendJson(request);
      return [await peer.nextJson(), peer];
    });
    try {
      return await withTimeout(
        answering,
        timeoutMs + this.streams.travelMs(member),
        `asking member ${member}`,
      );
    } catch (error) {
      // A stream that did not open needs no closing.
      opening.then(
        (socket) => socket.destroy(),
        () => {},
      );
      throw error;
    }
  }

  async ask<Request extends PostgresPeerRequest>(
    member: MemberId,
    request: Request,
    timeoutMs: number,
  ): Promise<PeerAnswer<Request>> {
    const [answer, peer] = await this.open(member, request, timeoutMs);
    peer.stream.destroy();
    return answer;
  }

  /** Undefined: no answer in time. */
  report(member: MemberId, timeoutMs: number): Promise<PostgresReport | undefined> {
    return this.ask(member, { kind: 'report' }, timeoutMs).catch(() => undefined);
  }
}
