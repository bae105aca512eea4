/** Paxos's terms in transcripts: how its ballots, records and messages are printed, and its own commands. */

import type { PaxosMessage } from '../../src/paxos/messages.ts';
import { FIRST_PROBE_SLOT } from '../../src/paxos/messages.ts';
import type { PaxosCore } from '../../src/paxos/paxos-core.ts';
import { decodeHardState } from '../../src/paxos/state.ts';
import { ballotTag } from '../../src/paxos/transitions.ts';
import type { Entry } from '../../src/vocabulary/entry.ts';
import { forEachParcel, type Run, type TranscriptProtocol } from '../harness/cluster-transcript.ts';
import { idOf, nameOf } from '../harness/member-names.ts';
import { memberIn, picks, thereAre } from '../harness/transcript-words.ts';
import { describeEntry, type Wording } from '../harness/wording.ts';
import { Cluster } from './cluster.ts';

const PAXOS_SPEECH: Wording = {
  epoch: ballotName,
  epochTitle: 'ballot',
  inEpoch: (ballot) => `at ${ballotName(ballot)}`,
  decided: (index) => `chosen up to ${index}`,
  snapshot: ({ index }) => `up to ${index}`,
  hardState: (state) => {
    const { promised, owner, chosenUpTo } = decodeHardState(state);
    const whom = owner === undefined ? '' : ` to ${nameOf(owner)}`;
    return `promised ${ballotName(promised)}${whom}, chosen up to ${chosenUpTo}`;
  },
  holds: ({ matchIndex }) => `holds up to ${matchIndex}`,
  message: (message) => describeMessage(message as PaxosMessage),
};

export const PAXOS_TRANSCRIPTS: TranscriptProtocol<PaxosCore> = {
  newCluster: (options) => new Cluster(options),
  wording: PAXOS_SPEECH,
  hidden: ['poll', 'pollReply'],
  words: {
    stand,
    slots: ({ cluster, out }, [who]) => {
      const { slots, commitIndex } = cluster.member(memberIn(who)).core.state;
      out.push(`trimmed ${slots.trimmedIndex}, chosen up to ${commitIndex}`);
      for (let slot = slots.trimmedIndex + 1; slot <= slots.lastIndex; slot++) {
        const entry = slots.at(slot);
        out.push(entry === undefined ? `${slot} is empty` : describeEntry(ballotName, entry));
      }
    },
    /** Prints polls and their answers from here on. */
    polls: ({ hidden }) => hidden.clear(),
  },
};

/** Runs a whole polling round with all answers, without printing it, up to its end. */
function stand(run: Run<PaxosCore>, [who, ...words]: readonly string[]): void {
  const { cluster } = run;
  const id = memberIn(who);
  const isThere = thereAre(words);
  run.silent = true;
  const { poll } = cluster.member(id).core.state;
  while (poll.elapsedTicks < poll.deadlineTicks) {
    cluster.step(id, { kind: 'tick' });
    for (const kind of ['poll', 'pollReply'])
      forEachParcel(run, picks([kind]), (at) => {
        const { from, to } = cluster.network[at]!;
        if (isThere(from) && isThere(to)) cluster.deliver(at);
        else cluster.drop(at);
      });
  }
  run.silent = false;
  cluster.step(id, { kind: 'tick' });
}

/** Owners of tags, for a few starts of each member. */
const TAGS = new Map<number, string>();
for (let name = 1; name <= 9; name++)
  for (let life = 1; life <= 4; life++) TAGS.set(ballotTag(idOf(name), life), 'abcdefghi'[name - 1]!);

/** Prints a ballot as its round and the letter of its owner, since the tag itself is only a number. */
function ballotName(ballot: number): string {
  if (ballot === 0) return 'no ballot';
  const round = Math.floor(ballot / 2 ** 16);
  const owner = TAGS.get(ballot % 2 ** 16);
  return `${round}.${owner ?? '?'}`;
}

/** A message in Paxos's terms. */
function describeMessage(message: PaxosMessage): string {
  const { kind } = message;
  const entries = (list: readonly Entry[]): string =>
    `[${list.map((entry) => describeEntry(ballotName, entry)).join(', ')}]`;
  switch (kind) {
    case 'poll':
      return kind;
    case 'pollReply': {
      const mood = message.content ? 'content' : 'not content';
      return `${kind} ${ballotName(message.ballot)} ${mood}, chosen up to ${message.chosenUpTo}`;
    }
    case 'prepare':
      if (message.from >= FIRST_PROBE_SLOT)
        return `${kind} ${ballotName(message.ballot)} as probe ${message.from - FIRST_PROBE_SLOT}`;
      return `${kind} ${ballotName(message.ballot)} from ${message.from}`;
    case 'promise': {
      if (message.from >= FIRST_PROBE_SLOT)
        return `${kind} ${ballotName(message.ballot)} to probe ${message.from - FIRST_PROBE_SLOT}`;
      const unknown = message.unknown.map(({ first, last }) => ` unknown ${first}-${last}`).join('');
      const end = message.more ? `up to ${message.upTo}, more` : 'whole';
      return `${kind} ${ballotName(message.ballot)} from ${message.from} ${end}, chosen up to ${message.chosenUpTo} ${entries(message.entries)}${unknown}`;
    }
    case 'refused':
      return `${kind} ${ballotName(message.ballot)}, promised ${ballotName(message.promised)}`;
    case 'accept':
      return `${kind} ${ballotName(message.ballot)} commit ${message.commitIndex} ${entries(message.entries)}`;
    case 'accepted':
      return `${kind} ${ballotName(message.ballot)} ${message.first}-${message.last}`;
    case 'heartbeat':
      return `${kind} ${ballotName(message.ballot)} commit ${message.commitIndex} round ${message.readRound}`;
    case 'heartbeatReply':
      return `${kind} ${ballotName(message.ballot)} round ${message.readRound}`;
    case 'commitNotice':
      return `${kind} ${ballotName(message.ballot)} commit ${message.commitIndex}`;
    case 'learnRequest':
      return `${kind} from ${message.from}`;
    case 'learnResponse':
      return `${kind} ${entries(message.entries)} chosen up to ${message.chosenUpTo}`;
    case 'learnTrimmed':
      return `${kind} ${message.trimmedIndex}`;
    case 'installSnapshot':
      return `${kind} up to ${message.meta.index}`;
    case 'timeoutNow':
      return `${kind} ${ballotName(message.ballot)}`;
    case 'readRequest':
      return `${kind} request ${message.request}`;
    case 'readResponse':
      return `${kind} request ${message.request} at ${message.readIndex}`;
  }
}
