/** What a member gives to its namespaces. */
import type { Machine, RevisionChange } from '@synod/coordination';
import type { GroupState } from '../groups/groups-api.ts';
import type { Host } from '../host/host.ts';
import type { Tokens } from '../tokens/tokens.ts';

export interface NamespaceSurroundings {
  readonly host: Host;
  /** Group 0. */
  readonly cluster: Pick<Machine, 'state' | 'directory'>;
  /** Of the member's kind, and valid only in this group. */
  readonly tokensOf: (state: GroupState, group: string) => Tokens;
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
