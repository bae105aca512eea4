/**
 * Passes a client's connection to a host of its namespace (H8). The member that took it has ended its TLS.
 *
 *     member   a frame of JSON: the group, and the facts of the client
 *     host     an empty frame, or it hangs up
 *     both     the bytes of the connection
 *
 * No byte of the client leaves before a host has answered, and none leaves twice.
 */
import type { Socket } from 'node:net';
import type { MemberId } from '@synod/consensus';
import { type ClientFacts, clientFactsOf, standFor } from '@synod/network/sockets/client-facts.ts';
import { joinSockets } from '@synod/network/sockets/socket-pair.ts';
import type { MemberStreams } from '../../engine/groups/groups-api.ts';
import { frameOf, readFrame } from '../../host/stream-frames.ts';
import { ANSWER_MS, ROUTE_STREAM } from './limits.ts';

interface RouteRequest {
  readonly group: string;
  readonly client: ClientFacts;
}

/** Resolves to false if that member does not take the connection. The socket is then as it was. */
export async function routeTo(
  streams: MemberStreams,
  { member, group }: { readonly member: MemberId; readonly group: string },
  socket: Socket,
): Promise<boolean> {
  const request: RouteRequest = { group, client: clientFactsOf(socket) };
  // After a failure, the caller tries the next host.
  const stream = await streams.open(member, ROUTE_STREAM).catch(() => undefined);
  if (stream === undefined) return false;
  stream.setNoDelay(true).write(frameOf(Buffer.from(JSON.stringify(request))));
  // No answer counts as a refusal.
  const answer = await firstFrame(stream, ANSWER_MS + streams.travelMs(member)).catch(() => undefined);
  if (answer === undefined || socket.destroyed) {
    stream.destroy();
    return false;
  }
  joinSockets(socket, stream);
  return true;
}

/** The host's side. `takerOf` gives nothing for a group that this member does not serve now. Rejects if the stream breaks. */
export async function takeRouted(
  stream: Socket,
  takerOf: (group: string) => ((socket: Socket) => void) | undefined,
): Promise<void> {
  const { group, client } = JSON.parse(String(await firstFrame(stream, ANSWER_MS))) as RouteRequest;
  const take = takerOf(group);
  if (take === undefined) return void stream.destroy();
  standFor(stream, client);
  stream.setNoDelay(true).write(frameOf(Buffer.alloc(0)));
  take(stream);
  stream.resume();
}

function firstFrame(stream: Socket, timeoutMs: number): Promise<Buffer> {
  const late = setTimeout(() => stream.destroy(), timeoutMs);
  return readFrame(stream).finally(() => clearTimeout(late));
}
