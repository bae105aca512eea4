/** Finds the address from which this machine reaches others. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { addressesOf } from './localhost.ts';
import { hostOf, portOf } from './socket-url.ts';

/** Connecting a UDP socket chooses a route and sends nothing, so the others may be down. Undefined: there is no route. */
export async function addressTowards(urls: readonly string[]): Promise<string | undefined> {
  for (const url of urls)
    for (const { address, family } of await addressesOf(hostOf(url)).catch(() => [])) {
      const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
      socket.connect(portOf(url), address);
      // Without a route to this address, the next one is tried.
      const own = await once(socket, 'connect').then(
        () => socket.address().address,
        () => undefined,
      );
      socket.close();
      if (own !== undefined) return own;
    }
  return undefined;
}
