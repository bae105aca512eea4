/** Compares voters as leaders, from their reports: by reach, health, rank, and then the way to a quorum (W5). */
import { type MemberId, majoritySize } from '@synod/consensus';
import { contactOf, hears, type VoterReport } from './voter-report.ts';

/** In what one voter is clearly better than another, in the order of importance. */
export const ADVANTAGES = ['reach', 'hindrance', 'disk', 'stalls', 'rank', 'distance'] as const;
export type Advantage = (typeof ADVANTAGES)[number];

export interface Merit extends Omit<VoterReport, 'peers'> {
  /** The voters that it exchanges messages with, itself included. */
  readonly reach: number;
  /** The round trip to the farthest member of its nearest majority. Undefined: not measured. */
  readonly quorumMs: number | undefined;
}

/** A time is clearly longer than another if it exceeds both a multiple of it and a sum with it. Noise passes neither. */
interface Margin {
  readonly ratio: number;
  readonly ms: number;
}

const DISK: Margin = { ratio: 10, ms: 100 };
const STALLS: Margin = { ratio: 5, ms: 200 };
const DISTANCE: Margin = { ratio: 1.5, ms: 20 };

/** The merits of the voters that have a report. */
export function meritsOf(voters: readonly MemberId[], reports: readonly VoterReport[]): Merit[] {
  // A voter that nobody hears is down or runs an earlier release. Only the links tell which.
  const silent = voters.filter((voter) => !reports.some((report) => hears(report, voter)));
  return reports
    .filter(({ id }) => voters.includes(id))
    .map((report) => {
      const reached = voters.flatMap((voter) => {
        const link = contactOf(report, voter);
        return link?.contact === 'mutual' || (link?.contact === 'linked' && silent.includes(voter))
          ? link
          : [];
      });
      const roundTrips = [0, ...reached.flatMap(({ roundTripMs }) => roundTripMs ?? [])];
      const { id, rank, hindrance, syncMs, stallMs } = report;
      const quorumMs = ofMajority(roundTrips, voters.length);
      return { id, rank, hindrance, syncMs, stallMs, reach: 1 + reached.length, quorumMs };
    });
}

export function mayLead({ rank, hindrance }: Pick<Merit, 'rank' | 'hindrance'>): boolean {
  return rank > 0 && hindrance === undefined;
}

/** In what `rival` is clearly better than `leader`. Undefined: in nothing, or it is worse in something that counts more. */
export function advantageOf(rival: Merit, leader: Merit): Advantage | undefined {
  if (!mayLead(rival) || rival.reach < leader.reach) return undefined;
  if (rival.reach > leader.reach) return 'reach';
  if (leader.hindrance !== undefined) return 'hindrance';
  // Half the margin disqualifies. So a member whose health is near the margin does not win the lead back by its rank.
  if (exceeds(2 * rival.syncMs, leader.syncMs, DISK) || exceeds(2 * rival.stallMs, leader.stallMs, STALLS))
    return undefined;
  if (exceeds(leader.syncMs, rival.syncMs, DISK)) return 'disk';
  if (exceeds(leader.stallMs, rival.stallMs, STALLS)) return 'stalls';
  if (rival.rank !== leader.rank) return rival.rank > leader.rank ? 'rank' : undefined;
  if (leader.quorumMs === undefined || rival.quorumMs === undefined) return undefined;
  // The round trips of a busy leader include its own delay, which would move with the lead.
  return exceeds(leader.quorumMs - leader.stallMs, rival.quorumMs, DISTANCE) ? 'distance' : undefined;
}

/** The first of these voters that no later one is clearly better than. */
export function bestOf(merits: readonly Merit[]): Merit | undefined {
  let best: Merit | undefined;
  for (const merit of merits) if (best === undefined || advantageOf(merit, best) !== undefined) best = merit;
  return best;
}

/** The time in which a majority of the voters sync, if `own` is clearly slower. */
export function fasterQuorumSyncMs(
  own: VoterReport,
  others: readonly VoterReport[],
  voterCount: number,
): number | undefined {
  const quorumMs = ofMajority(
    others.map(({ syncMs }) => syncMs),
    voterCount,
  );
  return quorumMs !== undefined && exceeds(own.syncMs, quorumMs, DISK) ? quorumMs : undefined;
}

function exceeds(longMs: number, shortMs: number, { ratio, ms }: Margin): boolean {
  return longMs > ratio * shortMs && longMs > shortMs + ms;
}

/** The longest time among the fastest majority. */
function ofMajority(times: readonly number[], voterCount: number): number | undefined {
  return [...times].sort((a, b) => a - b)[majoritySize(voterCount) - 1];
}
