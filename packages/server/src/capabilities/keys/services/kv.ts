/** etcdserverpb.KV: Range, Put, DeleteRange, Txn and Compact. RangeStream has its own file. */

import { RPC } from '@synod/client/rpc.ts';
import type {
  Caller,
  CommandResult,
  DeleteRangeResult,
  Failure,
  KeyRecord,
  PutResult,
  RangeQuery,
  RangeResult,
  Revision,
  TransactionResult,
} from '@synod/coordination';
import { revision } from '@synod/coordination';
import { isBounded, type RangeReader, RangeReading } from '@synod/coordination/recipes/range-reading.ts';
import type { Completion, PacedCompletion, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { ServedMethod, UnaryCall } from '../calls/rpc.ts';
import {
  checkDeleteRange,
  decodeDeleteRangeRequest,
  deleteRangeCommandOf,
  writeDeleteRangeBody,
} from '../messages/delete-range.ts';
import { isLong, longResultParts } from '../messages/long-result.ts';
import { checkPut, decodePutRequest, putCommandOf, writePutBody } from '../messages/put.ts';
import { checkRange, decodeRangeRequest, rangeQueryOf, writeRangeBody } from '../messages/range.ts';
import {
  checkTransaction,
  decodeTransactionRequest,
  transactionCommandOf,
  writeTransactionBody,
} from '../messages/transaction.ts';
import { answerWith, refusesComputed } from './own-call.ts';
import { openRangeStream } from './range-stream.ts';

type Handler = (context: EtcdContext, call: UnaryCall, caller: Caller | undefined) => void;

export function kvHandlers(context: EtcdContext): readonly (readonly [string, ServedMethod])[] {
  const unary = (name: string, handler: Handler): readonly [string, ServedMethod] => [
    `/etcdserverpb.KV/${name}`,
    { kind: 'unary', handler: (call, caller) => handler(context, call, caller) },
  ];
  return [
    unary('Range', range),
    unary('Put', put),
    unary('DeleteRange', deleteRange),
    unary('Txn', transaction),
    unary('Compact', compact),
    [
      '/etcdserverpb.KV/RangeStream',
      { kind: 'stream', open: (call, identity) => openRangeStream(context, call, identity) },
    ],
  ];
}

function range(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, decodeRangeRequest);
  if (request === undefined || context.refuses(call, request.serializable)) return;
  const error = checkRange(request);
  if (error !== undefined) {
    context.fail(call, error);
    return;
  }
  const query = rangeQueryOf(request);
  const computed = context.options.ownCalls?.keys;
  if (computed !== undefined && query.span.from.startsWith(computed.prefix)) {
    answerWith(context, call, computed.range(query, caller), new RangeAnswer(context, call, query));
    return;
  }
  const linearizable = !request.serializable;
  if (isBounded(query)) {
    context.service.range(query, linearizable, new RangeAnswer(context, call, query), caller);
    return;
  }
  const reading = new RangeReading({
    service: context.serviceFor(caller),
    pieces: context.pieces,
    query,
    linearizable,
    pieceBytesMax: context.options.requestBytesMax,
    reader: new LongRangeAnswer(context, call, query),
  });
  call.onCancel = () => reading.stop();
  reading.begin();
}

function put(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, decodePutRequest);
  if (request === undefined || context.refuses(call, false)) return;
  const error = checkPut(request) ?? context.sizeError(call.message);
  if (error !== undefined) context.fail(call, error);
  else if (!refusesComputed(context, call, request.key))
    context.service.submit(putCommandOf(request), new CommandAnswer(context, call), caller);
}

function deleteRange(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, decodeDeleteRangeRequest);
  if (request === undefined || context.refuses(call, false)) return;
  const error = checkDeleteRange(request) ?? context.sizeError(call.message);
  if (error !== undefined) context.fail(call, error);
  else if (!refusesComputed(context, call, request.key))
    context.service.submit(deleteRangeCommandOf(request), new CommandAnswer(context, call), caller);
}

function transaction(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, decodeTransactionRequest);
  if (request === undefined || context.refuses(call, false)) return;
  const error =
    checkTransaction(request, context.options.transactionOperationsMax) ?? context.sizeError(call.message);
  if (error !== undefined) {
    context.fail(call, error);
    return;
  }
  const command = transactionCommandOf(request);
  const answer = new CommandAnswer(context, call);
  const computed = context.options.ownCalls?.keys?.transact(command, caller);
  if (computed !== undefined) {
    answerWith(context, call, computed, answer);
    return;
  }
  const operations = [...request.success, ...request.failure];
  const ranges = operations.flatMap((operation) => (operation.kind === 'range' ? [operation.request] : []));
  if (ranges.length < operations.length) {
    context.service.submit(command, answer, caller);
    return;
  }
  // A transaction with comparisons only asks what holds now, so it is linearizable.
  const isSerializable = ranges.length > 0 && ranges.every(({ serializable }) => serializable);
  context.service.readTransaction(command, !isSerializable, answer, caller);
}

/** Answers when compacted revisions cannot be read any more. With `physical`, waits until their space is free, too. */
function compact(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.compact.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  // Negative revisions count as compacted.
  if (request.revision < 0) {
    context.fail(call, 'revisionCompacted');
    return;
  }
  const answer = new CommandAnswer(context, call);
  const complete = (result: CommandResult | ServiceFailure): void => {
    if (result.kind === 'compacted' && request.physical)
      context.service.reclaim(() => answer.complete(result));
    else answer.complete(result);
  };
  context.service.submit(
    { module: 'keyspace', kind: 'compact', revision: revision(request.revision) },
    { complete },
    caller,
  );
}

class RangeAnswer implements PacedCompletion<RangeResult | Failure | ServiceFailure> {
  private readonly context: EtcdContext;
  private readonly call: UnaryCall;
  private readonly query: RangeQuery;
  private readonly startedMs = performance.now();

  constructor(context: EtcdContext, call: UnaryCall, query: RangeQuery) {
    this.context = context;
    this.call = call;
    this.query = query;
  }

  postpone(read: () => void): boolean {
    return this.call.postpone?.(read) === true;
  }

  complete(result: RangeResult | Failure | ServiceFailure): void {
    const tookMs = performance.now() - this.startedMs;
    this.context.observer.rangeAnswered(this.query, tookMs, result.kind === 'range');
    if (result.kind !== 'range') {
      this.context.failWith(this.call, result);
      return;
    }
    const { writer } = this.context;
    this.context.writeHeader(result.revision);
    writeRangeBody(writer, result);
    this.call.respond(writer.finish());
  }
}

/** Encodes a long range as it is read. */
class LongRangeAnswer implements RangeReader {
  private readonly context: EtcdContext;
  private readonly call: UnaryCall;
  private readonly query: RangeQuery;
  private readonly startedMs = performance.now();
  /** Encoded records in the order of the answer. */
  private parts: Uint8Array[] = [];

  constructor(context: EtcdContext, call: UnaryCall, query: RangeQuery) {
    this.context = context;
    this.call = call;
    this.query = query;
  }

  postpone(read: () => void): boolean {
    return this.call.postpone?.(read) === true;
  }

  restart(): void {
    this.parts = [];
  }

  take(records: readonly KeyRecord[], at: Revision): void {
    this.parts.push(this.encoded({ kind: 'range', revision: at, records, more: false, count: 0 }));
  }

  end(at: Revision, more: boolean, count: number): void {
    this.report(true);
    this.context.writeHeader(at);
    const header = this.context.writer.finish();
    const tail = this.encoded({ kind: 'range', revision: at, records: [], more, count });
    this.call.respondInParts([header, ...this.parts, tail]);
  }

  fail(failure: Failure | ServiceFailure): void {
    this.report(false);
    this.context.failWith(this.call, failure);
  }

  private encoded(result: RangeResult): Uint8Array {
    writeRangeBody(this.context.writer, result);
    return this.context.writer.finish();
  }

  private report(succeeded: boolean): void {
    this.context.observer.rangeAnswered(this.query, performance.now() - this.startedMs, succeeded);
  }
}

type KeyspaceResult =
  | PutResult
  | DeleteRangeResult
  | TransactionResult
  | { readonly kind: 'compacted'; readonly revision: Revision };

class CommandAnswer implements Completion<CommandResult | ServiceFailure> {
  private readonly context: EtcdContext;
  private readonly call: UnaryCall;

  constructor(context: EtcdContext, call: UnaryCall) {
    this.context = context;
    this.call = call;
  }

  complete(result: CommandResult | ServiceFailure): void {
    switch (result.kind) {
      case 'put':
      case 'deleteRange':
      case 'transaction':
      case 'compacted':
        this.respond(result);
        return;
      case 'failure':
      case 'serviceFailure':
        this.context.failWith(this.call, result);
        return;
      default:
        throw new Error(`a keyspace command came to a ${result.kind}`);
    }
  }

  private respond(result: KeyspaceResult): void {
    const { context, call } = this;
    const { writer } = context;
    if ((result.kind === 'deleteRange' || result.kind === 'transaction') && isLong(result)) {
      context.respondInSteps(call, result.revision, longResultParts(writer, result));
      return;
    }
    context.writeHeader(result.revision);
    if (result.kind === 'put') writePutBody(writer, result);
    else if (result.kind === 'deleteRange') writeDeleteRangeBody(writer, result);
    else if (result.kind === 'transaction') writeTransactionBody(writer, result);
    call.respond(writer.finish());
  }
}
