/** Receives the whole body of a request, with limits on its size and time, and on the size of all incomplete bodies of a member. */
import type { IncomingMessage } from 'node:http';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { BODY_TIMEOUT_MS, UNFINISHED_BODY_BYTES_MAX } from './limits.ts';

/** The bytes of all bodies of a member that are still arriving. */
export interface UnfinishedBodies {
  bytes: number;
}

export interface BodyRefusal {
  readonly code: StatusCode;
  readonly text: string;
  /** The rest of the body is not read, so the connection must be closed. */
  readonly closes: boolean;
}

export interface BodyReceiver {
  readonly bytesMax: number;
  readonly received: (body: string) => void;
  readonly refused: (refusal: BodyRefusal) => void;
}

/** Calls exactly one of `received` and `refused`, or neither if the client disconnects. */
export function receiveBody(
  request: IncomingMessage,
  unfinished: UnfinishedBodies,
  receiver: BodyReceiver,
): void {
  const chunks: Buffer[] = [];
  let bytes = 0;
  const stop = (): void => {
    clearTimeout(timer);
    unfinished.bytes -= bytes;
    bytes = 0;
    request.off('data', onData).off('end', onEnd).off('close', stop);
  };
  const refuse = (code: StatusCode, text: string): void => {
    stop();
    receiver.refused({ code, text, closes: true });
  };
  const onData = (chunk: Buffer): void => {
    bytes += chunk.length;
    unfinished.bytes += chunk.length;
    chunks.push(chunk);
    if (bytes > receiver.bytesMax)
      refuse(
        STATUS.resourceExhausted,
        `the body of a request is larger than ${receiver.bytesMax} bytes, which no message that is taken needs`,
      );
    else if (unfinished.bytes > UNFINISHED_BODY_BYTES_MAX)
      refuse(STATUS.resourceExhausted, 'too many bytes of unfinished requests at this member; try again');
  };
  const onEnd = (): void => {
    stop();
    receiver.received(Buffer.concat(chunks).toString('utf8'));
  };
  const timer = setTimeout(
    () => refuse(STATUS.deadlineExceeded, `the body did not come within ${BODY_TIMEOUT_MS} ms`),
    BODY_TIMEOUT_MS,
  ).unref();
  request.on('data', onData).on('end', onEnd).on('close', stop);
}
