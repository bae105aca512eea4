/** The figures that the overview and `synod top` both show, as text. */
import { bytesText, countText, decimalText, millisecondsText, percentText } from '../text/quantities.ts';
import { type ClusterGlance, type GlanceMember, highest, lagOf, leaderOf } from './glance.ts';

/** A ballot contains the tag of its owner. Under the title "Term", its size would suggest thousands of elections. */
export const EPOCH_TITLES = { raft: 'Term', paxos: 'Ballot' } as const;

export function clusterFigures(glance: ClusterGlance): Readonly<Record<string, string>> {
  const { members } = glance;
  const loads = members.flatMap(({ vitals }) => vitals?.load ?? []);
  const requests = loads.reduce((sum, load) => sum + load.requestsPerSecond, 0);
  return {
    Leader: leaderOf(glance)?.name ?? 'none',
    Members: `${members.filter(({ isReachable }) => isReachable).length} of ${members.length}`,
    'Requests/s': decimalText(loads.length === 0 ? undefined : requests),
    'Commits/s': decimalText(leaderOf(glance)?.vitals?.load?.commitsPerSecond),
    Keys: countText(highest(glance, ({ load }) => load?.keys)),
    Revision: countText(highest(glance, ({ revision }) => revision)),
  };
}

export const MEMBER_FIGURES: Readonly<
  Record<string, (member: GlanceMember, glance: ClusterGlance) => string>
> = {
  Lag: (member, glance) => countText(lagOf(member, glance)),
  Latency: ({ vitals }) => millisecondsText(vitals?.load?.latencyMs),
  Sync: ({ vitals }) => millisecondsText(vitals?.load?.syncMs),
  CPU: ({ vitals }) => percentText(vitals?.load?.processorShare),
  Memory: ({ vitals }) => bytesText(vitals?.load?.memoryBytes),
  Store: ({ vitals }) => bytesText(vitals?.storeBytesUsed),
};
