/** What operators can choose about this protocol. */
import type { AuthenticationOptions } from '../rights/authentication.ts';
import type { LoginOptions } from '../rights/login-users.ts';

export interface ZooKeeperSettings extends AuthenticationOptions, LoginOptions {
  readonly listenUrls: readonly string[];
  /** The unit of session timeouts. */
  readonly tickTimeMs: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** The largest frame, and so about the largest data of a znode. */
  readonly frameBytesMax: number;
  /** Infinity: no limit but those of the member. */
  readonly connectionsPerAddressMax: number;
  /** Whether there are znodes with a TTL. */
  readonly extendedTypes: boolean;
  /** Whether hard quotas refuse writes. */
  readonly enforcesQuotas: boolean;
  readonly reconfigEnabled: boolean;
  /** Whether every read waits for a quorum round, and so shows every write that was answered before it. */
  readonly linearizableReads: boolean;
  /** Whether clients that accept it are served without a leader, if they only read. */
  readonly readOnlyMode: boolean;
  /** Clients must prove an identity of one of these schemes. Empty: they need none. */
  readonly requiredSchemes: readonly string[];
  /** The four-letter words that are answered. */
  readonly allowedWords: ReadonlySet<string> | 'all';
  /** The AdminServer's address and the path of its pages; undefined: there is none. */
  readonly admin?: { readonly url: string; readonly path: string };
}

/** A session must outlive an election, which takes this many election timeouts. */
const ELECTION_TIMEOUTS_A_SESSION = 1.5;

export function shortestSessionMs(electionTimeoutMs: number): number {
  return Math.ceil(ELECTION_TIMEOUTS_A_SESSION * electionTimeoutMs);
}
