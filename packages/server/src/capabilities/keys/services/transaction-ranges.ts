/**
 * Long ranges in a transaction. In the log, every member would read them, and all other writes would wait. So the transaction only
 * counts their keys, which checks the rights and gives the revision. This member then reads them at that revision.
 */
import type {
  Caller,
  KeyRecord,
  RangeQuery,
  TransactionCommand,
  TransactionResult,
} from '@synod/coordination';
import {
  bytesOfRecords,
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
import { longResultParts } from '../messages/long-result.ts';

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
    work.build({ begin: () => encoded(context, caller, transaction) }, (outcome) => {
      // The transaction may have written. etcd's error about a compaction would deny that.
      if (outcome instanceof Error)
        context.failLong(call, outcome instanceof PageFailure ? work.refuse() : outcome);
      else call.respondInParts({ ...outcome, isCutAtFields: false }, work);
    }),
  );
}

function* encoded(
  context: EtcdContext,
  caller: Caller | undefined,
  { asked, command, result }: Shortened,
): AnswerSteps<undefined> {
  const branch = result.succeeded ? 'success' : 'failure';
  const results = [...result.results];
  for (const [at, operation] of asked[branch].entries()) {
    const counted = results[at]!;
    if (operation === command[branch][at] || operation.kind !== 'range' || counted.kind !== 'range') continue;
    const pages = new PageReader(
      context.serviceFor(caller),
      operation.query.revision || counted.revision,
      PART_BYTES,
    );
    const records: KeyRecord[] = [];
    const steps = rangeSteps(pages, operation.query);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      if (typeof step.value === 'object') records.push(...step.value);
      yield typeof step.value === 'object' ? bytesOfRecords(step.value) : step.value;
    }
    records.push(...step.value.records);
    results[at] = { ...counted, ...step.value, records };
  }
  const parts = yield* longResultParts(context.writer, { ...result, results });
  context.writeHeader(result.revision);
  yield context.writer.finish();
  yield* parts;
  return { head: undefined };
}
