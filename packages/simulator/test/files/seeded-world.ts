/** The world of the file store for a seed. Odd seeds run Raft, and even ones Multi-Paxos. */
import { paxosUnderTest, raftUnderTest } from '@synod/simulator';
import type { FileMutant } from '../../src/files/file-mutants.ts';
import { FileWorld } from '../../src/files/file-world.ts';

/** A tick that a promise's reaction asks for runs when no reaction is left. */
const settle = () => new Promise<void>((resolve) => process.nextTick(resolve));

export function fileWorld(seed: number, mutant?: FileMutant): FileWorld {
  return new FileWorld({ seed, protocol: seed % 2 === 1 ? raftUnderTest : paxosUnderTest, mutant, settle });
}
