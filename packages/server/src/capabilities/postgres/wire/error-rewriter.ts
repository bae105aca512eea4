/** Replaces errors in a server's answers as they pass. */
import { MessageScanner } from './message-scanner.ts';
import { ANSWER, HEADER_BYTES, readFailure, report, type SqlFailure } from './messages.ts';

/** Returns the error to send instead, or undefined to keep this one. */
export type ExplainFailure = (failure: SqlFailure) => SqlFailure | undefined;

/** The function takes the chunks of one session in order. An error that is split between two chunks stays as it is. */
export function errorRewriter(explain: ExplainFailure): (chunk: Buffer) => Buffer {
  const errors: Buffer[] = [];
  const scanner = new MessageScanner([ANSWER.error], (type, body) => {
    if (type === ANSWER.error) errors.push(body);
  });
  return (chunk) => {
    scanner.scan(chunk);
    let rewritten = chunk;
    // From the last one, so that the places of the others stay right.
    for (let body = errors.pop(); body !== undefined; body = errors.pop()) {
      const start = body.byteOffset - chunk.byteOffset - HEADER_BYTES;
      const end = start + HEADER_BYTES + body.length;
      const isInChunk = body.buffer === chunk.buffer && start >= 0 && end <= chunk.length;
      const failure = isInChunk && body.includes('VERROR\0') ? explain(readFailure(body)) : undefined;
      if (failure === undefined) continue;
      const error = report('ERROR', failure.code, failure.message);
      rewritten = Buffer.concat([rewritten.subarray(0, start), error, rewritten.subarray(end)]);
    }
    return rewritten;
  };
}
