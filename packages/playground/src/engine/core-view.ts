/** Reads what the pages show from the state of a core. Changes nothing. */
import {
  type ConsensusCore,
  decodeEnvelope,
  type Entry,
  logIndex,
  MalformedBytes,
  ObserverCore,
  type PaxosCore,
  type ProtocolName,
  RaftCore,
  epoch as toEpoch,
} from '@synod/consensus';
import { roundOf } from '@synod/consensus/paxos/transitions.ts';
import { type Command, decodeCommandsOf, SHIPPED_MODULES } from '@synod/coordination';
import { describePair } from './text-bytes.ts';

export interface LogCell {
  readonly text: string;
  readonly round: number;
  readonly isCommitted: boolean;
}

export const PROTOCOL_WORDS = {
  raft: { title: 'Raft', epoch: 'term', entry: 'entry', committed: 'committed' },
  paxos: { title: 'Multi-Paxos', epoch: 'ballot', entry: 'slot', committed: 'chosen' },
} as const;

const SHORT_NAMES: Partial<Record<Command['kind'], string>> = {
  checkpoint: 'leases',
  raise: 'version',
  transaction: 'txn',
  deleteRange: 'delete',
};

/** A term, or a ballot without the tag of its owner. */
export function roundOfEpoch(protocol: ProtocolName, epoch: number): number {
  return protocol === 'raft' ? epoch : roundOf(toEpoch(epoch));
}

export function cellAt(core: ConsensusCore, index: number): LogCell | undefined {
  const entry = core.entryAt!(logIndex(index));
  if (entry === undefined) return undefined;
  const round = roundOfEpoch(core.protocol, entry.epoch);
  return { text: describeEntry(entry), round, isCommitted: index <= core.status().commitIndex };
}

/** How much has passed of Raft's election timeout, or of the round of polls in Multi-Paxos. From 0 to 1. */
export function timerShare(core: ConsensusCore): number {
  if (core instanceof ObserverCore) return 0;
  if (core instanceof RaftCore) {
    const { electionElapsedTicks, electionDeadlineTicks } = core.state;
    return Math.min(1, electionElapsedTicks / Math.max(1, electionDeadlineTicks));
  }
  const { elapsedTicks, deadlineTicks } = (core as PaxosCore).state.poll;
  return Math.min(1, elapsedTicks / (deadlineTicks + 1));
}

function describeCommand(command: Command): string {
  if (command.kind === 'put') return describePair(command);
  return SHORT_NAMES[command.kind] ?? command.kind;
}

function describeEntry({ kind, payload }: Entry): string {
  if (kind !== 'command') return kind === 'noop' ? 'no-op' : 'members';
  try {
    const commands = decodeCommandsOf(SHIPPED_MODULES, decodeEnvelope(payload).body) as Command[];
    return commands.map(describeCommand).join(', ');
  } catch (error) {
    // A planted bug may put any bytes into a log.
    if (error instanceof MalformedBytes) return 'unreadable';
    throw error;
  }
}
