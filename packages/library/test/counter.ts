/** A replicated counter for tests, and options for its members. */
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import type { ReplicationOptions } from '../src/replicate.ts';

export type Change = { readonly add: number } | { readonly fail: true };

/** A counter that also counts its changes. */
export function counter() {
  let state = { value: 0, changes: 0 };
  return {
    apply(change: Change): number {
      if ('fail' in change) throw new Error('no such change');
      state = { value: state.value + change.add, changes: state.changes + 1 };
      return state.value;
    },
    read: (field: 'value' | 'changes') => state[field],
    save: () => state,
    load(saved: typeof state) {
      state = saved;
    },
  };
}

/** Options of the members m0, m1 and so on of one cluster, on free ports. */
export async function optionsOf(
  context: Parameters<typeof scratchDirectory>[0],
  protocol: 'raft' | 'paxos',
  size = 3,
): Promise<ReplicationOptions[]> {
  const ports = await freePorts(size);
  const peers = Object.fromEntries(ports.map((port, at) => [`m${at}`, `http://127.0.0.1:${port}`]));
  const parent = scratchDirectory(context);
  return Object.keys(peers).map((name) => ({
    dataDirectory: join(parent, name),
    name,
    peers,
    protocol,
    electionTimeoutMs: 400,
  }));
}
