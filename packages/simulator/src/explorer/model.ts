/** The explorer's vocabulary: scenarios, members and their moves. docs/internals/explorer.md explains the model. */
import type {
  ConsensusRole,
  PaxosLimits,
  PeerMessage,
  ProtocolName,
  QuorumSizes,
  RaftLimits,
} from '@synod/consensus';
import type { Mutant } from '../members/mutant.ts';

/** Members by their digits: `02` is m0 and m2. */
export type Places = string;

export interface ExplorerScenario {
  readonly name: string;
  readonly protocol: ProtocolName | 'single-decree';
  /** From 1 to 5. Default: 3. */
  readonly members?: number;
  /** Default: all members. The others are learners. */
  readonly voters?: Places;
  readonly quorum?: QuorumSizes;
  readonly limits?: Partial<RaftLimits & PaxosLimits>;
  readonly hasPreVote?: true;
  /** Timeouts of a few ticks run out. Otherwise none does, and the moves `campaign` and `stall` stand for them. */
  readonly hasTimers?: true;
  /** At these members, syncing is a move of its own. The others sync at once. */
  readonly slowDisks?: Places;
  /** The same for applying entries and restoring snapshots. */
  readonly slowMachines?: Places;
  /** Default: a new cluster. */
  readonly start?: ScriptedStart;
  /** After the script, all messages between each of these pairs are lost. */
  readonly cutLinks?: readonly Places[];
  /** How often a move may happen. `'12-campaign': 2` gives m1 and m2 two campaigns between them. */
  readonly budgets: Readonly<Record<string, number>>;
  /** Steps that take a member above these counts are cut off, and counted. */
  readonly caps?: { readonly round?: number; readonly readRound?: number };
  /** Events that some run must have, so that a pass is not empty. */
  readonly reaches: readonly string[];
  /** From every state, each of these groups must come to agree and commit once its faults stop. */
  readonly heals?: readonly Places[];
}

export interface ScriptedStart {
  /** The state after the script, in a sentence or two. */
  readonly says: string;
  /** Steps for `ExplorerRun.take`, separated by white space. */
  readonly script: string;
}

export interface ExplorerSetup {
  readonly scenario: ExplorerScenario;
  readonly mutant?: Mutant | undefined;
  /** Only the loss of an acknowledged write counts, so that a run shows what a broken rule leads to. */
  readonly seeksLostWrite?: boolean;
}

export interface SentMessage {
  readonly from: number;
  readonly to: number;
  readonly message: PeerMessage;
  /** The state machine that travels with the message of a snapshot. */
  readonly snapshot?: readonly string[];
  /** Equal only for equal contents. */
  readonly text: string;
}

/** A message to receive, or a verb with its arguments, such as `transfer-1`. */
export type MemberMove = SentMessage | string;

export interface CountedQuorum {
  readonly places: readonly number[];
  readonly size: number;
}

/** What a member asserts about the cluster. history.ts checks it. */
export type MemberClaim =
  | { readonly kind: 'leads'; readonly term: number; readonly place: number }
  | {
      readonly kind: 'commits';
      readonly index: number;
      readonly value: string;
      /** Only in Raft. */
      readonly term?: number;
      readonly quorums: readonly CountedQuorum[];
    }
  /** A member acknowledges the write of its own client when it applies it. */
  | {
      readonly kind: 'applies';
      readonly index: number;
      readonly value: string;
      readonly isAcknowledged: boolean;
    }
  /** P17: the new voters hold the log up to their membership; they also know that it is chosen. */
  | { readonly kind: 'inherits' | 'retires'; readonly index: number; readonly quorum: CountedQuorum }
  | { readonly kind: 'startsRead' | 'failsRead'; readonly read: number }
  | { readonly kind: 'answersRead'; readonly read: number; readonly index: number };

export interface MoveOutcome {
  readonly sent: SentMessage[];
  readonly claims: MemberClaim[];
  /** For transcripts and for `reaches`, such as "m1 is leader in term 2". */
  readonly events: string[];
}

/** A member as the rules and the playground see it. Arrays begin with index 1 of the log. */
export interface MemberView {
  readonly role: ConsensusRole;
  /** The term, or the round of the ballot. */
  readonly round: number;
  readonly readRound: number;
  readonly commitIndex: number;
  readonly trimmedIndex: number;
  readonly log: readonly ({ readonly value: string; readonly round: number } | undefined)[];
  /** What a crash would leave, with the values in the snapshot. */
  readonly disk: readonly (string | undefined)[];
  readonly chosenOnDisk: number;
  readonly applied: readonly string[];
}

/** Deterministic, and shares nothing with other members. */
export interface ExploredMember {
  /** Without `outcome`, it repeats a known move, and neither checks nor reports. @throws if a rule breaks */
  move(move: MemberMove, outcome?: MoveOutcome): void;
  can(move: string): boolean;
  /** What its disk and its state machine may do next. These moves need no budget. */
  chores(): string[];
  view(): MemberView;
  /** All that its future depends on, for the fingerprint. */
  contents(): { readonly durableTicket: number };
  /** Once the move `heal` has led to a commit here: the members that must agree with this one. */
  healedWith(): number[] | undefined;
}

/** The verbs of moves, as a transcript tells them. `$` stands for the members that the move names. */
export const VERBS: Readonly<Record<string, string>> = {
  campaign: 'times out and campaigns',
  stall: 'stalls and steps down',
  tick: 'gets a tick of its clock',
  propose: 'gets a write from a client',
  read: 'gets a read from a client',
  transfer: 'is asked to hand over to $',
  change: 'is asked to change the voters to $',
  unreachable: 'loses its connection to $',
  snapshotSent: 'hears that its snapshot has reached $',
  snapshotLost: 'hears that its snapshot for $ has failed',
  trim: 'takes a snapshot and trims its log',
  sync: 'syncs its oldest write',
  syncAll: 'syncs all its writes',
  apply: 'finishes applying',
  crash: 'crashes and starts again',
  restart: 'crashes and starts again, with its state machine intact',
};

/** The clients of m0 write a1 and a2, those of m1 write b1, and so on. */
export const WRITE_LETTERS = 'abcde';

export function placesOf(places: Places): number[] {
  return [...places].map(Number);
}

export function allPlaces({ members = 3 }: Pick<ExplorerScenario, 'members'>): Places {
  return '0123456789'.slice(0, members);
}

export function namesOf(places: Places | readonly number[]): string {
  return `m${[...places].join(', m')}`;
}

export function isLinkCut(
  { cutLinks = [] }: ExplorerScenario,
  { from, to }: Pick<SentMessage, 'from' | 'to'>,
): boolean {
  return cutLinks.includes(`${from}${to}`) || cutLinks.includes(`${to}${from}`);
}
