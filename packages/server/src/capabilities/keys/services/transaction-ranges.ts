/**
 * Long ranges in a transaction. In the log, every member would read them, and all other writes would wait. So the transaction only
 * counts their keys, which checks the rights and gives the revision. This member then reads them at that revision.
 * The same goes for the previous records of a large deletion.
 */
import { assert } from '@synod/consensus';
import type {
  Caller,
  DeleteRangeCommand,
  DeleteRangeResult,
  RangeQuery,
  TransactionCommand,
  TransactionResult,
} from '@synod/coordination';
import { rangeQuery } from '@synod/coordination';
import {
  isLongSpan,
  PageFailure,
  PageReader,
  type RangeEnd,
  rangeSteps,
} from '@synod/coordination/recipes/range-reading.ts';
import { PART_BYTES } from '../../../base/admission/limits.ts';
import type { AnswerSteps } from '../../../base/admission/long-answers.ts';
import type { Work } from '../../../base/admission/work.ts';
import { WorkRefusal } from '../../../base/admission/work-refusal.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { UnaryCall } from '../calls/rpc.ts';
import { RESPONSE_PREVIOUS } from '../messages/delete-range.ts';
import { writeKeyValue } from '../messages/key-value.ts';
import { type Encoded, longResultParts } from '../messages/long-result.ts';
import { RESPONSE_RECORDS } from '../messages/range.ts';

type Operations = TransactionCommand['success'];

interface Shortened {
  readonly asked: TransactionCommand | DeleteRangeCommand;
  readonly command: TransactionCommand;
  readonly result: TransactionResult;
}

/** @returns the same object if it has no such range */
export function withoutLongRanges(context: EtcdContext, asked: TransactionCommand): TransactionCommand {
  const [success, failure] = [shortened(context, asked.success), shortened(context, asked.failure)];
  return success === asked.success && failure === asked.failure ? asked : { ...asked, success, failure };
}

/** @returns undefined if the deletion wants few previous records, or none */
export function withoutLongPrevious(
  context: EtcdContext,
  asked: DeleteRangeCommand,
): TransactionCommand | undefined {
  if (!asked.previous) return undefined;
  const query = rangeQuery(asked.span);
  if (!isLong(context, query)) return undefined;
  // The second branch never runs. It makes the log check the right to read (A9).
  const failure = [{ module: 'keyspace', kind: 'range', query: counting(query) }] as const;
  return {
    module: 'keyspace',
    kind: 'transaction',
    compares: [],
    success: [{ ...asked, previous: false }],
    failure,
  };
}

function shortened(context: EtcdContext, operations: Operations): Operations {
  const mayWrite = ({ kind }: Operations[number]): boolean => kind !== 'range';
  let changed: Operations | undefined;
  for (const [at, operation] of operations.entries()) {
    const deletion = operation.kind === 'deleteRange' && withoutLongPrevious(context, operation);
    if (deletion && !operations.slice(0, at).some(mayWrite))
      changed = (changed ?? operations).with(at, deletion);
    if (operation.kind !== 'range' || !isLong(context, operation.query)) continue;
    // No revision has the state between two writes of one transaction.
    if (operations.slice(0, at).some(mayWrite) && operations.slice(at).some(mayWrite)) continue;
    changed = (changed ?? operations).with(at, { ...operation, query: counting(operation.query) });
  }
  return changed ?? operations;
}

function isLong({ service }: EtcdContext, { span, countOnly }: RangeQuery): boolean {
  return span.to !== undefined && !countOnly && isLongSpan(service, span);
}

function counting(query: RangeQuery): RangeQuery {
  return { ...query, countOnly: true, limit: 0, sort: undefined };
}

export function answerWithRanges(
  context: EtcdContext,
  {
    call,
    caller,
    work,
  }: { readonly call: UnaryCall; readonly caller: Caller | undefined; readonly work: Work },
  transaction: Shortened,
): void {
  // The result comes in the middle of an apply.
  work.later(() =>
    work.build({ begin: () => answerSteps(context, caller, transaction) }, (outcome) => {
      if (!(outcome instanceof Error)) return call.respondInParts({ ...outcome, isCutAtFields: false }, work);
      // The transaction may have written. etcd's error about a compaction would deny that.
      const error = outcome instanceof PageFailure ? work.refuse() : outcome;
      if (!(error instanceof WorkRefusal)) throw error;
      const done = `the request has taken effect at revision ${transaction.result.revision}, but its records cannot be sent`;
      context.failLong(call, new WorkRefusal(error.kind, `${done}: ${error.message}`));
    }),
  );
}

function* answerSteps(
  context: EtcdContext,
  caller: Caller | undefined,
  { asked, command, result }: Shortened,
): AnswerSteps<undefined> {
  const pages = new EncodedPages(context, caller);
  const whole = yield* asked.kind === 'deleteRange'
    ? pages.deletion(asked, result)
    : pages.transaction(asked, command, result);
  const parts = yield* longResultParts(context.writer, whole);
  // The pages are among the parts, and must not count twice.
  yield -pages.bytes;
  context.writeHeader(result.revision);
  yield context.writer.finish();
  yield* parts;
  return { head: undefined };
}

/** Each step may yield the bytes that it keeps. */
type Reading<Result> = Generator<number | undefined, Encoded<Result>>;

/** Adds the records that a shortened command has left out to its result. */
class EncodedPages {
  bytes = 0;
  private readonly context: EtcdContext;
  private readonly caller: Caller | undefined;

  constructor(context: EtcdContext, caller: Caller | undefined) {
    this.context = context;
    this.caller = caller;
  }

  *transaction(
    asked: TransactionCommand,
    command: TransactionCommand,
    result: TransactionResult,
  ): Reading<TransactionResult> {
    const branch = result.succeeded ? 'success' : 'failure';
    const results = [...result.results];
    for (const [at, operation] of asked[branch].entries()) {
      const short = results[at]!;
      if (operation === command[branch][at]) continue;
      if (operation.kind === 'deleteRange' && short.kind === 'transaction')
        results[at] = yield* this.deletion(operation, short);
      else if (operation.kind === 'range' && short.kind === 'range') {
        const { query } = operation;
        results[at] = {
          ...short,
          ...(yield* this.read(query, query.revision || short.revision, RESPONSE_RECORDS)),
        };
      }
    }
    return { ...result, results };
  }

  *deletion(
    { span }: DeleteRangeCommand,
    { results: [short] }: TransactionResult,
  ): Reading<DeleteRangeResult> {
    assert(short?.kind === 'deleteRange', 'a shortened deletion takes its first branch');
    if (short.deleted === 0) return short;
    const { records, encoded = [] } = yield* this.read(
      rangeQuery(span),
      short.revision - 1,
      RESPONSE_PREVIOUS,
    );
    return { ...short, previous: records, encoded };
  }

  private *read(query: RangeQuery, revision: number, field: number): Reading<RangeEnd> {
    const { context, caller } = this;
    const encoded: Uint8Array[] = [];
    const steps = rangeSteps(new PageReader(context.serviceFor(caller), revision, PART_BYTES), query);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return { ...step.value, encoded };
      if (typeof step.value !== 'object') yield step.value;
      else {
        for (const record of step.value) writeKeyValue(context.writer, field, record);
        const page = context.writer.finish();
        encoded.push(page);
        this.bytes += page.length;
        yield page.length;
      }
    }
  }
}
