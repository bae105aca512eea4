/** The client that a request comes from, as far as requests need to know it. */

import type { ZkSessionId } from '@synod/coordination/tree/znode.ts';
import type { EventReceiver } from '../watches/watch-events.ts';

/** `identities`: who the client has shown to be. Its address is always among them. */
export interface Requester extends EventReceiver {
  readonly session: ZkSessionId;
}
