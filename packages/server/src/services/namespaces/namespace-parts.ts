/** What a member gives to its namespaces. */

import type { Machine, RevisionChange } from '@synod/coordination';
import type { BasicHost, Host } from '../../host/host.ts';
import type { WebTokenKeys } from '../../host/tokens/web-token-kind.ts';
import type { NamespaceProtocols } from './protocols.ts';

export interface NamespaceParts {
  readonly host: BasicHost;
  readonly protocols: NamespaceProtocols;
  /** Group 0. */
  readonly cluster: Pick<Machine, 'state' | 'directory'>;
  /** Undefined: tokens are simple ones. */
  readonly webTokenKeys: WebTokenKeys | undefined;
  /** Whether this process of the member has the port and the copy of a namespace. The answer never changes from true to false. */
  readonly keeps: (group: string) => boolean;
}

/** Only the member's own process restores namespaces. */
export interface ManagingParts extends NamespaceParts {
  readonly host: Host;
  /** Writes the first copy of a group. It is durable when this resolves. */
  readonly plantGroup: (planting: GroupPlanting) => Promise<void>;
}

export interface GroupPlanting {
  readonly directory: string;
  /** The image of its store. */
  readonly pieces: AsyncIterable<Uint8Array>;
  readonly change: RevisionChange;
  /** Called when the store is whole. Founds the group on this member alone, and resolves to its number. */
  readonly found: () => Promise<number>;
}
