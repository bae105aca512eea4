/** Asks a member's peer address which cluster it belongs to. */

import type { Socket } from 'node:net';
import { MalformedBytes } from '@synod/consensus';
import type { RepairRequest } from '@synod/coordination/control/grant-repair.ts';
import type { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import {
  CLUSTER_QUESTION,
  type ClusterFacts,
  decodeClusterFacts,
  encodeRepairRequest,
} from './cluster-question.ts';
import { dialPeer, type PeerAddress } from './dial-peer.ts';
import { TRANSPORT_TIMING } from './limits.ts';

/** The member that is asked for a repair needs several rounds with its quorum. */
const ROUND_TRIPS_A_REPAIR = 8;

/** Rejects with a message for operators if there is no valid answer in time. */
export async function askCluster(
  address: PeerAddress,
  options: {
    readonly dialer: SecureDialer | undefined;
    /** For the answer of a member nearby. A far one gets more time. */
    readonly timeoutMs: number;
    readonly request?: RepairRequest | undefined;
  },
): Promise<ClusterFacts> {
  const late = new AbortController();
  const beganMs = performance.now();
  let timer = setTimeout(() => late.abort(), TRANSPORT_TIMING.handshakeTimeoutMs);
  try {
    const socket = await dialPeer(address, options.dialer, late.signal);
    clearTimeout(timer);
    // Connecting took at least one round trip.
    const travelMs =
      (performance.now() - beganMs) * (options.request === undefined ? 2 : ROUND_TRIPS_A_REPAIR);
    timer = setTimeout(() => late.abort(), options.timeoutMs + travelMs);
    const question = options.request === undefined ? CLUSTER_QUESTION : encodeRepairRequest(options.request);
    return await answerOn(socket, question, late.signal);
  } catch (error) {
    throw late.signal.aborted ? new Error('no answer in time') : error;
  } finally {
    clearTimeout(timer);
  }
}

function answerOn(socket: Socket, question: Uint8Array, late: AbortSignal): Promise<ClusterFacts> {
  return new Promise((resolve, reject) => {
    let received = Buffer.alloc(0);
    const fail = (error: Error): void => {
      socket.destroy();
      reject(error);
    };
    late.addEventListener('abort', () => socket.destroy(), { once: true });
    socket.on('error', fail);
    socket.on('close', () => fail(new Error('the connection was closed without an answer')));
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      try {
        const facts = decodeClusterFacts(received);
        if (facts === undefined) return;
        resolve(facts);
        socket.destroy();
      } catch (error) {
        if (!(error instanceof MalformedBytes)) throw error;
        fail(error);
      }
    });
    socket.write(question);
  });
}
