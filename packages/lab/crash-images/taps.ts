/** Notes what the replicas of this process write, apply and promise to their peers. Can also cut a replica off. */
import { Replica } from '@synod/consensus';
import type { PaxosMessage } from '@synod/consensus/paxos/messages.ts';
import type { RaftMessage } from '@synod/consensus/raft/messages.ts';
import { CoordinationMachine } from '@synod/coordination';
import { type Acknowledgement, entryText, type Note } from './recording.ts';

export function tapReplicas(note: (what: Note) => void, isCutOff: (member: string) => boolean): void {
  const replica = Replica.prototype;
  const [write, send, receive] = [replica['write'], replica['send'], replica.receive];
  const { apply } = CoordinationMachine.prototype;
  const started = new WeakSet<Replica>();
  const acknowledge = (by: Replica, what: Acknowledgement) =>
    note({ kind: 'acknowledged', member: by['core'].id, what });

  replica['write'] = function (ticket, records) {
    if (!started.has(this))
      acknowledge(this, { kind: 'incarnation', incarnation: this.status().incarnation });
    started.add(this);
    const entries = records.flatMap((record) => (record.kind === 'entry' ? [entryText(record.entry)] : []));
    note({ kind: 'written', entries });
    write.call(this, ticket, records);
  };
  replica['send'] = function (to, message) {
    const what = promiseIn(message as RaftMessage | PaxosMessage, to);
    if (what !== undefined) acknowledge(this, what);
    send.call(this, to, message);
  };
  replica.receive = function (from, lane, bytes) {
    if (!isCutOff(from) && !isCutOff(this['core'].id)) receive.call(this, from, lane, bytes);
  };
  CoordinationMachine.prototype.apply = function (entries) {
    note({ kind: 'committed', entries: entries.map(entryText) });
    apply.call(this, entries);
  };
}

function promiseIn(message: RaftMessage | PaxosMessage, candidate: string): Acknowledgement | undefined {
  switch (message.kind) {
    case 'voteResponse':
      return message.granted ? { kind: 'vote', epoch: message.term, candidate } : undefined;
    case 'promise':
      return { kind: 'vote', epoch: message.ballot, candidate };
    case 'appendResponse':
      return { kind: 'entries', first: 1, last: message.matchIndex };
    case 'accepted':
      return { kind: 'entries', first: message.first, last: message.last };
    default:
      return undefined;
  }
}
