/** Stories of partial failures and late messages. */
import { bothWays } from '../engine/action.ts';
import type { HandCluster } from '../engine/hand-cluster.ts';
import { answer, applied, copies, cutBetween, hasNewLeader, put, type Story } from './story.ts';

/** The time that the newest request took. NaN while it waits. */
const tookMs = ({ client }: HandCluster): number => client.requests.at(-1)?.tookMs ?? Number.NaN;

export const FAR_LEADER: Story = {
  name: 'far-leader',
  title: 'The leader is far away',
  question: 'Nothing has failed, but every write crosses an ocean. Who notices?',
  setup: { protocol: 'both', members: 3, seed: 2 },
  idleSpeed: 0.7,
  steps: [
    {
      text: 'Every message to or from the leader m0 now takes 150 ms longer. A client asks m1 to set x to 1.',
      actions: [{ kind: 'far', place: 0 }, put(1, 'x=1')],
      until: (cluster) => answer(cluster) === 'OK' && tookMs(cluster) > 700,
      outcome:
        'The write took more than 700 ms: to the leader, out to a majority, back to the leader, and back to m1.',
    },
    {
      text: 'The heartbeats still arrive, so no timer runs out. But each member measures its round trips, and reports them to the leader once a second.',
      until: (cluster) => hasNewLeader(cluster) && cluster.member(0).role === 'follower',
      outcome:
        'Another member was clearly nearer to a majority for ten seconds, so m0 has handed over to it.',
    },
    {
      text: 'The client asks m1 to set x to 2.',
      actions: [put(1, 'x=2')],
      until: (cluster) => answer(cluster) === 'OK' && tookMs(cluster) < 200,
      outcome: 'This write took less than 200 ms. m1 and m2 are a majority, and do not wait for m0.',
    },
    {
      text: 'm0 stays a member, and gets every write a little later.',
      until: (cluster) => applied(cluster, 'x=2') === 3,
      outcome: 'All three agree that x is 2.',
    },
  ],
  lesson:
    'An election finds a member that may lead, not the best one. A far follower slows only its own clients, but a far leader slows every write, so leaders give way to better members.',
};

export const ONE_WAY_LINKS: Story = {
  name: 'one-way-links',
  title: 'One-way links',
  question: 'The leader can speak but not hear. How does the cluster replace it?',
  setup: { protocol: 'both', members: 3, seed: 2 },
  steps: [
    {
      text: 'A firewall drops everything that is sent to the leader m0. What m0 sends still arrives. A client asks m1 to set x to 1.',
      actions: [{ kind: 'cut', from: 1, to: 0 }, { kind: 'cut', from: 2, to: 0 }, put(1, 'x=1')],
      leastMs: 300,
      until: (cluster) => cluster.leader?.place === 0 && answer(cluster) === 'waiting',
      outcome: 'The heartbeats arrive, so m0 looks healthy. But it can commit nothing, and the client waits.',
    },
    {
      text: 'In Raft, heartbeats keep the followers quiet, so the leader itself must notice that no majority answers. In Multi-Paxos, all members poll each other, and only answers count.',
      until: (cluster) => cluster.member(0).role !== 'leader',
      outcome: 'm0 has stepped down in both clusters.',
    },
    {
      text: 'm1 and m2 still hear each other, and they are a majority.',
      until: (cluster) => hasNewLeader(cluster) && answer(cluster) === 'OK',
      outcome: 'One of them leads. m1 has proposed the write again, and the client has its OK.',
    },
  ],
  lesson:
    'A heartbeat proves only one direction of a link. A leader must keep proving that it hears a majority, or it could block a healthy cluster forever.',
};

export const STALE_LEADER: Story = {
  name: 'stale-leader',
  title: 'Why Paxos lets a stale member lead',
  question: 'Only one member reaches a majority, and its log is behind.',
  setup: { protocol: 'both', members: 5, seed: 18 },
  steps: [
    {
      text: 'm2 is cut off while clients write x and y.',
      actions: [{ kind: 'isolate', place: 2 }, put(0, 'x=1'), put(0, 'y=2')],
      until: (cluster) => applied(cluster, 'x=1 y=2') === 4 && copies(cluster, 'x=1') === 4,
      outcome: 'm2 lacks two committed writes.',
    },
    {
      text: 'The leader dies, and the links change: now the other three reach only m2. No other member can gather a majority. Watch how m2 gets what it lacks.',
      actions: [
        { kind: 'kill', place: 0 },
        ...[1, 3, 4].flatMap((other) => bothWays('mend', [2, other])),
        ...cutBetween([1], [3, 4]),
        ...cutBetween([3], [4]),
      ],
      until: ({ leader, protocol, flights }, startMs) =>
        leader?.place === 2 &&
        flights.wasSent(protocol === 'raft' ? 'pullResponse' : 'learnResponse', startMs),
      outcome:
        'm2 leads in both. In Raft it was refused for its old log, pulled the entries, and asked again. In Multi-Paxos it fetched the chosen values as soon as a peer mentioned them, and no member judged its log.',
    },
    {
      text: 'A client sets x to 3.',
      actions: [put(2, 'x=3')],
      until: (cluster) => applied(cluster, 'x=3 y=2') === 4,
      outcome: 'Both clusters work again, and y=2 is still there.',
    },
  ],
  lesson:
    'Raft elects a member that has the data. Paxos elects any member, because phase 1 reveals whatever it still lacks. The Raft of the paper would have no leader here: the pull is Synod’s addition.',
};

export const STALE_READ: Story = {
  name: 'stale-read',
  title: 'The stale read that etcd had for years',
  question: 'A paused leader wakes up, and an old message tells it that it still leads.',
  setup: { protocol: 'stale-read', members: 3, seed: 2 },
  prelude: [put(0, 'x=1')],
  steps: [
    {
      text: 'Before a leader answers a read, a majority must confirm that it still leads. The first cluster has a planted bug: it counts old confirmations too. Now the links to m0 become slow.',
      actions: [
        { kind: 'slow', from: 1, to: 0 },
        { kind: 'slow', from: 2, to: 0 },
      ],
      leastMs: 300,
      until: ({ flights, nowMs }) =>
        flights.endingAfter(nowMs + 2_000).some(({ kind }) => kind === 'heartbeatResponse'),
      outcome: 'Some answers to heartbeats are stuck on their way. Each says “I still follow you”.',
    },
    {
      text: 'The virtual machine of m0 is paused. Its clock nearly stops too, so m0 will not notice the gap.',
      actions: [
        { kind: 'pause', place: 0 },
        { kind: 'clock', place: 0, percent: 10 },
      ],
      leastMs: 2_200,
      until: (cluster) => hasNewLeader(cluster) && cluster.member(0).role === 'leader',
      outcome: 'The others have elected a new leader. m0 still believes that it leads.',
    },
    {
      text: 'A client asks m1 to set x to 2.',
      actions: [put(1, 'x=2')],
      leastMs: 400,
      until: (cluster) => answer(cluster) === 'OK' && cluster.stateOf(0) === 'x=1',
      outcome: 'x=2 is committed and acknowledged. In the copy of m0, x is still 1.',
    },
    {
      text: 'm0 wakes up, and a client asks it for the newest value of x. Then the old answers arrive.',
      actions: [
        { kind: 'resume', place: 0 },
        { kind: 'clock', place: 0, percent: 100 },
        { kind: 'get', place: 0, key: 'x' },
      ],
      leastMs: 450,
      until: (cluster) => answer(cluster) === (cluster.hasPlantedBug ? 'x=1' : 'waiting'),
      outcome:
        'With the bug, m0 answers x=1, although x=2 was acknowledged before. Without it, m0 sees that the answers belong to an earlier round, and waits.',
    },
    {
      text: 'The links recover.',
      actions: [{ kind: 'heal' }],
      until: (cluster) =>
        applied(cluster, 'x=2') === 3 && answer(cluster) === (cluster.hasPlantedBug ? 'x=1' : 'x=2'),
      outcome: 'm0 follows the new leader, and the read that waited returns x=2.',
    },
  ],
  lesson:
    'A confirmation must be younger than the read that it confirms. From 2021 to 2026, etcd retried a slow read under the same identifier, so late answers to the first try could release newer reads. The planted bug is a simpler one of the same kind; etcd’s needed a rarer order of messages, and is fixed.',
  sources: [
    { title: 'etcd adds the retry, 2021', url: 'https://github.com/etcd-io/etcd/pull/12780' },
    { title: 'The report and its analysis', url: 'https://github.com/etcd-io/etcd/issues/20418' },
    { title: 'The fix, 2026', url: 'https://github.com/etcd-io/etcd/pull/21399' },
  ],
};
