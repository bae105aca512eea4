/** Finds out whether a certain member runs at an address. */
import { once } from 'node:events';
import { FIRST_OBSERVER_LIFE } from '@synod/coordination';
import type { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import { dialPeer, type PeerAddress } from './dial-peer.ts';
import { ANSWER_BYTES, decodeAnswer, encodeHello } from './handshake.ts';

export interface WantedMember {
  readonly clusterId: string;
  readonly id: string;
  readonly dialer: SecureDialer | undefined;
  readonly timeoutMs: number;
}

/** Says hello as an observer, which a member welcomes without changing anything. False if no answer comes. */
export async function runsAt(
  address: PeerAddress,
  { clusterId, id, dialer, timeoutMs }: WantedMember,
): Promise<boolean> {
  const signal = AbortSignal.timeout(timeoutMs);
  // A member that is down is a usual answer.
  const socket = await dialPeer(address, dialer, signal).catch(() => undefined);
  if (socket === undefined) return false;
  let answer = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    answer = Buffer.concat([answer, chunk]);
    if (answer.length >= ANSWER_BYTES) socket.destroy();
  });
  socket.write(encodeHello({ kind: 'bulk', clusterId, from: id, to: id, life: FIRST_OBSERVER_LIFE }));
  try {
    await once(socket, 'close', { signal });
    return decodeAnswer(answer).kind === 'welcome';
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
