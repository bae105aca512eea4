/** The story of the observers' tree. */
import type { HandCluster } from '../engine/hand-cluster.ts';
import { answer, applied, put, type Story } from './story.ts';

const PLACES = [3, 4, 5, 6, 7, 8];

const childCount = ({ members }: HandCluster, place: number): number =>
  members.filter(({ parent, condition }) => parent === place && condition === 'up').length;

function copiesFromLeader({ flights }: HandCluster, sinceMs: number): number {
  return flights
    .endingAfter(sinceMs)
    .filter(
      ({ family, kind, from, sentMs }) =>
        family === 'write' && sentMs >= sinceMs && from === 0 && kind !== 'commitNotice',
    ).length;
}

export const OBSERVERS: Story = {
  name: 'observers',
  title: 'More readers, same leader',
  question: 'Every member makes writes dearer. How can a cluster have a thousand copies?',
  setup: { protocol: 'raft', members: 3, observers: PLACES.length, seed: 2 },
  steps: [
    {
      text: 'Six observers start. They never vote. Each looks for one parent: a follower or another observer. Here a parent takes two children; a real one takes 32.',
      actions: PLACES.map((place) => ({ kind: 'start', place })),
      until: (cluster) =>
        cluster.world.observers.every(({ life }) => life?.observers?.isEnrolled) &&
        [0, 1, 2].map((place) => childCount(cluster, place)).join() === '0,2,2' &&
        childCount(cluster, 4) > 0,
      outcome:
        'The observers form a tree, and each has enrolled in the log. None of them is linked to the leader.',
    },
    {
      text: 'A client sets x to 1. The three members commit the entry. Only then does it travel down the tree.',
      actions: [put(0, 'x=1')],
      until: (cluster, startMs) => applied(cluster, 'x=1') === 9 && copiesFromLeader(cluster, startMs) === 2,
      outcome: 'Nine machines have x=1. The leader sent the entry only twice, as it does without observers.',
    },
    {
      text: 'The parent m4 loses power. Meanwhile a client sets x to 2.',
      actions: [{ kind: 'kill', place: 4 }, put(0, 'x=2')],
      until: (cluster) => applied(cluster, 'x=2') === 8 && childCount(cluster, 4) === 0,
      outcome:
        'The write did not wait. After a second of silence the tree has closed the gap, and every running observer has x=2.',
    },
    {
      text: 'Now m8 is cut off. Its log stands still, which its watchers could take for a quiet cluster.',
      actions: [{ kind: 'isolate', place: 8 }, put(0, 'x=3')],
      until: (cluster) =>
        !cluster.member(8).hasLeader && cluster.stateOf(8) === 'x=2' && applied(cluster, 'x=3') === 7,
      outcome:
        'Its last word from the leader is three seconds old, so m8 reports no leader. Its clients know that they must go elsewhere.',
    },
    {
      text: 'A client asks m8 for x, and everything is repaired. An observer first asks its parent how much it must apply.',
      actions: [{ kind: 'get', place: 8, key: 'x' }, { kind: 'heal' }],
      until: (cluster) => answer(cluster) === 'x=3' && applied(cluster, 'x=3') === 9,
      outcome: 'm8 answered only when it had caught up: x=3. The read was as fresh as one at the leader.',
    },
  ],
  lesson:
    'Only deciding needs a majority. A committed entry never changes, so anyone may pass it on. But a copy must notice when it is no longer fed.',
};
