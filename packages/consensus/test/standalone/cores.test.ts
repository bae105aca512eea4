/** `synod/cores` with an owner that does only what the manual asks, over a bad network and disks that lose power. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMultiPaxos, createRaft, type LogEffect } from '../../src/standalone/cores.ts';
import { seededRandom } from '../harness/seeded-random.ts';

type Write = Extract<LogEffect, { kind: 'write' }>;
type Member = ReturnType<Owners['start']>;

class Owners {
  readonly members: Member[];
  readonly seen = { snapshots: 0, reads: 0 };
  /** The longest state of any member: all its commands, joined. */
  longest = '';
  private readonly network: { from: number; to: number; bytes: Uint8Array }[] = [];
  private readonly create: typeof createRaft;
  private readonly random: () => number;
  private cutOff = -1;

  constructor(create: typeof createRaft, seed: number) {
    this.create = create;
    this.random = seededRandom(seed);
    this.members = [0, 1, 2, 3].map((id) => this.start(id, []));
  }

  start(id: number, stored: Uint8Array[]) {
    const core = this.create({
      id,
      founders: [0, 1, 2],
      stored,
      random: this.random,
      electionTimeoutTicks: 4,
    });
    return { id, core, stored, unsynced: [] as Write[], state: '', reads: new Map<number, number>() };
  }

  turn(hasFaults: boolean): void {
    const below = (limit: number) => Math.floor(this.random() * limit);
    const member = this.members[below(4)]!;
    const { core } = member;
    if (below(8) === 0) core.tick();
    if (below(3) === 0) this.sync(member, below(8));
    for (let count = 0; count < 3; count++)
      for (const sent of this.network.splice(below(this.network.length), 1)) {
        if (hasFaults && (below(20) === 0 || sent.to === this.cutOff)) continue;
        if (hasFaults && below(20) === 0) this.network.push(sent);
        this.members[sent.to]!.core.receive(sent.from, sent.bytes);
      }
    if (hasFaults) {
      if (below(5) === 0) core.propose([Buffer.from(`${below(1000)} `)]);
      if (below(10) === 0) member.reads.set(core.read(), this.longest.length);
      if (below(300) === 0) this.cutOff = below(6);
      if (below(300) === 0) core.handOver(below(4));
      if (below(400) === 0)
        for (const { id, stored } of below(2) ? this.members : [member])
          this.members[id] = this.start(id, stored);
    }
    if (below(hasFaults ? 1000 : 10) === 0) core.changeMembers({ voters: [1, 2, 3], learners: [0] });
    for (const one of this.members) for (const effect of one.core.drain()) this.carryOut(one, effect);
  }

  private sync(member: Member, count: number): void {
    const writes = member.unsynced.splice(0, count);
    for (const { bytes, isCheckpoint } of writes) {
      if (isCheckpoint) member.stored = member.stored.filter(() => this.random() < 0.2);
      member.stored.push(bytes);
    }
    if (writes.length > 0) member.core.durable(writes.at(-1)!.ticket);
  }

  private carryOut(member: Member, effect: LogEffect): void {
    if (effect.kind === 'write') member.unsynced.push(effect);
    else if (effect.kind === 'send') {
      this.network.push({ from: member.id, ...effect });
      if (effect.isSnapshot) this.seen.snapshots++;
    } else if (effect.kind === 'restore') member.state = Buffer.from(effect.snapshot).toString();
    else if (effect.kind === 'apply') {
      member.state += Buffer.from(effect.command).toString();
      if (this.random() < 0.15) member.core.compact(effect.index, Buffer.from(member.state));
      if (member.state.startsWith(this.longest)) this.longest = member.state;
      assert.ok(this.longest.startsWith(member.state), 'members apply the same commands');
    } else if (effect.ok) {
      assert.ok(
        member.state.length >= member.reads.get(effect.token)!,
        'a read sees what was applied before it',
      );
      this.seen.reads++;
    }
  }
}

for (const create of [createRaft, createMultiPaxos]) {
  test(`${create.name}: members agree through power cuts, compaction and a change of members`, () => {
    const seen = { snapshots: 0, reads: 0 };
    for (let seed = 1; seed <= 20; seed++) {
      const owners = new Owners(create, seed);
      for (let turn = 0; turn < 7000; turn++) owners.turn(turn < 5000);
      for (const { state, core } of owners.members) {
        assert.equal(state, owners.longest, `seed ${seed}`);
        assert.deepEqual(core.status().voters, [1, 2, 3]);
      }
      seen.snapshots += owners.seen.snapshots;
      seen.reads += owners.seen.reads;
    }
    assert.ok(seen.snapshots > 20 && seen.reads > 200, JSON.stringify(seen));
  });
}
