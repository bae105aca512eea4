/**
 * Handles HEADERS and CONTINUATION (RFC 9113 sections 6.2, 6.10 and 8.1): gathers header blocks, decodes them and
 * begins or ends a request or an answer. Even blocks of refused requests are decoded, because the compression tables
 * of both sides must agree.
 */
import type { Http2Connection } from './connection.ts';
import { type Breach, limitReached, violation } from './connection-end.ts';
import type { Frame } from './frame-reader.ts';
import { ERROR_CODE, FLAG, FRAME, readUint31 } from './frames.ts';
import { HpackDecoder, HpackError } from './hpack/decoder.ts';
import { encodeStateless } from './hpack/encoder.ts';
import type { HeaderList } from './hpack/header-field.ts';
import type { Http2Limits } from './limits.ts';
import type { Http2Stream } from './stream.ts';

const HEADERS_TOO_LARGE = encodeStateless([[':status', '431']]);
const PRIORITY_BYTES = 5;

export class InboundBlocks {
  private readonly connection: Http2Connection;
  private readonly decoder: HpackDecoder;
  /** The block that is not complete. Until it is, no other frame may come. */
  private unfinished: HeaderBlockInParts | undefined = undefined;

  constructor(connection: Http2Connection) {
    this.connection = connection;
    this.decoder = new HpackDecoder({
      tableBytesMax: connection.limits.headerTableBytesMax,
      listBytesMax: connection.limits.headerListBytesMax,
    });
  }

  /** Whether the frame may come now. */
  expects(frame: Frame): boolean {
    if (this.unfinished === undefined) return true;
    return frame.type === FRAME.continuation && frame.streamId === this.unfinished.streamId;
  }

  /** When the unfinished block began; undefined: there is none. */
  get unfinishedSinceMs(): number | undefined {
    return this.unfinished?.beganAtMs;
  }

  onHeaders(frame: Frame): Breach | undefined {
    const { streamId, bytes } = frame;
    let { start, end } = frame;
    if (streamId === 0) return violation(ERROR_CODE.protocolError, 'HEADERS on stream 0');
    if (frame.has(FLAG.padded)) end -= start < end ? bytes[start++]! : 1;
    if (frame.has(FLAG.priority)) {
      if (end - start >= PRIORITY_BYTES && readUint31(bytes, start) === streamId)
        return violation(ERROR_CODE.protocolError, 'a stream depends on itself');
      start += PRIORITY_BYTES;
    }
    if (start > end)
      return violation(ERROR_CODE.protocolError, 'HEADERS shorter than its padding and priority');
    const ends = frame.has(FLAG.endStream);
    if (frame.has(FLAG.endHeaders)) return this.onBlock(streamId, ends, bytes, start, end);
    const { limits } = this.connection;
    this.unfinished = new HeaderBlockInParts(limits, streamId, ends, this.connection.nowMs);
    return this.unfinished.add(bytes.subarray(start, end));
  }

  onContinuation(frame: Frame): Breach | undefined {
    const block = this.unfinished;
    if (block === undefined) return violation(ERROR_CODE.protocolError, 'CONTINUATION of nothing');
    const breach = block.add(frame.bytes.subarray(frame.start, frame.end));
    if (breach !== undefined || !frame.has(FLAG.endHeaders)) return breach;
    this.unfinished = undefined;
    const whole = block.whole();
    return this.onBlock(block.streamId, block.endStream, whole, 0, whole.length);
  }

  private onBlock(
    streamId: number,
    ends: boolean,
    bytes: Buffer<ArrayBufferLike>,
    start: number,
    end: number,
  ): Breach | undefined {
    let headers: HeaderList;
    try {
      headers = this.decoder.decode(bytes, start, end);
    } catch (error) {
      if (error instanceof HpackError) return violation(ERROR_CODE.compressionError, error.message);
      throw error;
    }
    const { streams } = this.connection;
    const stream = streams.get(streamId);
    if (stream !== undefined) return this.onLaterBlock(stream, headers, ends);
    if (streams.isNewPeerId(streamId)) return this.onRequest(streamId, headers, ends);
    switch (streams.endingOf(streamId)) {
      case 'resetByUs':
      case 'forgotten':
        this.connection.gate.spend('smallFrame');
        return undefined;
      case undefined:
        return violation(ERROR_CODE.protocolError, `HEADERS on stream ${streamId}`);
      default:
        return violation(ERROR_CODE.streamClosed, `HEADERS on closed stream ${streamId}`);
    }
  }

  private onRequest(streamId: number, headers: HeaderList, ends: boolean): Breach | undefined {
    const { connection } = this;
    const { streams, limits, sender } = connection;
    streams.lastPeerId = streamId;
    if (streamId > streams.lastTakenId) return undefined;
    if (streams.size >= limits.concurrentStreamsMax)
      return connection.refuseStream(streamId, ERROR_CODE.refusedStream);
    if (headers.tooLarge) {
      sender.writeHeaderBlock(streamId, HEADERS_TOO_LARGE, FLAG.endStream);
      return connection.refuseStream(streamId, ERROR_CODE.noError);
    }
    const stream = connection.newStream(streamId);
    if (!headers.isRequest || !stateContentLength(stream, headers, ends))
      return connection.refuseStream(streamId, ERROR_CODE.protocolError);
    connection.gate.spendTurn(1);
    streams.add(stream);
    stream.headersReceived = true;
    // Set before the handler runs: a request that is complete and answered at once needs no reset after the answer.
    stream.remoteEnded = ends;
    stream.handler = connection.host.streamOpened(stream, headers);
    if (ends && !stream.closed) connection.remoteSideEnded(stream, undefined);
    return undefined;
  }

  /** The answer to a client's request, or trailers of either side. */
  private onLaterBlock(stream: Http2Stream, headers: HeaderList, ends: boolean): Breach | undefined {
    const { connection } = this;
    if (stream.remoteEnded) return connection.abandonStream(stream, ERROR_CODE.streamClosed);
    if (headers.tooLarge) return connection.abandonStream(stream, ERROR_CODE.enhanceYourCalm);
    if (!stream.headersReceived) return this.onAnswer(stream, headers, ends);
    if (!ends || !headers.isTrailers || stream.contentBytesLeft > 0)
      return connection.abandonStream(stream, ERROR_CODE.protocolError);
    connection.remoteSideEnded(stream, headers);
    return undefined;
  }

  private onAnswer(stream: Http2Stream, headers: HeaderList, ends: boolean): Breach | undefined {
    if (!headers.isResponse) return this.connection.abandonStream(stream, ERROR_CODE.protocolError);
    // An interim answer (1xx) precedes the final one.
    if (headers.status!.startsWith('1') && !ends) return undefined;
    stream.headersReceived = true;
    stream.handler.onHeaders(headers);
    if (ends && !stream.closed) this.connection.remoteSideEnded(stream, undefined);
    return undefined;
  }
}

/** Stores content-length. `false`: it is not a number, or the message ended without content and it is not 0. */
function stateContentLength(stream: Http2Stream, headers: HeaderList, ends: boolean): boolean {
  const stated = headers.contentLength;
  if (stated === undefined) return true;
  if (!/^\d{1,15}$/.test(stated)) return false;
  stream.contentBytesLeft = Number(stated);
  return !ends || stream.contentBytesLeft === 0;
}

/** A header block that arrives in several frames (RFC 9113 section 4.3), gathered within limits. */
class HeaderBlockInParts {
  readonly streamId: number;
  readonly endStream: boolean;
  readonly beganAtMs: number;
  private readonly limits: Http2Limits;
  private readonly parts: Uint8Array[] = [];
  private bytes = 0;

  constructor(limits: Http2Limits, streamId: number, endStream: boolean, nowMs: number) {
    this.limits = limits;
    this.streamId = streamId;
    this.endStream = endStream;
    this.beganAtMs = nowMs;
  }

  add(part: Uint8Array): Breach | undefined {
    this.parts.push(part);
    this.bytes += part.length;
    if (this.bytes > this.limits.headerBlockBytesMax) return limitReached('headerBlockBytesMax');
    if (this.parts.length > this.limits.continuationFramesMax + 1)
      return limitReached('continuationFramesMax');
    return undefined;
  }

  whole(): Buffer {
    return Buffer.concat(this.parts, this.bytes);
  }
}
