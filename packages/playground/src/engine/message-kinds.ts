/** Every kind of message, with its colour's family and its meaning in the sender's words. */
import type { Lane } from '@synod/consensus';
import type { FeedMessage } from '@synod/consensus/observer/messages.ts';
import type { PaxosMessageKind } from '@synod/consensus/paxos/messages.ts';
import type { RaftMessageKind } from '@synod/consensus/raft/messages.ts';

export type ShownMessageKind =
  | RaftMessageKind
  | PaxosMessageKind
  | FeedMessage['kind']
  | Exclude<Lane, 'consensus' | 'feed'>;
export type MessageFamily = 'routine' | 'election' | 'write' | 'read' | 'catch-up';

export interface MessageMeaning {
  readonly family: MessageFamily;
  readonly isAnswer: boolean;
  readonly says: string;
}

const asks = (family: MessageFamily, says: string): MessageMeaning => ({ family, isAnswer: false, says });
const answers = (family: MessageFamily, says: string): MessageMeaning => ({ family, isAnswer: true, says });

export const MESSAGE_MEANINGS: Readonly<Record<ShownMessageKind, MessageMeaning>> = {
  heartbeat: asks('routine', 'I still lead.'),
  heartbeatResponse: answers('routine', 'I still follow you.'),
  heartbeatReply: answers('routine', 'I still follow you.'),
  poll: asks('routine', 'Do you see a working leader?'),
  pollReply: answers('routine', 'This is what I see.'),
  call: asks('routine', 'This concerns our services, not the log.'),
  preVoteRequest: asks('election', 'Would you vote for me?'),
  preVoteResponse: answers('election', 'I would vote for you.'),
  voteRequest: asks('election', 'Vote for me in this term.'),
  voteResponse: answers('election', 'You have my vote.'),
  prepare: asks('election', 'Promise to refuse lower ballots.'),
  promise: answers('election', 'I promise. This is what I have accepted.'),
  refused: answers('election', 'I have promised a higher ballot.'),
  newerTerm: answers('election', 'Your term is over.'),
  timeoutNow: asks('election', 'Take over from me.'),
  forward: asks('write', 'A client gave me this write.'),
  append: asks('write', 'Add this to your log.'),
  appendResponse: answers('write', 'It is on my disk.'),
  appendRejected: answers('write', 'My log does not match. Start earlier.'),
  accept: asks('write', 'Accept these values for these slots.'),
  accepted: answers('write', 'They are on my disk.'),
  commitNotice: asks('write', 'A majority has it. Apply it.'),
  readRequest: asks('read', 'How much must I apply before I answer a read?'),
  readResponse: answers('read', 'Apply up to this entry.'),
  pullRequest: asks('catch-up', 'Send me the entries that I lack.'),
  pullResponse: answers('catch-up', 'Here are the entries.'),
  pullSnapshot: answers('catch-up', 'Start from this snapshot.'),
  learnRequest: asks('catch-up', 'Which values were chosen?'),
  learnResponse: answers('catch-up', 'These values were chosen.'),
  learnTrimmed: answers('catch-up', 'You need a snapshot.'),
  installSnapshot: asks('catch-up', 'Start from this snapshot.'),
  snapshot: asks('catch-up', 'This belongs to the transfer of a snapshot.'),
  seek: asks('routine', 'Can you be my parent?'),
  offer: answers('routine', 'This is my room, and these are my children.'),
  refusal: answers('catch-up', 'I cannot feed you.'),
  leave: asks('catch-up', 'You are no longer my parent.'),
  follow: asks('routine', 'Feed me. My log ends here.'),
  word: answers('routine', 'This is what I know of the leader.'),
  entries: asks('write', 'These entries are committed.'),
  read: asks('read', 'How much must I apply before I answer a read?'),
  readable: answers('read', 'Apply up to this entry.'),
};

export const EMPTY_APPEND = asks('routine', 'Does your log reach this far?');
