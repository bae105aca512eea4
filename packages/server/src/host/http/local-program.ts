/** Recognizes programs on the member's own machine. Queues and files serve only those until the cluster has credentials. */
import type { IncomingMessage } from 'node:http';

const LOOPBACK_ADDRESS = /^(::1$|(::ffff:)?127\.)/;
const LOOPBACK_HOST = /^((.*\.)?localhost|127\.[\d.]+|\[::1\])(:\d+)?$/i;

/**
 * @param pages what web pages may make a browser on this machine send. A page cannot read where its link leads, so `links`
 * is safe if a GET changes nothing.
 */
export function isLocalProgram(
  { socket, headers }: IncomingMessage,
  pages: 'none' | 'links' | 'all',
): boolean {
  // A connection that was reset has no address either.
  const isUnixSocket =
    socket.remoteAddress === undefined && socket.localAddress === undefined && !socket.destroyed;
  // Another host name means a proxy, or a web page that has pointed its own name at this machine.
  const isLoopback =
    LOOPBACK_ADDRESS.test(socket.remoteAddress ?? '') && LOOPBACK_HOST.test(headers.host ?? 'localhost');
  if (!isUnixSocket && !isLoopback) return false;
  if (pages === 'all') return true;
  const { origin, 'sec-fetch-site': site = 'none', 'sec-fetch-dest': destination = 'document' } = headers;
  // A browser that follows a link to video or audio fetches the file again for its player.
  const isPlayer = site === 'same-origin' && (destination === 'video' || destination === 'audio');
  return (
    origin === undefined && (destination === 'document' || isPlayer) && (pages === 'links' || site === 'none')
  );
}
