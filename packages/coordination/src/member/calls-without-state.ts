/** Answers the questions of other members while this one waits for their state. */
import { MalformedBytes, type MemberId } from '@synod/consensus';
import { serveNoKeyspaceHash } from '../service/corruption-checks/keyspace-hash-calls.ts';
import { PeerCalls } from '../service/peer-calls.ts';
import { serveVersion } from '../service/version-agreement.ts';

/**
 * @param version the latest cluster version that this member understands. The others send no state before they know it.
 * @returns the handler for bytes of the call lane
 */
export function callsWithoutState(
  version: number,
  send: (to: MemberId, bytes: Uint8Array) => void,
): (from: MemberId, bytes: Uint8Array) => void {
  const calls = new PeerCalls({ incarnation: 0, timeoutTicks: 1, send });
  serveVersion(calls, () => ({ understood: version, accepted: version }));
  serveNoKeyspaceHash(calls);
  return (from, bytes) => {
    try {
      calls.receive(from, bytes);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
    }
  };
}
