/** etcdserverpb.KV: Range, Put, DeleteRange, Txn and Compact. RangeStream, and ranges of several keys, have their own files. */

import { RPC } from '@synod/client/rpc.ts';
import type {
  Caller,
  Command,
  CommandResult,
  DeleteRangeResult,
  Failure,
  PutResult,
  RangeResult,
  Revision,
  TransactionOperation,
  TransactionResult,
} from '@synod/coordination';
import { revision } from '@synod/coordination';
import { firstValueBytes } from '@synod/coordination/recipes/range-reading.ts';
import type {
  Completion,
  PacedCompletion,
  ServiceFailure,
  TransactionCompletion,
} from '@synod/coordination/service/service-api.ts';
import { APPLY_LIMITS } from '@synod/coordination/state/apply-meter.ts';
import { SMALL_BYTES } from '../../../base/admission/limits.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import { EVENTS_AN_OPERATION } from '../calls/limits.ts';
import type { ServedMethod, UnaryCall } from '../calls/rpc.ts';
import {
  checkDeleteRange,
  decodeDeleteRangeRequest,
  deleteRangeCommandOf,
  writeDeleteRangeBody,
} from '../messages/delete-range.ts';
import { isLong, longResultParts, recordBytesOf } from '../messages/long-result.ts';
import { checkPut, decodePutRequest, putCommandOf, writePutBody } from '../messages/put.ts';
import { checkRange, decodeRangeRequest, rangeQueryOf, writeRangeBody } from '../messages/range.ts';
import {
  checkTransaction,
  decodeTransactionRequest,
  transactionCommandOf,
  writeTransactionBody,
} from '../messages/transaction.ts';
import { type AskedRange, answerLongRange, ReadPace } from './long-range.ts';
import { answerWith, refusesComputed } from './own-call.ts';
import { openRangeStream } from './range-stream.ts';
import { answerWithRanges, withoutLongPrevious, withoutLongRanges } from './transaction-ranges.ts';

type Handler = (context: EtcdContext, call: UnaryCall, caller: Caller | undefined, work: Work) => void;

export function kvHandlers(context: EtcdContext): readonly (readonly [string, ServedMethod])[] {
  const unary = (name: string, handler: Handler): readonly [string, ServedMethod] => [
    `/etcdserverpb.KV/${name}`,
    { kind: 'unary', handler: (call, caller, work) => handler(context, call, caller, work) },
  ];
  return [
    unary('Range', range),
    unary('Put', put),
    unary('DeleteRange', deleteRange),
    unary('Txn', transaction),
    unary('Compact', compact),
    [
      '/etcdserverpb.KV/RangeStream',
      { kind: 'stream', open: (...opened) => openRangeStream(context, ...opened) },
    ],
  ];
}

function range(context: EtcdContext, call: UnaryCall, caller: Caller | undefined, work: Work): void {
  const request = context.decode(call, decodeRangeRequest);
  if (request === undefined || context.refuses(call, request.serializable)) return;
  const error = checkRange(request);
  if (error !== undefined) {
    context.fail(call, error);
    return;
  }
  const query = rangeQueryOf(request);
  const asked = { call, caller, work, query };
  const computed = context.options.ownCalls?.keys;
  if (computed !== undefined && query.span.from.startsWith(computed.prefix)) {
    answerWith(context, call, computed.range(query, caller), new RangeAnswer(context, asked));
    return;
  }
  const linearizable = !request.serializable;
  if (query.span.to === undefined)
    context.service.range(query, linearizable, new KeyAnswer(context, asked, linearizable), caller);
  else answerLongRange(context, asked, linearizable);
}

function put(context: EtcdContext, call: UnaryCall, caller: Caller | undefined, work: Work): void {
  const request = context.decode(call, decodePutRequest);
  if (request === undefined || context.refuses(call, false)) return;
  const error = checkPut(request) ?? context.sizeError(call.message);
  if (error !== undefined) context.fail(call, error);
  else if (!refusesComputed(context, call, request.key))
    new CommandAnswer(context, call, work).submit(putCommandOf(request), 1, caller);
}

function deleteRange(context: EtcdContext, call: UnaryCall, caller: Caller | undefined, work: Work): void {
  const request = context.decode(call, decodeDeleteRangeRequest);
  if (request === undefined || context.refuses(call, false)) return;
  const error = checkDeleteRange(request) ?? context.sizeError(call.message);
  if (error !== undefined) context.fail(call, error);
  else if (!refusesComputed(context, call, request.key)) {
    const asked = deleteRangeCommandOf(request);
    const command = withoutLongPrevious(context, asked);
    const answer = new CommandAnswer(context, call, work);
    if (command !== undefined)
      answer.completeRanges = (result) =>
        answerWithRanges(context, { call, caller, work }, { asked, command, result });
    answer.submit(command ?? asked, 1, caller);
  }
}

function transaction(context: EtcdContext, call: UnaryCall, caller: Caller | undefined, work: Work): void {
  const request = context.decode(call, decodeTransactionRequest);
  if (request === undefined || context.refuses(call, false)) return;
  const error =
    checkTransaction(request, context.options.transactionOperationsMax) ?? context.sizeError(call.message);
  if (error !== undefined) {
    context.fail(call, error);
    return;
  }
  const asked = transactionCommandOf(request);
  const computed = context.options.ownCalls?.keys?.transact(asked, caller);
  if (computed !== undefined) {
    answerWith(context, call, computed, new CommandAnswer(context, call, work));
    return;
  }
  const command = withoutLongRanges(context, asked);
  const answer = new CommandAnswer(context, call, work);
  if (command !== asked)
    answer.completeRanges = (result) =>
      answerWithRanges(context, { call, caller, work }, { asked, command, result });
  const operations = [...request.success, ...request.failure];
  const ranges = operations.flatMap((operation) => (operation.kind === 'range' ? [operation.request] : []));
  if (ranges.length < operations.length) {
    answer.submit(command, operations.length, caller);
    return;
  }
  // A transaction with comparisons only asks what holds now, so it is linearizable.
  const isSerializable = ranges.length > 0 && ranges.every(({ serializable }) => serializable);
  const pace = new ReadPace(call, work, false);
  const completion: TransactionCompletion = {
    postpone: (read) => pace.postpone(read),
    admitToLog: (submit) => answer.admit(APPLY_LIMITS.bytesATurn, operations.length, submit),
    complete: (result) => answer.complete(result),
  };
  context.service.readTransaction(command, !isSerializable, completion, caller);
}

/** Answers when compacted revisions cannot be read any more. With `physical`, waits until their space is free, too. */
function compact(context: EtcdContext, call: UnaryCall, caller: Caller | undefined, work: Work): void {
  const request = context.decode(call, RPC.compact.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  // Negative revisions count as compacted.
  if (request.revision < 0) {
    context.fail(call, 'revisionCompacted');
    return;
  }
  const answer = new CommandAnswer(context, call, work);
  const complete = (result: CommandResult | ServiceFailure): void => {
    if (result.kind === 'compacted' && request.physical)
      context.service.reclaim(() => answer.complete(result), true);
    else answer.complete(result);
  };
  context.service.submit(
    { module: 'keyspace', kind: 'compact', revision: revision(request.revision) },
    { complete },
    caller,
  );
}

type RangeOutcome = RangeResult | Failure | ServiceFailure;

class RangeAnswer implements Completion<RangeOutcome> {
  protected readonly context: EtcdContext;
  protected readonly asked: AskedRange;
  private readonly startedMs = performance.now();

  constructor(context: EtcdContext, asked: AskedRange) {
    this.context = context;
    this.asked = asked;
  }

  complete(result: RangeOutcome): void {
    const { context } = this;
    const { call, query } = this.asked;
    context.observer.rangeAnswered(query, performance.now() - this.startedMs, result.kind === 'range');
    if (result.kind !== 'range') {
      context.failWith(call, result);
      return;
    }
    context.writeHeader(result.revision);
    writeRangeBody(context.writer, result);
    call.respond(context.writer.finish());
  }
}

/** The read of one stored key. */
class KeyAnswer extends RangeAnswer implements PacedCompletion<RangeOutcome> {
  private readonly pace: ReadPace;

  constructor(context: EtcdContext, asked: AskedRange, linearizable: boolean) {
    super(context, asked);
    this.pace = new ReadPace(asked.call, asked.work, !linearizable);
  }

  postpone(read: () => void): boolean {
    return this.pace.postpone(read);
  }

  /** If memory is short, a large value is read again as a long range, which waits for memory. The quorum round still holds for it. */
  override complete(result: RangeOutcome): void {
    const isLarge = result.kind === 'range' && (result.records[0]?.value.length ?? 0) > SMALL_BYTES;
    if (isLarge && this.asked.work.lacksMemory) answerLongRange(this.context, this.asked, false);
    else super.complete(result);
  }
}

/** About how many events a write gives this member's watchers. A deleted range counts as its first key. */
function eventCountOf(command: Command | TransactionOperation, service: EtcdContext['service']): number {
  if (command.module !== 'keyspace') return 0;
  if (command.kind === 'put') return service.watcherCountOf(command.key);
  if (command.kind === 'deleteRange') return service.watcherCountOf(command.span.from);
  if (command.kind !== 'transaction') return 0;
  const sumOf = (branch: readonly TransactionOperation[]): number =>
    branch.reduce((count, operation) => count + eventCountOf(operation, service), 0);
  return Math.max(sumOf(command.success), sumOf(command.failure));
}

/** About how many bytes a transaction reads at every member, if its comparisons hold. A range counts as its first value. */
function readBytesOf(command: Command | TransactionOperation, service: EtcdContext['service']): number {
  if (command.module !== 'keyspace') return 0;
  if (command.kind === 'range')
    return command.query.countOnly ? 0 : firstValueBytes(service, command.query.span);
  if (command.kind !== 'transaction') return 0;
  return command.success.reduce((bytes, operation) => bytes + readBytesOf(operation, service), 0);
}

type KeyspaceResult =
  | PutResult
  | DeleteRangeResult
  | TransactionResult
  | { readonly kind: 'compacted'; readonly revision: Revision };

class CommandAnswer implements Completion<CommandResult | ServiceFailure> {
  /** Set if the transaction has left out long ranges. */
  completeRanges: ((result: TransactionResult) => void) | undefined = undefined;
  private written: (() => void) | undefined = undefined;
  private readonly context: EtcdContext;
  private readonly call: UnaryCall;
  private readonly work: Work;

  constructor(context: EtcdContext, call: UnaryCall, work: Work) {
    this.work = work;
    this.context = context;
    this.call = call;
  }

  submit(command: Command, operations: number, caller: Caller | undefined): void {
    const { service } = this.context;
    const caused = operations + eventCountOf(command, service) / EVENTS_AN_OPERATION;
    const bytes = this.call.message.length + readBytesOf(command, service);
    this.admit(bytes, caused, () => service.submit(command, this, caller));
  }

  admit(bytes: number, operations: number, submit: () => void): void {
    const { context, call, work } = this;
    const enterLog = (): void => {
      this.written = work.keepWrite();
      submit();
    };
    const refuse = (): void => {
      work.refuse();
      context.fail(call, 'tooManyRequests');
    };
    if (work.mayWrite(bytes, operations, enterLog, refuse)) enterLog();
    else if (work.mayWait()) call.slowDown?.();
    else refuse();
  }

  complete(result: CommandResult | ServiceFailure): void {
    this.written?.();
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
    if (result.kind === 'transaction' && this.completeRanges !== undefined) {
      this.completeRanges(result);
      return;
    }
    if ((result.kind === 'deleteRange' || result.kind === 'transaction') && isLong(result)) {
      const parts = longResultParts(writer, result);
      context.respondInSteps(call, this.work, result.revision, parts, recordBytesOf(result));
      return;
    }
    context.writeHeader(result.revision);
    if (result.kind === 'put') writePutBody(writer, result);
    else if (result.kind === 'deleteRange') writeDeleteRangeBody(writer, result);
    else if (result.kind === 'transaction') writeTransactionBody(writer, result);
    call.respond(writer.finish());
  }
}
