/** A range of several keys, which may have any size. It is built in steps, and equal requests share it. */
import type { Caller, KeyRecord, RangeQuery } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { RANGE_RESTARTS_MAX } from '@synod/coordination/recipes/limits.ts';
import { PageFailure, PageReader, rangeSteps } from '@synod/coordination/recipes/range-reading.ts';
import { PART_BYTES } from '../../../base/admission/limits.ts';
import type { AnswerPlan, AnswerSteps } from '../../../base/admission/long-answers.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { UnaryCall } from '../calls/rpc.ts';
import { writeRangeBody } from '../messages/range.ts';

export interface AskedRange {
  readonly call: UnaryCall;
  readonly caller: Caller | undefined;
  readonly work: Work;
  readonly query: RangeQuery;
}

/**
 * Lets a read begin only when it has its turn and its client has room for the answer. Many reads wake together when a quorum round or
 * a long command ends, or a client catches up. So each waits for its turn again, and checks its client after that wait.
 */
export class ReadPace {
  private readonly call: UnaryCall;
  private readonly work: Work;
  private hasTurn: boolean;

  constructor(call: UnaryCall, work: Work, hasTurn: boolean) {
    this.call = call;
    this.work = work;
    this.hasTurn = hasTurn;
  }

  /** @returns true if the read must wait. `read` is then called later, and must ask again. */
  postpone(read: () => void): boolean {
    const { hasTurn } = this;
    this.hasTurn = false;
    if (this.call.postpone?.(read) === true) return true;
    if (hasTurn) return false;
    this.work.run(() => {
      this.hasTurn = true;
      read();
      this.hasTurn = false;
    });
    return true;
  }
}

export function answerLongRange(context: EtcdContext, asked: AskedRange, linearizable: boolean): void {
  const { service, observer } = context;
  const { call, caller, work, query } = asked;
  const startedMs = performance.now();
  const report = (succeeded: boolean) =>
    observer.rangeAnswered(query, performance.now() - startedMs, succeeded);
  const plan: AnswerPlan<undefined> = {
    key: JSON.stringify([caller, query]),
    version: () => `${service.revision} ${service.compactRevision} ${service.authRevision}`,
    begin: () => encodedRange(context, asked),
  };
  const build = (restarts: number): void =>
    work.build(plan, (outcome) => {
      const isOvertaken = outcome instanceof PageFailure && outcome.isOvertaken;
      const again = { complete: () => work.later(() => build(restarts + 1)) };
      if (isOvertaken && restarts < RANGE_RESTARTS_MAX)
        return service.ask(keyspaceModule, false, () => {}, again);
      report(!(outcome instanceof Error));
      if (outcome instanceof Error) context.failLong(call, isOvertaken ? work.refuse() : outcome);
      else if (outcome.parts.length === 1) call.respond(outcome.parts[0]!);
      else call.respondInParts({ ...outcome, isCutAtFields: true }, work);
    });
  const pace = new ReadPace(call, work, !linearizable);
  const begin = (): void => {
    if (!pace.postpone(begin)) build(0);
  };
  if (!linearizable) {
    begin();
    return;
  }
  service.catchUp((failure) => {
    if (failure === undefined) return begin();
    report(false);
    context.failWith(call, failure);
  });
}

function* encodedRange(context: EtcdContext, { caller, query }: AskedRange): AnswerSteps<undefined> {
  const { writer } = context;
  const pages = new PageReader(context.serviceFor(caller), query.revision, PART_BYTES);
  let hasHeader = false;
  const encoded = (records: readonly KeyRecord[], more = false, count = 0): Uint8Array => {
    if (!hasHeader) context.writeHeader(pages.current);
    hasHeader = true;
    writeRangeBody(writer, { kind: 'range', revision: pages.current, records, more, count });
    return writer.finish();
  };
  const steps = rangeSteps(pages, query);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return { head: undefined, last: encoded(value.records, value.more, value.count) };
    yield typeof value === 'object' ? encoded(value) : value;
  }
}
