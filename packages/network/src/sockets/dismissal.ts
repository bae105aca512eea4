/** Asks the protocol on one connection to end it as at a shutdown: to take no new requests, and to answer the open ones first. */
import type { Duplex } from 'node:stream';

const DISMISSED = Symbol('dismissed');

/** @returns false if no protocol has begun on it yet */
export function dismiss(socket: Duplex): boolean {
  return socket.emit(DISMISSED);
}

export function atDismissal(socket: Duplex, end: () => void): void {
  socket.on(DISMISSED, end);
}
