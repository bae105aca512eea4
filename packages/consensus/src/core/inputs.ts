/** Everything that can happen to a consensus core. It has no clock, no randomness and no I/O of its own. */
import type { MembershipChange } from '../vocabulary/membership.ts';
import type { LogIndex, MemberId, Ticket } from '../vocabulary/numbers.ts';
import type { PeerMessage } from './messages.ts';
import type { Patience } from './timeouts.ts';

export type Input =
  /** A peer's message, decoded by the core's own codec. */
  | { readonly kind: 'message'; readonly from: MemberId; readonly message: PeerMessage }
  /** One tick has passed; this is the only source of time. The owner handles all received messages first (pitfall 37). */
  | { readonly kind: 'tick'; readonly patience?: Patience | undefined }
  /** Commands to append, in order: everything submitted in one turn. The core answers with `rejected` or not at all. */
  | { readonly kind: 'propose'; readonly payloads: readonly Uint8Array[] }
  /**
   * One batch of linearizable reads. The owner's token names it; tokens rise and are never reused while the process
   * lives. Any replica answers with `readable` or `readFailed`.
   */
  | { readonly kind: 'read'; readonly token: number }
  | { readonly kind: 'changeMembership'; readonly change: MembershipChange }
  /** Transfer leadership. The leader gives up after an election timeout. */
  | { readonly kind: 'transferLeadership'; readonly to: MemberId }
  /** This write and every earlier one would survive a power cut. */
  | { readonly kind: 'durable'; readonly ticket: Ticket }
  /** The state machine holds everything up to `index`. */
  | { readonly kind: 'applied'; readonly index: LogIndex }
  /** The owner no longer needs the log up to `index`, because the state machine holds it durably. Never above `applied`. */
  | { readonly kind: 'trim'; readonly index: LogIndex }
  /**
   * A snapshot transfer requested by `sendSnapshot` ended. `index` is that of the snapshot, or 0 if the transfer
   * failed.
   */
  | { readonly kind: 'snapshotSent'; readonly to: MemberId; readonly index: LogIndex }
  /** The connection to a peer broke. Messages in flight may be lost. */
  | { readonly kind: 'unreachable'; readonly peer: MemberId }
  /**
   * The event loop or the disk stalled, so this replica may have lost its leadership. A leader steps down; a follower
   * restarts its election timer.
   */
  | { readonly kind: 'stalled' };

export type InputOf<Kind extends Input['kind']> = Extract<Input, { kind: Kind }>;

/** The handler of each input in one protocol. `State` is the protocol's whole state. */
export type InputHandlers<State> = {
  readonly [Kind in Input['kind']]: (state: State, input: InputOf<Kind>) => void;
};

/**
 * Calls the handler for an input. The cast is needed because the type system cannot see that the kind selects the
 * matching handler.
 */
export function handleInput<State>(handlers: InputHandlers<State>, state: State, input: Input): void {
  const handle = handlers[input.kind] as (state: State, input: Input) => void;
  handle(state, input);
}
