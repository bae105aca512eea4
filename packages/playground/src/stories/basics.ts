/** Stories of how the protocols work. */
import { answer, applied, copies, hasNewLeader, put, type Story } from './story.ts';

export const ONE_WRITE: Story = {
  name: 'one-write',
  title: 'The life of a write',
  question: 'When may a cluster tell a client that its write is safe?',
  setup: { protocol: 'raft', members: 3, seed: 2 },
  steps: [
    {
      text: 'Three members keep copies of one log, and m0 leads them. A client asks m0 to set x to 1.',
      actions: [put(0, 'x=1')],
      leastMs: 14,
      until: (cluster) => copies(cluster, 'x=1') === 1 && answer(cluster) === 'waiting',
      outcome:
        'm0 has appended an entry and sent it out. The entry is dashed, because one copy is not safe. The client waits.',
    },
    {
      text: 'Each follower writes the entry to its disk before it answers. The leader counts the copies.',
      until: (cluster) => answer(cluster) === 'OK' && applied(cluster, 'x=1') === 1,
      outcome:
        'One answer was enough: two of three are a majority. The entry is committed, and the client has its OK.',
    },
    {
      text: 'The followers do not know yet that the entry is committed. The leader tells them.',
      until: (cluster) => applied(cluster, 'x=1') === 3,
      outcome: 'All three have applied the entry to their keys.',
    },
    {
      text: 'A client may ask any member. This one asks the follower m2 to set y to 2.',
      actions: [put(2, 'y=2')],
      until: (cluster, startMs) =>
        applied(cluster, 'x=1 y=2') === 3 && cluster.flights.wasSent('forward', startMs),
      outcome: 'm2 forwarded the write to the leader. The answer took four message delays instead of two.',
    },
  ],
  lesson:
    'A write is safe when the leader that appended it has it on the disks of a majority. Any two majorities share a member, so every later election meets a copy of it.',
};

export const LEADER_DIES: Story = {
  name: 'leader-dies',
  title: 'A leader dies',
  question: 'How do the others notice, and how do they agree on the next one?',
  setup: { protocol: 'raft', members: 5, seed: 2 },
  prelude: [put(0, 'x=1')],
  steps: [
    {
      text: 'Each heartbeat of the leader resets a timer in each follower. Now m0 loses power. Watch the timers fill the rings around the followers.',
      actions: [{ kind: 'kill', place: 0 }],
      until: ({ members }) => members.some(({ role }) => role === 'preCandidate'),
      outcome:
        'The first timer has run out. Timers have random lengths, so that members rarely campaign at once.',
    },
    {
      text: 'That member first asks whether it could win. If so, it starts a new term and asks for votes. Each member has one vote in a term.',
      until: ({ leader }) => leader?.round === 2,
      outcome:
        'Three votes of five have made a leader for term 2. It begins its term with an empty entry, the no-op.',
    },
    {
      text: 'A client sets y to 2 while m0 is still down.',
      actions: [put(2, 'y=2')],
      until: (cluster) => applied(cluster, 'x=1 y=2') === 4,
      outcome: 'Four members have both keys. The colour of an entry shows its term.',
    },
    {
      text: 'The old leader starts again, with the log on its disk.',
      actions: [{ kind: 'start', place: 0 }],
      until: (cluster) => applied(cluster, 'x=1 y=2') === 5 && cluster.leader?.round === 2,
      outcome: 'm0 follows the new leader and has caught up. Its return caused no election.',
    },
  ],
  lesson:
    'The death of a leader costs a pause, but no committed write. A member votes only for a candidate whose log is at least as new as its own.',
};

export const UNFINISHED_WRITE: Story = {
  name: 'unfinished-write',
  title: 'Paxos finishes what it finds',
  question: 'A leader dies in the middle of a write. Did the write happen?',
  setup: { protocol: 'paxos', members: 3, seed: 1 },
  steps: [
    {
      text: 'm0 leads with ballot 1, and asks the others to accept x=1. Its message to m2 is lost, and so is the answer of m1.',
      actions: [{ kind: 'cut', from: 0, to: 2 }, { kind: 'cut', from: 1, to: 0 }, put(0, 'x=1')],
      leastMs: 60,
      until: (cluster) => copies(cluster, 'x=1') === 2 && applied(cluster, 'x=1') === 0,
      outcome: 'A majority has accepted x=1, so the value is chosen. But no member knows that.',
    },
    {
      text: 'm0 dies. Another member starts phase 1: it asks a majority to promise a higher ballot, and to report what they have accepted.',
      actions: [{ kind: 'kill', place: 0 }],
      until: (cluster) => hasNewLeader(cluster) && answer(cluster) === 'connection lost',
      outcome:
        'The client got an error. The new leader has found one copy of x=1, and cannot tell whether it was chosen.',
    },
    {
      text: 'Only one choice is safe in phase 2: the leader proposes the same value again, with its own ballot.',
      until: (cluster) => applied(cluster, 'x=1') === 2,
      outcome: 'Both survivors have applied x=1. The write happened, although its client saw an error.',
    },
  ],
  lesson:
    'A new leader adopts, for each slot, the value with the highest ballot that phase 1 reports. For a client, a lost connection means “unknown”, not “failed”.',
};
