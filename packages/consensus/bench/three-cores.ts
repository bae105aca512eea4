/** Three cores in one process. Everything is delivered, durable and applied at once. */
import type { ConsensusCore } from '../src/core/core.ts';
import { createPaxosCore } from '../src/paxos/paxos-core.ts';
import { createRaftCore } from '../src/raft/raft-core.ts';
import { simpleMembership } from '../src/vocabulary/membership.ts';
import { epoch, logIndex, type MemberId, memberId } from '../src/vocabulary/numbers.ts';

const VALUE_BYTES = 256;
/** The log is trimmed every so many entries, as an owner would. */
const TRIM_ENTRIES = 1_000;
const IDS = [1, 2, 3].map((name) => memberId(String(name).padStart(16, '0')));

/** Elects a leader. @returns a function that commits so many entries, and returns the leader's applied index */
export function committer(
  protocol: 'raft' | 'paxos',
  batch: number,
  encoded: boolean,
): (entries: number) => number {
  const cores = threeCores(protocol);
  const leader = elect(cores);
  const payloads = new Array<Uint8Array>(batch).fill(new Uint8Array(VALUE_BYTES));
  return (entries) => {
    for (let proposed = 0; proposed < entries; proposed += batch) {
      leader.step({ kind: 'propose', payloads });
      settle(cores, encoded);
      if (proposed % TRIM_ENTRIES < batch)
        for (const core of cores.values()) core.step({ kind: 'trim', index: core.status().appliedIndex });
    }
    return leader.status().appliedIndex;
  };
}

function threeCores(protocol: 'raft' | 'paxos'): Map<MemberId, ConsensusCore> {
  const snapshot = {
    index: logIndex(0),
    epoch: epoch(0),
    membership: simpleMembership({ voters: IDS, learners: [] }),
  };
  const protocolRecovered = { hardState: undefined, snapshot, entries: [] };
  const random = (): number => 0.5;
  return new Map(
    IDS.map((id, i) => {
      const options = { id, protocolRecovered, random, electionTimeoutTicks: 10 + 5 * i };
      return [
        id,
        protocol === 'raft' ? createRaftCore(options) : createPaxosCore({ ...options, incarnation: 1 }),
      ];
    }),
  );
}

/** Carries out everything that the cores ask for, until they ask for nothing. */
function settle(cores: Map<MemberId, ConsensusCore>, encoded: boolean): void {
  for (let busy = true; busy; ) {
    busy = false;
    for (const core of cores.values()) {
      for (const effect of core.drain()) {
        busy = true;
        if (effect.kind === 'write') core.step({ kind: 'durable', ticket: effect.ticket });
        if (effect.kind === 'apply') core.step({ kind: 'applied', index: effect.entries.at(-1)!.index });
        if (effect.kind !== 'send') continue;
        const receiver = cores.get(effect.to)!;
        const message = encoded ? receiver.codec.decode(core.codec.encode(effect.message)) : effect.message;
        receiver.step({ kind: 'message', from: core.id, message });
      }
    }
  }
}

function elect(cores: Map<MemberId, ConsensusCore>): ConsensusCore {
  for (;;) {
    for (const core of cores.values()) core.step({ kind: 'tick' });
    settle(cores, false);
    for (const core of cores.values()) if (core.status().role === 'leader') return core;
  }
}
