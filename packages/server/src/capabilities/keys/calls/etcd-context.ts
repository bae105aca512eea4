/**
 * What all etcd calls of one member share: the service behind them, the protobuf reader and writer, the options, and the rules that
 * etcd applies to every call.
 */

import { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { lengthOfAll } from '@synod/consensus';
import { MalformedBytes } from '@synod/consensus/bytes/malformed.ts';
import type { Caller, Failure } from '@synod/coordination';
import { CallerService } from '@synod/coordination/recipes/caller-service.ts';
import { PageFailure } from '@synod/coordination/recipes/range-reading.ts';
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { SYSTEM_CLOCK, type TimerClock } from '@synod/network/timers/timer-clock.ts';
import { Admission } from '../../../base/admission/admission.ts';
import type { Work } from '../../../base/admission/work.ts';
import { WorkRefusal } from '../../../base/admission/work-refusal.ts';
import type { OwnCalls } from '../../../host/own-calls.ts';
import { LocalTokens } from '../../../host/tokens/local-tokens.ts';
import { ResponseHeaders } from '../messages/response-header.ts';
import { ETCD_ERRORS, type EtcdErrorCode, wireErrorOf } from './error-table.ts';
import { type EtcdObserver, UNOBSERVED } from './etcd-observer.ts';
import type { Identity } from './identity.ts';
import { PROPOSAL_OVERHEAD_BYTES } from './limits.ts';
import type { CallMetadata, FailingCall, UnaryCall } from './rpc.ts';

export interface EtcdOptions {
  readonly transactionOperationsMax: number;
  readonly requestBytesMax: number;
  readonly progressIntervalMs: number;
  readonly electionTimeoutMs: number;
  /** What `Status` and `/version` report. */
  readonly serverVersion: string;
  readonly clusterVersion: string;
  /** Checks the addresses of a member and sorts them; undefined if one of them is not valid. */
  readonly readPeerUrls: (texts: readonly string[]) => string[] | undefined;
  /** Eight random bytes. */
  readonly randomBytes: () => Uint8Array;
  /** An observer that is cut off gives local tokens to etcd's clients too (A16). */
  readonly isObserver?: boolean;
  /** Its name, if the service is that of a namespace. */
  readonly namespace?: string | undefined;
  readonly observer?: EtcdObserver;
  /** Default: the member has only etcd's calls and stored keys. */
  readonly ownCalls?: OwnCalls;
  /** Default: one of its own. */
  readonly admission?: Admission;
  /** Default: the system's. */
  readonly clock?: TimerClock;
}

export class EtcdContext {
  readonly service: CoordinationService;
  readonly options: EtcdOptions;
  readonly observer: EtcdObserver;
  readonly reader = new ProtobufReader();
  readonly writer = new ProtobufWriter();
  readonly admission: Admission;
  readonly clock: TimerClock;
  readonly localTokens: LocalTokens;
  private readonly headers: ResponseHeaders;

  constructor(service: CoordinationService, options: EtcdOptions) {
    this.service = service;
    this.options = options;
    this.observer = options.observer ?? UNOBSERVED;
    this.clock = options.clock ?? SYSTEM_CLOCK;
    this.admission = options.admission ?? new Admission(undefined, this.clock);
    this.localTokens = new LocalTokens(service, () => this.clock.nowMs());
    this.headers = new ResponseHeaders(service.clusterId, service.memberId);
  }

  /** The service for a call that takes several commands or reads: each is checked against the caller's rights of that moment. */
  serviceFor(who: Caller | undefined | Identity): CallerService {
    const caller = (): Caller | undefined => {
      if (who === undefined || !('caller' in who)) return who;
      const now = who.caller();
      // With an expired token the caller is nobody, and has no rights.
      return now === 'invalidAuthToken' ? undefined : now;
    };
    return new CallerService(this.service, caller, {
      // Simulated time waits for its own jobs only.
      defer: this.clock === SYSTEM_CLOCK ? queueMicrotask : (job) => this.clock.defer(job),
      randomBytes: this.options.randomBytes,
    });
  }

  /** The version of the stored data. It has no patch level: 3.7.0 for every 3.7. */
  get storageVersion(): string {
    const [major, minor] = this.options.clusterVersion.split('.');
    return `${major}.${minor}.0`;
  }

  writeHeader(revision: number): void {
    this.headers.write(this.writer, revision, this.service.term);
  }

  /** Decodes the request of a unary call. Otherwise fails the call and returns undefined. */
  decode<Message>(call: UnaryCall, decoder: (reader: ProtobufReader) => Message): Message | undefined {
    return this.decodeOr(call, 'malformedRequest', call.message, decoder);
  }

  /** For requests without fields, which must still be valid protobuf. Otherwise fails the call and returns false. */
  isMessage(call: UnaryCall): boolean {
    return this.decode(call, skipMessage) !== undefined;
  }

  /** Decodes a message of a stream. Otherwise fails the call and returns undefined. */
  decodeStreamed<Message>(
    call: FailingCall,
    bytes: Uint8Array,
    decoder: (reader: ProtobufReader) => Message,
  ): Message | undefined {
    return this.decodeOr(call, 'malformedStreamMessage', bytes, decoder);
  }

  /** Decodes bytes that may be anything. Returns undefined if they are no such message. */
  tryDecode<Message>(bytes: Uint8Array, decoder: (reader: ProtobufReader) => Message): Message | undefined {
    return tryDecodeWith(this.reader, bytes, decoder);
  }

  private decodeOr<Message>(
    call: FailingCall,
    otherwise: 'malformedRequest' | 'malformedStreamMessage',
    bytes: Uint8Array,
    decoder: (reader: ProtobufReader) => Message,
  ): Message | undefined {
    this.reader.open(bytes);
    try {
      return decoder(this.reader);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
      this.fail(call, otherwise);
      return undefined;
    } finally {
      this.reader.close();
    }
  }

  /** Fails the call and returns true if etcd refuses it whatever it asks. `learnerAnswers`: learners serve such calls too. */
  refuses(call: CallMetadata & FailingCall, learnerAnswers: boolean): boolean {
    const error = this.refusal(call, learnerAnswers);
    if (error === undefined) return false;
    this.fail(call, error);
    return true;
  }

  private refusal(call: CallMetadata, learnerAnswers: boolean): EtcdErrorCode | undefined {
    if (this.service.isLearner && !learnerAnswers) return 'learner';
    if (!this.service.hasLeader && requiresLeader(call)) return 'noLeader';
    return undefined;
  }

  /** etcd limits the size of the proposal that it makes of a request, which is a little larger than the request. */
  sizeError(request: Uint8Array): 'requestTooLarge' | undefined {
    const isTooLarge = request.length + PROPOSAL_OVERHEAD_BYTES > this.options.requestBytesMax;
    return isTooLarge ? 'requestTooLarge' : undefined;
  }

  fail(call: FailingCall, code: EtcdErrorCode): void {
    const { grpcCode, text } = ETCD_ERRORS[code];
    call.fail(grpcCode, text);
  }

  failWith(call: FailingCall, failure: Failure | ServiceFailure): void {
    const { grpcCode, text } = wireErrorOf(failure);
    call.fail(grpcCode, text);
  }

  /** etcd's clients repeat a read that ends with UNAVAILABLE, and no other. */
  failLong(call: FailingCall, error: Error): void {
    if (error instanceof PageFailure) this.failWith(call, error.failure);
    else if (!(error instanceof WorkRefusal)) throw error;
    else if (error.kind !== 'gone')
      call.fail(error.kind === 'busy' ? STATUS.unavailable : STATUS.resourceExhausted, error.message);
  }

  /**
   * Responds with the header and the parts that `encoding` returns. Its result is in memory already, so it never waits for more.
   * @param resultBytes count from now on, because the steps may wait long for their turns
   */
  respondInSteps(
    call: UnaryCall,
    work: Work,
    revision: number,
    encoding: Generator<void, readonly Uint8Array[]>,
    resultBytes = 0,
  ): void {
    const mayKeep = (bytes: number): boolean => {
      if (work.mayKeep(bytes)) return true;
      call.fail(
        STATUS.resourceExhausted,
        `the request has taken effect at revision ${revision}, but its records cannot be sent: this client has too many unread answers. Send fewer requests at once`,
      );
      return false;
    };
    const next = (): void => {
      const step = encoding.next();
      if (step.done !== true) {
        work.later(next);
        return;
      }
      this.writeHeader(revision);
      const parts = [this.writer.finish(), ...step.value];
      const bytes = lengthOfAll(parts);
      if (mayKeep(bytes - resultBytes)) call.respondInParts({ parts, bytes, isCutAtFields: false }, work);
    };
    if (mayKeep(resultBytes)) next();
  }
}

/** Reads a message to its end without keeping anything. */
export function skipMessage(reader: ProtobufReader): true {
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) reader.skip(tag);
  return true;
}

/** True if the client wants the call refused, and its stream ended, while no leader is known. */
export function requiresLeader(call: CallMetadata): boolean {
  return call.metadata('hasleader') === 'true';
}

/** Undefined: the bytes are malformed. */
export function tryDecodeWith<Message>(
  reader: ProtobufReader,
  bytes: Uint8Array,
  decoder: (reader: ProtobufReader) => Message,
): Message | undefined {
  reader.open(bytes);
  try {
    return decoder(reader);
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    return undefined;
  } finally {
    reader.close();
  }
}
