/** Stories of failures that every cluster meets. */
import { answer, applied, copies, cutBetween, hasNewLeader, put, type Story } from './story.ts';

export const NO_MAJORITY: Story = {
  name: 'no-majority',
  title: 'One failure too many',
  question: 'Five members survive two failures. What does the third one do?',
  setup: { protocol: 'raft', members: 5, seed: 2 },
  steps: [
    {
      text: 'Two of five members die. A client sets x to 1.',
      actions: [{ kind: 'kill', place: 2 }, { kind: 'kill', place: 3 }, put(0, 'x=1')],
      until: (cluster) => applied(cluster, 'x=1') === 3,
      outcome: 'The write is committed. Three of five are still a majority.',
    },
    {
      text: 'A third member dies, and a client sets x to 2.',
      actions: [{ kind: 'kill', place: 4 }, put(0, 'x=2')],
      until: (cluster) =>
        cluster.leader === undefined && copies(cluster, 'x=2') === 2 && answer(cluster) === 'waiting',
      outcome:
        'Two copies are too few, so the client waits. m0 heard no majority for an election timeout and stepped down.',
    },
    {
      text: 'Two clients read x at m1. One wants the newest value. The other accepts the local copy, however old.',
      actions: [
        { kind: 'get', place: 1, key: 'x' },
        { kind: 'peek', place: 1, key: 'x' },
      ],
      leastMs: 300,
      until: (cluster) => answer(cluster) === 'x=1' && answer(cluster, 1) === 'waiting',
      outcome:
        'Only the local read is answered. For all that m1 knows, the other three are alive and have a newer value.',
    },
    {
      text: 'One member comes back.',
      actions: [{ kind: 'start', place: 4 }],
      until: (cluster) =>
        applied(cluster, 'x=2') === 3 && answer(cluster, 2) === 'OK' && answer(cluster, 1) === 'x=2',
      outcome:
        'The three have elected a leader, the waiting write is committed, and the waiting read returns it.',
    },
  ],
  lesson:
    'Without a majority, a cluster stops rather than risk a wrong answer. Three members survive one failure, five survive two, and seven survive three.',
};

export const SPLIT: Story = {
  name: 'split',
  title: 'The network splits',
  question: 'Clients write on both sides. Which value wins?',
  setup: { protocol: 'raft', members: 5, seed: 2 },
  steps: [
    {
      text: 'The leader m0 and m1 lose their links to the other three. A client on the small side sets x to A.',
      actions: [...cutBetween([0, 1], [2, 3, 4]), put(0, 'x=A')],
      leastMs: 100,
      until: (cluster) => copies(cluster, 'x=A') === 2 && answer(cluster) === 'waiting',
      outcome: 'x=A is in two logs. It cannot reach a third, so it is not committed.',
    },
    {
      text: 'A client on the large side sets x to B.',
      actions: [put(3, 'x=B')],
      until: (cluster) =>
        hasNewLeader(cluster) && applied(cluster, 'x=B') === 3 && cluster.cell(0, 4)?.text === 'x=A',
      outcome: 'The three have elected a leader and committed x=B. The two sides now disagree about entry 4.',
    },
    {
      text: 'The network is repaired. Watch entry 4 of m0 and m1.',
      actions: [{ kind: 'heal' }],
      until: (cluster) => copies(cluster, 'x=B') === 5 && cluster.cell(0, 4)?.round === 2,
      outcome: 'The newer term has replaced their entry 4. All five logs now hold x=B.',
    },
    {
      text: 'The first client still waits, so m0 has handed its write to the new leader.',
      until: (cluster) => applied(cluster, 'x=A') === 5 && answer(cluster, 1) === 'OK',
      outcome:
        'x=A is committed after x=B, and only now does its client get an OK. Every member saw the same order.',
    },
  ],
  lesson:
    'At most one side has a majority, so at most one side commits. Logs may disagree, but a member applies only committed entries.',
};

export const BLACKOUT: Story = {
  name: 'blackout',
  title: 'The power fails everywhere',
  question: 'All members die just after a client got its OK. What is left?',
  setup: { protocol: 'both', members: 3, seed: 2 },
  steps: [
    {
      text: 'A client sets x to 1, on Raft and on Multi-Paxos.',
      actions: [put(0, 'x=1')],
      until: (cluster) => answer(cluster) === 'OK',
      outcome: 'Both clusters have answered OK, after one round trip.',
    },
    {
      text: 'A second write, y=2, reaches the leader. In that instant all machines lose power, and their disks lose everything that was not synced.',
      actions: [put(0, 'y=2'), { kind: 'blackout' }],
      leastMs: 100,
      until: (cluster) => answer(cluster) === 'connection lost' && copies(cluster, 'y=2') === 1,
      outcome: 'The second client got an error. Its write was only in the memory of m0 and on the wire.',
    },
    {
      text: 'The power returns. Each member reads its journal, and they elect a leader.',
      actions: [{ kind: 'heal' }],
      until: (cluster) =>
        cluster.leader !== undefined && applied(cluster, 'x=1') === 3 && copies(cluster, 'y=2') === 0,
      outcome: 'Every member has x=1. The write that was never acknowledged is gone.',
    },
  ],
  lesson:
    'A copy counts only after it is synced to a disk. That is why a slow disk makes a slow cluster, and why an OK survives a power cut.',
};

export const FAST_CLOCK: Story = {
  name: 'fast-clock',
  title: 'A clock runs wild',
  question: 'One member keeps thinking that the leader is dead. Can it do harm?',
  setup: { protocol: 'raft', members: 3, seed: 2 },
  steps: [
    {
      text: 'The clock of m2 starts to run twenty times too fast. Its election timer can now run out between two heartbeats.',
      actions: [{ kind: 'clock', place: 2, percent: 2_000 }],
      until: (cluster) => cluster.member(2).role === 'preCandidate',
      outcome: 'm2 has given up on a healthy leader.',
    },
    {
      text: 'A new term would depose m0. But m2 may start one only after a majority says that it would vote for m2. This is the pre-vote.',
      leastMs: 250,
      until: ({ members, flights, nowMs }) =>
        members.every(({ round }) => round === 1) &&
        flights.endingAfter(nowMs).some(({ isRefusal }) => isRefusal),
      outcome: 'The others know that the leader is alive, and refuse. The term is still 1.',
    },
    {
      text: 'A client sets x to 1 while m2 keeps trying.',
      actions: [put(0, 'x=1')],
      until: (cluster) => applied(cluster, 'x=1') === 3 && cluster.leader?.round === 1,
      outcome: 'The write is committed as usual, and even m2 has applied it.',
    },
  ],
  lesson:
    'Clocks decide when a member tries something, never what is committed. Pre-votes keep one confused follower from disturbing the rest.',
};
