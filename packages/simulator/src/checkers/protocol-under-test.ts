/**
 * What a world needs from a consensus protocol: its core, and a checker that watches every step of it. Each protocol implements
 * this in one file; the rest of the simulator does not know which protocol runs.
 */
import type {
  ConsensusCore,
  Effect,
  Epoch,
  Input,
  MemberId,
  MessageCodec,
  PeerMessage,
  ProtocolName,
  RecoveredLog,
} from '@synod/consensus';

export interface SimulatedCoreOptions {
  readonly id: MemberId;
  readonly recovered: RecoveredLog;
  readonly incarnation: number;
  readonly electionTimeoutTicks: number;
  readonly hasTightLimits: boolean;
  /** In [0, 1). */
  readonly random: () => number;
}

export interface ProtocolUnderTest {
  readonly name: ProtocolName;
  createCore(options: SimulatedCoreOptions): ConsensusCore;
  createCodec(): MessageCodec;
  /** A term or a ballot, as a trace shows it. */
  epochName(epoch: Epoch): string;
  createChecker(options: Pick<SimulatedCoreOptions, 'hasTightLimits'>): ProtocolChecker;
}

/** Checks the run of a protocol in one world, over all members and lives. */
export interface ProtocolChecker {
  /** A life begins with the `core` that `createCore` made. What it recovered must include everything reported durable. */
  beginLife(place: number, core: ConsensusCore, recovered: RecoveredLog): CoreWatcher;
  /** Called after the healing, when all clients have stopped. @returns what is still under way; undefined if nothing is */
  unrest(cores: readonly ConsensusCore[]): string | undefined;
  /** Number of elected leaders. */
  readonly elections: number;
}

export const NO_WATCHER: CoreWatcher = { beforeStep: () => {}, drained: () => {}, leaves: () => {} };

/** Sees every input, effect and message of one core. */
export interface CoreWatcher {
  beforeStep(input: Input): void;
  /** The effects of the step, before the replica carries them out. */
  drained(effects: readonly Effect[]): void;
  /** The member sends this message now. */
  leaves(message: PeerMessage): void;
}
