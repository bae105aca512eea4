/** Why a connection ended, with the facts of each case, for the log and the metrics. */
import type { Http2Limits } from './limits.ts';

/** Limits that end the connection when the peer breaks them. */
export type ConnectionLimit =
  | 'headerBlockBytesMax'
  | 'continuationFramesMax'
  | 'pingIntervalMsMin'
  | 'listenerQueueBytesMax';

/** Deadlines for the peer. Missing one ends the connection. */
export type ConnectionDeadline =
  | keyof Pick<Http2Limits, 'prefaceTimeoutMs' | 'headerBlockTimeoutMs'>
  | 'pingTimeoutMs';

export type ConnectionEnd =
  /** The socket ended or broke. */
  | { readonly kind: 'socketClosed'; readonly error: Error | undefined }
  /** The peer sent GOAWAY with an error code. */
  | { readonly kind: 'peerGoaway'; readonly code: number; readonly text: string }
  | Breach
  | { readonly kind: 'deadlineMissed'; readonly deadline: ConnectionDeadline }
  /** We closed it after its last stream. */
  | { readonly kind: 'shutdown' };

/** What a frame did wrong, so that the connection ends (RFC 9113 section 5.4.1). */
export type Breach =
  /** The peer broke RFC 9113 or RFC 7541. `code` goes into GOAWAY. */
  | { readonly kind: 'protocolViolation'; readonly code: number; readonly detail: string }
  /** The peer exceeded a limit. GOAWAY has the code ENHANCE_YOUR_CALM. */
  | { readonly kind: 'limitReached'; readonly limit: ConnectionLimit };

export function violation(code: number, detail: string): Breach {
  return { kind: 'protocolViolation', code, detail };
}

export function limitReached(limit: ConnectionLimit): Breach {
  return { kind: 'limitReached', limit };
}
