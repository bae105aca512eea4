/** What a handler answers. The listener turns it into status, headers and bytes. */
import type { LongAnswer } from '../../../base/admission/long-answers.ts';

export interface AnswerFacts {
  /** Default: 200. */
  readonly status?: number;
  /** The header X-Consul-Index. Required for every read that can block. */
  readonly index?: number;
  readonly headers?: Readonly<Record<string, string>>;
}

export type ConsulAnswer = AnswerFacts &
  (
    | {
        readonly kind: 'json' /** A `bigint` becomes a number with all its digits. */;
        readonly value: unknown;
      }
    | { readonly kind: 'text'; readonly text: string }
    | { readonly kind: 'bytes'; readonly bytes: Uint8Array; readonly type: string }
    | { readonly kind: 'parts'; readonly body: LongAnswer<unknown>; readonly type: string }
    /** Sent no faster than the client reads. `close` is called once, however the request ends. */
    | { readonly kind: 'stream'; readonly pieces: AsyncIterable<Uint8Array>; readonly close: () => void }
    /** No body, and no content type. */
    | { readonly kind: 'empty' }
  );

/** The answer of a read that can block. */
export type IndexedAnswer = ConsulAnswer & { readonly index: number };

export function json<Facts extends AnswerFacts>(
  value: unknown,
  facts?: Facts,
): Extract<ConsulAnswer, { kind: 'json' }> & Facts {
  return { kind: 'json', value, ...facts! };
}

export function text<Facts extends AnswerFacts>(
  content: string,
  facts?: Facts,
): Extract<ConsulAnswer, { kind: 'text' }> & Facts {
  return { kind: 'text', text: content, ...facts! };
}

export function empty<Facts extends AnswerFacts>(
  facts?: Facts,
): Extract<ConsulAnswer, { kind: 'empty' }> & Facts {
  return { kind: 'empty', ...facts! };
}

/** Tells the client that a list leaves out what it may not read. */
export function asFiltered(answer: IndexedAnswer): IndexedAnswer {
  return { ...answer, headers: { ...answer.headers, 'x-consul-results-filtered-by-acls': 'true' } };
}
