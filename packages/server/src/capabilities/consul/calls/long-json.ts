/** JSON whose size depends on the stored data. It is written in steps, and requests for the same list share it. */
import { JSON_TYPE } from '@synod/network/http1/text-answers.ts';
import { PART_BYTES } from '../../../base/admission/limits.ts';
import type { AnswerSteps } from '../../../base/admission/long-answers.ts';
import { asFiltered, empty, type IndexedAnswer } from './answer.ts';
import type { ConsulCall } from './consul-call.ts';
import { toJson } from './json.ts';
import { RECORDS_A_STEP } from './limits.ts';
import { wantsPretty } from './query-options.ts';

export interface ListEnd {
  readonly index: number;
  /** The answer leaves out what the caller may not read. */
  readonly hasHidden: boolean;
  /** The whole answer, instead of a list. */
  readonly value?: unknown;
  /** The answer is 404, without a body. */
  readonly isAbsent?: boolean;
}

/** Yields the items of a list, and nothing to end a step. */
export type ListSteps<End = ListEnd> = Generator<unknown, End, void>;

export interface ListPlan {
  /** What the answer depends on besides the request's path, query and caller. */
  readonly key?: string;
  /** Changes with the state that is read. Undefined: the answer is not shared. */
  readonly version?: () => unknown;
  /** The texts before and after the list. */
  readonly around?: readonly [string, string];
  readonly begin: () => ListSteps | Promise<ListSteps>;
}

/** They tell when to answer and for whom, and not what. */
const TIMING_PARAMETERS = new Set(['index', 'wait', 'stale', 'consistent', 'cached', 'token']);

/** Reads this member's own state, so call it after the quorum round. */
export async function longJson(
  call: ConsulCall,
  { key, version, around, begin }: ListPlan,
): Promise<IndexedAnswer> {
  const { service, query, work } = call;
  const parameters = [...query].filter(([name]) => !TIMING_PARAMETERS.has(name));
  const body = await work.built({
    key: version && JSON.stringify([call.caller, call.path, parameters, key]),
    version: () => `${version?.()} ${service.authRevision}`,
    begin: async () => jsonSteps(await begin(), wantsPretty(query), around),
  });
  const { index, hasHidden, isAbsent } = body.head;
  const answer: IndexedAnswer = isAbsent
    ? empty({ status: 404, index })
    : { kind: 'parts', body, type: JSON_TYPE, index };
  return hasHidden ? asFiltered(answer) : answer;
}

/** Yields what `show` makes of each record, unless that is undefined. */
export function* shownInSteps<Item>(
  records: Iterable<Item>,
  show: (record: Item) => unknown,
): ListSteps<void> {
  let count = 0;
  for (const record of records) {
    const item = show(record);
    if (item !== undefined) yield item;
    if (++count % RECORDS_A_STEP === 0) yield;
  }
}

function* jsonSteps(
  list: ListSteps,
  isPretty: boolean,
  [before, after]: readonly string[] = ['', ''],
): AnswerSteps<ListEnd> {
  const [indent, newline] = isPretty ? ['\n    ', '\n'] : ['', ''];
  let text = before!;
  let isEmpty = true;
  try {
    for (;;) {
      const { done, value } = list.next();
      if (done === true) {
        const { value: whole, ...head } = value;
        text += whole !== undefined ? toJson(whole, isPretty) : isEmpty ? '[]' : `${newline}]`;
        return { head, last: Buffer.from(text + after + newline) };
      }
      if (value !== undefined) {
        const item = toJson(value, isPretty);
        text += `${isEmpty ? '[' : ','}${indent}${isPretty ? item.replaceAll('\n', indent) : item}`;
        isEmpty = false;
      }
      if (text.length >= PART_BYTES) {
        yield Buffer.from(text);
        text = '';
      } else if (value === undefined) yield;
    }
  } finally {
    list.return(undefined as never);
  }
}
