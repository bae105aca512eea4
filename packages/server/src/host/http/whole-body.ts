/** Receives the whole body of a request, with limits on its size and time. It is read as its sender's time and memory allow. */

import type { IncomingMessage } from 'node:http';
import { SMALL_BYTES } from '../../base/admission/limits.ts';
import type { Work } from '../../base/admission/work.ts';

/** The body of a request must be complete within this time. */
const BODY_TIMEOUT_MS = 60_000;
const NO_BODY = Buffer.alloc(0);

export interface BodyProblem {
  readonly kind: 'tooLarge' | 'busy' | 'incomplete' | 'late';
  readonly message: string;
  /** As the request announced it, or as many as came. */
  readonly bytes: number;
}

export interface BodyLimit {
  readonly bytesMax: number;
  readonly errorOf: (problem: BodyProblem) => unknown;
}

/** Rejects with the protocol's error. The rest of the body is then not kept. */
export async function receiveWholeBody(
  request: IncomingMessage,
  work: Work,
  { bytesMax, errorOf }: BodyLimit,
): Promise<Buffer> {
  const tooLarge = `the body has more than ${bytesMax} bytes`;
  const announced = Number(request.headers['content-length'] ?? 0);
  if (announced > bytesMax) throw errorOf({ kind: 'tooLarge', message: tooLarge, bytes: announced });
  // A small body has usually come with its head. Then it needs no timer and no listeners.
  await undefined;
  if (request.readableLength === announced && (announced > 0 || request.complete)) {
    const body: Buffer = request.read() ?? NO_BODY;
    request.resume();
    if (announced > SMALL_BYTES) work.hold(announced);
    return body;
  }
  return await new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const stop = (): void => {
      clearTimeout(timer);
      work.awaitClient(undefined);
      request.off('data', onData).off('end', onEnd).off('close', onClose);
    };
    const refuse = (kind: BodyProblem['kind'], message: string): void => {
      stop();
      reject(errorOf({ kind, message, bytes }));
    };
    const stalled = (): void => refuse('late', 'the body has stalled, and other requests need its memory');
    const pause = (): void => {
      request.pause();
      work.awaitClient(undefined);
    };
    const resume = (refusal?: Error): void => {
      if (refusal !== undefined) refuse('busy', refusal.message);
      else if (!request.readableEnded) work.awaitClient(stalled);
      request.resume();
    };
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      chunks.push(chunk);
      if (bytes > bytesMax) refuse('tooLarge', tooLarge);
      else if (!work.hold(chunk.length)) {
        pause();
        work.whenRoom(resume);
      } else if (bytes <= SMALL_BYTES || work.mayReadOn(chunk.length, resume)) work.awaitClient(stalled);
      else pause();
    };
    const onEnd = (): void => {
      stop();
      resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks));
    };
    const onClose = (): void => refuse('incomplete', 'the body of the request is incomplete');
    const timer = setTimeout(
      () => refuse('late', `the body did not come within ${BODY_TIMEOUT_MS} ms`),
      BODY_TIMEOUT_MS,
    ).unref();
    request.on('data', onData).on('end', onEnd).on('close', onClose);
  });
}
