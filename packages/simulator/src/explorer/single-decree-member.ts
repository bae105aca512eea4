/** A production acceptor, proposer and learner of single-decree Paxos. The learner hears of its own proposer's ballots. */
import {
  type SynodAccept,
  type SynodAccepted,
  SynodAcceptor,
  SynodLearner,
  type SynodPrepare,
  type SynodPromise,
  SynodProposer,
} from '@synod/consensus/paxos/synod.ts';
import {
  allPlaces,
  type ExploredMember,
  type ExplorerSetup,
  type MemberMove,
  type MemberView,
  type MoveOutcome,
  placesOf,
  WRITE_LETTERS,
} from './model.ts';

type Message = SynodPrepare | SynodPromise | SynodAccept | SynodAccepted;

export class SingleDecreeMember implements ExploredMember {
  private readonly place: number;
  private readonly places: number[];
  private readonly acceptor = new SynodAcceptor();
  private proposer!: SynodProposer;
  private learner!: SynodLearner;
  private lives = 0;

  constructor({ scenario }: ExplorerSetup, place: number) {
    this.place = place;
    this.places = placesOf(allPlaces(scenario));
    this.start(0);
  }

  move(move: MemberMove, outcome?: MoveOutcome): void {
    const { acceptor, proposer, learner, place, places } = this;
    const send = (receivers: number[], message: Message | undefined): void => {
      if (message !== undefined)
        outcome?.sent.push(...receivers.map((to) => ({ from: place, to, message, text: describe(message) })));
    };
    if (move === 'crash') this.start(proposer.round);
    else if (typeof move === 'string')
      send(places, proposer.prepare(move === 'heal' ? acceptor.promised : undefined));
    else {
      const message = move.message as Message;
      if (message.kind === 'prepare') send([move.from], acceptor.receivePrepare(message));
      if (message.kind === 'promise') send(places, proposer.receivePromise(move.from, message));
      if (message.kind === 'accept') send([move.from], acceptor.receiveAccept(message));
      if (message.kind !== 'accepted') return;
      const before = learner.chosen;
      learner.receiveAccepted(move.from, message);
      if (learner.chosen === before) return;
      const quorums = [{ places, size: Math.ceil(places.length / 2) }];
      outcome?.claims.push({ kind: 'commits', index: 1, value: learner.chosen!, quorums });
      outcome?.events.push(`m${place} learns ${learner.chosen}`);
    }
  }

  can(): boolean {
    return true;
  }

  chores(): string[] {
    return [];
  }

  view(): MemberView {
    const { promised, accepted } = this.acceptor;
    const applied = this.learner.chosen === undefined ? [] : [this.learner.chosen];
    return {
      role: 'follower',
      round: promised?.round ?? 0,
      readRound: 0,
      commitIndex: applied[0] === accepted?.value ? applied.length : 0,
      trimmedIndex: 0,
      log: [accepted && { value: accepted.value, round: accepted.ballot.round }],
      disk: accepted ? [accepted.value] : [],
      chosenOnDisk: 0,
      applied,
    };
  }

  contents() {
    return { ...this, durableTicket: 0 };
  }

  healedWith(): number[] | undefined {
    return this.learner.chosen === undefined ? undefined : this.places;
  }

  /** The acceptor and the proposer's round survive a crash. Each life wishes for another value. */
  private start(round: number): void {
    const acceptorCount = this.places.length;
    const wish = `${WRITE_LETTERS[this.place]}${++this.lives}`;
    this.proposer = new SynodProposer({ proposer: this.place, acceptorCount, wish });
    this.proposer.round = round;
    this.learner = new SynodLearner(acceptorCount);
  }
}

function describe(message: Message): string {
  const at = ({ ballot }: Pick<Message, 'ballot'>): string => `ballot ${ballot.round}.${ballot.proposer}`;
  const head = `${message.kind}: ${at(message)}`;
  if (message.kind === 'promise' && message.accepted)
    return `${head}, accepted ${message.accepted.value} at ${at(message.accepted)}`;
  return 'value' in message ? `${head}, value ${message.value}` : head;
}
