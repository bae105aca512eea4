// Single-decree Paxos chooses one value. The second proposer reaches another majority, and still ends with the first one's value.
import { SynodAcceptor, SynodLearner, SynodProposer } from 'synod/cores';

const acceptors = [new SynodAcceptor(), new SynodAcceptor(), new SynodAcceptor()];

function propose(number: number, wish: string, reachable: number[]): string | undefined {
  const proposer = new SynodProposer({ proposer: number, acceptorCount: acceptors.length, wish });
  const learner = new SynodLearner(acceptors.length);
  const prepare = proposer.prepare(); // Store proposer.round before you send this.
  for (const from of reachable) {
    const promise = acceptors[from]!.receivePrepare(prepare); // Store `promised` before you answer.
    const accept = promise && proposer.receivePromise(from, promise);
    if (accept === undefined) continue;
    for (const to of reachable) {
      const accepted = acceptors[to]!.receiveAccept(accept); // Store `promised` and `accepted` before you answer.
      if (accepted !== undefined) learner.receiveAccepted(to, accepted);
    }
  }
  return learner.chosen;
}

console.log(`wished tea, chosen: ${propose(1, 'tea', [0, 1])}`);
console.log(`wished coffee, chosen: ${propose(2, 'coffee', [1, 2])}`);
