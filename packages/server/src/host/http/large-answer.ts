/** Counts the memory of an answer that is sent in one piece, until its client has read it. */
import type { ServerResponse } from 'node:http';
import { SMALL_BYTES } from '../../base/admission/limits.ts';
import type { Work } from '../../base/admission/work.ts';

/** @returns false if the client has more than its share. Then a read should be refused */
export function holdAnswer(work: Work, response: ServerResponse, bytes: number): boolean {
  if (bytes <= SMALL_BYTES) return true;
  work.awaitClient(() => response.destroy());
  return work.hold(bytes);
}
