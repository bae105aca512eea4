// Three members of Raft add numbers, and one of them restarts. Arrays stand in for the disks, and calls for the network.
import { createRaft } from 'synod/cores';

const founders = [0, 1, 2];
const members = founders.map((id) => start(id, []));

function start(id: number, stored: Uint8Array[]) {
  return { id, stored, sum: 0, core: createRaft({ id, founders, stored, random: Math.random }) };
}

function carryOut(member: ReturnType<typeof start>): boolean {
  const effects = member.core.drain();
  for (const effect of effects) {
    if (effect.kind === 'write') {
      member.stored.push(effect.bytes); // With a file: append, then sync.
      member.core.durable(effect.ticket);
    } else if (effect.kind === 'send') members[effect.to]!.core.receive(member.id, effect.bytes);
    else if (effect.kind === 'apply') member.sum += effect.command[0]!;
  }
  return effects.length > 0;
}

function tickUntil(isDone: () => boolean): void {
  while (!isDone()) {
    for (const { core } of members) core.tick();
    while (members.some(carryOut));
  }
}

// Only the leader takes commands.
tickUntil(() =>
  members.some(({ core }) => core.propose([Uint8Array.of(40), Uint8Array.of(2)]) === undefined),
);
tickUntil(() => members.every(({ sum }) => sum > 0));
console.log(`sums: ${members.map(({ sum }) => sum)}`);

members[0] = start(0, members[0]!.stored);
tickUntil(() => members[0]!.sum > 0);
console.log(`after a restart: ${members[0].sum}`);
