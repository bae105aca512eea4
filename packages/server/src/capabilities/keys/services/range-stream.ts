/**
 * etcdserverpb.KV/RangeStream: a range in several messages, cut as etcd cuts them, so that neither side holds all of it. Each
 * message has records; the last also has the header, `more` and `count`. All are of one revision, that of the first message. Pieces
 * are read in turns with other work, and no faster than the client reads the messages.
 */

import { type ProtobufWriter, varintSize } from '@synod/client/protobuf/writer.ts';
import type { Failure, Key, KeyRecord, KeySpan, PageResult, Revision } from '@synod/coordination';
import { key, withoutValue } from '@synod/coordination';
import type { CallerService, Outcome } from '@synod/coordination/recipes/caller-service.ts';
import { RANGE_PIECE_KEYS_MAX, RANGE_PIECE_RECORDS_MAX } from '@synod/coordination/recipes/limits.ts';
import { PageFailure, PageReader } from '@synod/coordination/recipes/range-reading.ts';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { PART_BYTES, SMALL_BYTES } from '../../../base/admission/limits.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { Identity } from '../calls/identity.ts';
import { RANGE_FIRST_CHUNK_RECORDS } from '../calls/limits.ts';
import type { StreamCall, StreamListener } from '../calls/rpc.ts';
import { spanOf } from '../messages/key-request.ts';
import { keyValueSize, writeKeyValue } from '../messages/key-value.ts';
import {
  checkRange,
  type DecodedRange,
  decodeRangeRequest,
  isInKeyOrder,
  RESPONSE_RECORDS,
  writeRangeBody,
} from '../messages/range.ts';

export function openRangeStream(
  context: EtcdContext,
  call: StreamCall,
  identity: Identity,
  work: Work,
): StreamListener {
  return new RangeStream(context, call, identity, work);
}

class RangeStream implements StreamListener {
  private readonly context: EtcdContext;
  private readonly call: StreamCall;
  private readonly identity: Identity;
  private readonly work: Work;
  /** undefined until the request arrived. */
  private answer: StreamedRange | undefined;

  constructor(context: EtcdContext, call: StreamCall, identity: Identity, work: Work) {
    this.work = work;
    this.context = context;
    this.call = call;
    this.identity = identity;
  }

  onMessage(bytes: Uint8Array): void {
    if (this.answer !== undefined) return;
    const request = this.context.decodeStreamed(this.call, bytes, decodeRangeRequest);
    if (request === undefined || this.refuses(request)) return;
    this.answer = new StreamedRange(this.context, this.call, this.identity, this.work, request);
    this.answer.begin();
  }

  private refuses(request: DecodedRange): boolean {
    const { context, call } = this;
    if (context.refuses(call, request.serializable)) return true;
    const error = checkRange(request);
    if (error !== undefined) {
      context.fail(call, error);
      return true;
    }
    const refusal = refusalOf(request);
    if (refusal !== undefined) call.fail(STATUS.unimplemented, refusal);
    return refusal !== undefined;
  }

  onHalfClose(): void {}

  onDrain(): void {
    this.answer?.onDrain();
  }

  onCancel(): void {
    this.answer?.stop();
  }
}

/** Refuses what can only be answered once the whole range was read. */
function refusalOf(request: DecodedRange): string | undefined {
  if (!isInKeyOrder(request)) return 'RangeStream does not support custom sort orders';
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const hasBounds = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(Boolean);
  return hasBounds ? 'RangeStream does not support revision filters' : undefined;
}

/** The field number of `range_response` in RangeStreamResponse. */
const RANGE_RESPONSE = 1;

/** What the last message has besides its records and the header. */
interface RangeEnd {
  readonly more: boolean;
  readonly count: number;
}

class StreamedRange {
  private readonly context: EtcdContext;
  private readonly service: CallerService;
  private readonly call: StreamCall;
  private readonly work: Work;
  private readonly request: DecodedRange;
  /** The message that is being filled. */
  private chunk: RangeChunk;
  /** Where the next piece begins. Monotonic. */
  private from: Key;
  /** The present revision when the first piece was read; 0 before. */
  private headerRevision = 0 as Revision;
  /** Records sent. Monotonic. */
  private sent = 0;
  /** The most that it has kept at one time. This counts as its memory until the call ends. */
  private heldBytes = 0;
  /** The next piece is read when the client has read what was sent. */
  private waitsForRoom = false;
  /** Nothing may be sent any more. Monotonic. */
  private isOver = false;

  /** @param request has passed the checks */
  constructor(context: EtcdContext, call: StreamCall, identity: Identity, work: Work, request: DecodedRange) {
    this.work = work;
    this.context = context;
    this.service = context.serviceFor(identity);
    this.call = call;
    this.request = request;
    this.from = key(request.key);
    // With a negative limit, etcd does not limit the records of a message.
    this.chunk = this.newChunk(request.limit < 0 ? Number.POSITIVE_INFINITY : RANGE_FIRST_CHUNK_RECORDS);
  }

  /** Only the first piece needs a quorum round. It fixes the revision, which this member's state then has. */
  begin(): void {
    const read = (): void => {
      if (this.request.countOnly) this.countFrom(this.from, (count) => this.end({ more: false, count }));
      else this.readPiece();
    };
    if (this.request.serializable) read();
    else this.context.service.catchUp((failure) => (failure ? this.fail(failure) : this.work.run(read)));
  }

  onDrain(): void {
    if (!this.waitsForRoom) return;
    this.waitsForRoom = false;
    this.work.awaitClient(undefined);
    this.readPiece();
  }

  stop(): void {
    this.isOver = true;
  }

  /** A message of at most this many records, or fewer if the request's limit comes first. */
  private newChunk(records: number): RangeChunk {
    const { limit } = this.request;
    const left = limit > 0 ? limit - this.sent : Number.POSITIVE_INFINITY;
    return new RangeChunk({
      records: Math.min(records, left),
      targetBytes: this.context.options.requestBytesMax,
    });
  }

  private readPiece(): void {
    if (this.isOver) return;
    const query = {
      span: this.spanFrom(this.from),
      revision: this.revision,
      // One more than the message takes, to know whether more records follow.
      recordsMax: Math.min(RANGE_PIECE_RECORDS_MAX, this.chunk.room + 1),
      bytesMax: PART_BYTES,
      keysMax: RANGE_PIECE_KEYS_MAX,
    };
    this.service.page(query, false, {
      complete: (result: Outcome<PageResult>) => {
        if (this.isOver) return;
        if (result.kind === 'page') this.take(result);
        else this.fail(result);
      },
    });
  }

  private take({ records, next, revision }: PageResult): void {
    if (this.headerRevision === 0) this.headerRevision = revision;
    const shown = this.request.keysOnly ? records.map(withoutValue) : records;
    if (!this.hasMemoryFor(shown)) return;
    const rest = this.chunk.add(shown, this.context.writer);
    if (rest !== undefined) this.endChunk(rest);
    else if (next !== undefined) this.continueFrom(next, true);
    else this.end({ more: false, count: this.sent + this.chunk.records });
  }

  /** @returns false if the records must be dropped. They are read again when there is memory */
  private hasMemoryFor(records: readonly KeyRecord[]): boolean {
    const { work, call } = this;
    const keptBytes = this.chunk.bytes + (call.unsentBytes ?? 0);
    const more = records.reduce((sum, record) => sum + keyValueSize(record), keptBytes) - this.heldBytes;
    if (more <= 0) return true;
    this.heldBytes += more;
    const mustWait = this.heldBytes > SMALL_BYTES && work.lacksMemory;
    if (mustWait)
      work.reserve(more).then(
        () => this.continueFrom(this.from, true),
        (refusal) => this.context.failLong(call, refusal),
      );
    else work.hold(more);
    return !mustWait;
  }

  /** @param rest the next key that exists */
  private endChunk(rest: Key): void {
    const { chunk } = this;
    const count = this.sent + chunk.records;
    if (count === this.request.limit) {
      this.countFrom(rest, (left) => this.end({ more: true, count: count + left }));
      return;
    }
    const hasRoom = this.send();
    this.chunk = this.newChunk(chunk.recordsOfNext(this.headerRevision));
    this.continueFrom(rest, hasRoom);
  }

  private continueFrom(from: Key, hasRoom: boolean): void {
    this.from = from;
    this.waitsForRoom = !hasRoom;
    if (hasRoom) this.work.later(() => this.readPiece());
    else this.awaitClient();
  }

  private awaitClient(): void {
    this.work.awaitClient(
      () => this.call.breakOff?.(),
      () => this.call.unsentBytes ?? 0,
    );
  }

  private countFrom(from: Key, done: (count: number) => void): void {
    const pages = new PageReader(this.service, this.revision, PART_BYTES);
    const steps = pages.count(this.spanFrom(from));
    const count = (): void => {
      if (this.isOver) return;
      try {
        const step = steps.next();
        this.headerRevision ||= pages.current;
        if (step.done === true) done(step.value);
        else this.work.later(count);
      } catch (error) {
        if (!(error instanceof PageFailure)) throw error;
        this.fail(error.failure);
      }
    };
    count();
  }

  /** The revision that everything is read at; 0, the present one, before the first piece. */
  private get revision(): number {
    return Math.max(0, this.request.revision) || this.headerRevision;
  }

  /** The rest of the range from a key on. */
  private spanFrom(from: Key): KeySpan {
    return { from, to: spanOf(this.request.key, this.request.rangeEnd).to };
  }

  /** Sends the records read so far as one message. @returns as `StreamCall.send` */
  private send(end?: RangeEnd): boolean {
    const { chunk, headerRevision: revision, context } = this;
    const { writer } = context;
    if (end !== undefined) context.writeHeader(revision);
    const header = writer.finish();
    if (end !== undefined) writeRangeBody(writer, { kind: 'range', revision, records: [], ...end });
    const tail = writer.finish();
    writer.messageLength(RANGE_RESPONSE, header.length + chunk.bytes + tail.length);
    this.sent += chunk.records;
    return this.call.send(Buffer.concat([writer.finish(), header, ...chunk.parts.splice(0), tail]));
  }

  private end(end: RangeEnd): void {
    this.send(end);
    this.isOver = true;
    const { call } = this;
    if (call.unsentBytes && call.whenSent) {
      this.awaitClient();
      call.whenSent(() => call.finish());
    } else call.finish();
  }

  private fail(failure: Failure | ServiceFailure): void {
    this.isOver = true;
    this.context.failWith(this.call, failure);
  }
}

interface ChunkLimits {
  readonly records: number;
  /** The intended size of a message: etcd's `--max-request-bytes`. */
  readonly targetBytes: number;
}

/** The records of one message, encoded as they are read. Decides where the message ends. */
class RangeChunk {
  private readonly limits: ChunkLimits;
  /** Joined, these are the records as fields of a RangeResponse. */
  readonly parts: Uint8Array[] = [];
  bytes = 0;
  records = 0;
  /** A record was left for the next message because of its size. */
  private isCutBySize = false;

  constructor(limits: ChunkLimits) {
    this.limits = limits;
  }

  /** How many more records fit by their number. */
  get room(): number {
    return this.limits.records - this.records;
  }

  /** Adds records in the order of their keys. @returns the key of the first one that does not fit */
  add(records: readonly KeyRecord[], writer: ProtobufWriter): Key | undefined {
    const rest = records.find((record) => !this.take(record, writer));
    this.parts.push(writer.finish());
    return rest?.key;
  }

  private take(record: KeyRecord, writer: ProtobufWriter): boolean {
    if (this.room === 0) return false;
    const body = keyValueSize(record);
    const size = 1 + varintSize(body) + body;
    this.isCutBySize = this.records > 0 && this.bytes + size > 2 * this.limits.targetBytes;
    if (this.isCutBySize) return false;
    writeKeyValue(writer, RESPONSE_RECORDS, record);
    this.records++;
    this.bytes += size;
    return true;
  }

  /**
   * How many records the next message may have, as in etcd: twice as many if this one is below half of the target size, half as
   * many if it is above twice the target.
   * @param revision of the header, which etcd includes in the size
   */
  recordsOfNext(revision: number): number {
    const { records, targetBytes } = this.limits;
    // etcd measures the message with a header that has the revision, with `more`, and with a count of all records read.
    const measured = this.bytes + 2 + (1 + varintSize(revision)) + 2 + (1 + varintSize(this.records + 1));
    if (this.isCutBySize || measured > 2 * targetBytes) return Math.max(1, Math.floor(records / 2));
    return measured < Math.floor(targetBytes / 2) ? records * 2 : records;
  }
}
