/** Changes a session's messages as they pass. Each function takes the chunks of one direction in order. */
import { MessageScanner } from './message-scanner.ts';
import { ANSWER, HEADER_BYTES, message, REQUEST, readFailure, report, type SqlFailure } from './messages.ts';

export type Rewrite = (chunk: Buffer) => Buffer;

/** Go's lib/pq begins every transaction like this. Other drivers do if the program names a mode. */
const DRIVERS_BEGIN = /^Q\0\0\0.(begin(?: isolation level [a-z ]+?)?) read write\0$/is;
const DRIVERS_BEGIN_BYTES_MAX = 64;

/** While `isOn`, a driver's transaction gets the server's default access mode. */
export function beginRewriter(isOn: () => boolean): Rewrite {
  const scanner = new MessageScanner([], () => {});
  return (chunk) => {
    const mayBeBegin = scanner.isBetweenMessages && chunk.length <= DRIVERS_BEGIN_BYTES_MAX;
    scanner.scan(chunk);
    const [, begin] = (mayBeBegin && isOn() && DRIVERS_BEGIN.exec(chunk.toString('latin1'))) || [];
    return begin !== undefined && scanner.isBetweenMessages ? message(REQUEST.query, begin) : chunk;
  };
}

/** Returns the error to send instead, or undefined to keep this one. */
export type ExplainFailure = (failure: SqlFailure) => SqlFailure | undefined;

/** Replaces errors in a server's answers. An error that is split between two chunks stays as it is. */
export function errorRewriter(explain: ExplainFailure): Rewrite {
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
