/** UUIDs on the wire. Those of sessions are plain hex digits in the state. */

import { createHash } from 'node:crypto';
import { type SessionId, sessionId } from '@synod/coordination';

const UUID = /^[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}$/i;

/** `hex`: 32 digits. */
export function uuidOf(hex: string): string {
  const starts = [0, 8, 12, 16, 20];
  return starts.map((start, at) => hex.slice(start, starts[at + 1])).join('-');
}

export function isUuid(text: string): boolean {
  return UUID.test(text);
}

/** The same text always gives the same UUID, and the UUID does not give the text away. */
export function uuidFrom(text: string): string {
  return uuidOf(createHash('sha256').update(text).digest('hex').slice(0, 32));
}

/** Undefined: the text is no UUID, so no session has it. */
export function sessionOfUuid(text: string): SessionId | undefined {
  return UUID.test(text) ? sessionId(text.replaceAll('-', '').toLowerCase()) : undefined;
}

/** No session has this id, so an operation that names it is refused in its turn. */
export const NOBODYS_SESSION: SessionId = sessionId('0'.repeat(32));
