/**
 * Long ranges in a transaction. In the log, every member would read them, and all other writes would wait. So the transaction only
 * counts their keys, which checks the rights and gives the revision. This member then reads them at that revision.
 */
import type { Caller, RangeQuery, TransactionCommand, TransactionResult } from '@synod/coordination';
import {
  isLongSpan,
  PageFailure,
  PageReader,
  rangeSteps,
} from '@synod/coordination/recipes/range-reading.ts';
import { PART_BYTES } from '../../../base/admission/limits.ts';
import type { AnswerSteps } from '../../../base/admission/long-answers.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { UnaryCall } from '../calls/rpc.ts';
import { type EncodedRange, longResultParts } from '../messages/long-result.ts';
import { writeRangeBody } from '../messages/range.ts';

type Operations = TransactionCommand['success'];

interface Shortened {
  readonly asked: TransactionCommand;
  readonly command: TransactionCommand;
  readonly result: TransactionResult;
}

/** @returns the same object if it has no such range */
export function withoutLongRanges(context: EtcdContext, asked: TransactionCommand): TransactionCommand {
  const [success, failure] = [shortened(context, asked.success), shortened(context, asked.failure)];
  return success === asked.success && failure === asked.failure ? asked : { ...asked, success, failure };
}

function shortened(context: EtcdContext, operations: Operations): Operations {
  const mayWrite = ({ kind }: Operations[number]): boolean => kind !== 'range';
  let changed: Operations | undefined;
  for (const [at, operation] of operations.entries()) {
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
      // The transaction may have written. etcd's error about a compaction would deny that.
      if (outcome instanceof Error)
        context.failLong(call, outcome instanceof PageFailure ? work.refuse() : outcome);
      else call.respondInParts({ ...outcome, isCutAtFields: false }, work);
    }),
  );
}

function* answerSteps(
  context: EtcdContext,
  caller: Caller | undefined,
  { asked, command, result }: Shortened,
): AnswerSteps<undefined> {
  const branch = result.succeeded ? 'success' : 'failure';
  const results = [...result.results];
  let pageBytes = 0;
  for (const [at, operation] of asked[branch].entries()) {
    const counted = results[at]!;
    if (operation === command[branch][at] || operation.kind !== 'range' || counted.kind !== 'range') continue;
    const pages = new PageReader(
      context.serviceFor(caller),
      operation.query.revision || counted.revision,
      PART_BYTES,
    );
    const encoded: Uint8Array[] = [];
    const steps = rangeSteps(pages, operation.query);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      if (typeof step.value !== 'object') yield step.value;
      else {
        writeRangeBody(context.writer, { ...counted, records: step.value, more: false, count: 0 });
        encoded.push(context.writer.finish());
        pageBytes += encoded.at(-1)!.length;
        yield encoded.at(-1)!.length;
      }
    }
    const range: EncodedRange = { ...counted, ...step.value, encoded };
    results[at] = range;
  }
  const parts = yield* longResultParts(context.writer, { ...result, results });
  // The pages are among the parts, and must not count twice.
  yield -pageBytes;
  context.writeHeader(result.revision);
  yield context.writer.finish();
  yield* parts;
  return { head: undefined };
}
