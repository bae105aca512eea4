/** A namespace's port at one member. It has the hosts and the TLS of the member's addresses for clients. */

import type { Socket } from 'node:net';
import { socketPathOf } from '@synod/network/sockets/socket-url.ts';
import type { Listener } from '../../host/listeners.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { PORT_MAX } from './limits.ts';
import type { NamespaceParts } from './namespace-parts.ts';

export interface PortPlace {
  readonly protocol: string;
  /** Without the member's offset. */
  readonly port: number;
}

export function portAt({ namespacePortOffset = 0 }: MemberConfig, port: number): number {
  return port + namespacePortOffset;
}

/** Leaves out Unix sockets. A witness has no addresses for clients, and so gets none. */
export function namespaceUrls(
  config: MemberConfig,
  kind: 'listenClientUrls' | 'advertiseClientUrls',
  port: number,
): string[] {
  const urls = config[kind].filter((url) => socketPathOf(url) === undefined);
  return [...new Set(urls.map((url) => url.replace(/(:\d+)?\/?$/, `:${portAt(config, port)}`)))];
}

/** Rejects with a message for the operator, which lacks the member's name. */
export async function openNamespacePort(
  { host: { config, listeners }, protocols }: NamespaceParts,
  { protocol, port }: PortPlace,
  accept: (socket: Socket) => void,
): Promise<Listener> {
  const own = portAt(config, port);
  try {
    const support = protocols.get(protocol);
    if (support === undefined) throw new Error(`${protocol} needs a newer Synod`);
    if (own > PORT_MAX) throw new Error(`the last port is ${PORT_MAX}`);
    const urls = namespaceUrls(config, 'listenClientUrls', port);
    const taker = { accept, protocols: [...support.alpn] };
    return await listeners.openSockets({ endpoint: 'namespace', port: protocol }, urls, taker);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new Error(`cannot open port ${own}: ${code === 'EADDRINUSE' ? 'it is in use' : message}`);
  }
}
