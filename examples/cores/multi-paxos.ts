// Two members of Multi-Paxos write a text and compact their logs. The third starts late, gets a snapshot, and serves a linearizable read.
import { createMultiPaxos, type LogCore, type LogEffect } from 'synod/cores';

const encode = (text: string) => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

class Member {
  readonly id: number;
  readonly core: LogCore;
  stored: Uint8Array[] = [];
  text = '';
  answer: string | undefined;

  constructor(id: number) {
    this.id = id;
    this.core = createMultiPaxos({ id, founders: [0, 1, 2], stored: this.stored, random: Math.random });
  }

  carryOut(effect: LogEffect): void {
    switch (effect.kind) {
      case 'write':
        if (effect.isCheckpoint) this.stored = [effect.bytes];
        else this.stored.push(effect.bytes);
        this.core.durable(effect.ticket);
        break;
      case 'send':
        members[effect.to]?.core.receive(this.id, effect.bytes);
        break;
      case 'apply':
        this.text += decode(effect.command);
        this.core.compact(effect.index, encode(this.text)); // A real program waits until status().logBytes is large.
        break;
      case 'restore':
        this.text = decode(effect.snapshot);
        console.log(`member ${this.id} got a snapshot`);
        break;
      case 'read':
        if (effect.ok) this.answer = this.text;
        else this.core.read();
    }
  }
}

function runUntil(isDone: () => boolean): void {
  for (let turn = 0; !isDone(); turn++)
    for (const member of members) {
      if (turn % 10 === 0) member.core.tick();
      for (const effect of member.core.drain()) member.carryOut(effect);
    }
}

const members = [new Member(0), new Member(1)];
runUntil(() =>
  members.some(({ core }) => core.propose(['part-time ', 'parliament'].map(encode)) === undefined),
);
runUntil(() => members.every(({ text }) => text.endsWith('parliament')));

const late = new Member(2);
members.push(late);
late.core.read();
runUntil(() => late.answer !== undefined);
console.log(`member 2 reads: ${late.answer}`);
