/** Each call of `synod/cores`, with an owner whose network and disks do what the test says. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createMultiPaxos,
  createRaft,
  type LogCore,
  type LogEffect,
  SynodAcceptor,
  SynodProposer,
} from '../../src/standalone/cores.ts';
import { encodeWrite } from '../../src/standalone/stored-writes.ts';
import { seededRandom } from '../harness/seeded-random.ts';

type EffectOf<Kind> = Extract<LogEffect, { kind: Kind }>;

const TIMEOUT_TICKS = 6;
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

/** Members 0 to 2. Writes are durable at once, and member 0 leads. */
class Trio {
  readonly cores: LogCore[];
  /** By member: all its effects. */
  readonly effects: LogEffect[][] = [[], [], []];
  isLost = (_from: number, _send: EffectOf<'send'>): boolean => false;
  private readonly create: typeof createRaft;

  constructor(create: typeof createRaft) {
    this.create = create;
    this.cores = [0, 1, 2].map((id) => this.start(id, []));
    this.tick(3 * TIMEOUT_TICKS);
    assert.equal(this.cores[1]!.status().leader, 0);
  }

  get leader(): LogCore {
    return this.cores[0]!;
  }

  start(id: number, writes: readonly EffectOf<'write'>[], electionTimeoutTicks = TIMEOUT_TICKS): LogCore {
    const stored = writes.map(({ bytes }) => bytes);
    return this.create({
      id,
      founders: [0, 1, 2],
      stored,
      random: () => id / 3,
      electionTimeoutTicks,
    });
  }

  of<Kind extends LogEffect['kind']>(id: number, kind: Kind): EffectOf<Kind>[] {
    return this.effects[id]!.filter((effect): effect is EffectOf<Kind> => effect.kind === kind);
  }

  /** What a member's state and clients have got. */
  story(id: number): string[] {
    return this.effects[id]!.flatMap((effect) => {
      if (effect.kind === 'apply') return text(effect.command);
      if (effect.kind === 'restore') return `restore ${text(effect.snapshot)}`;
      return effect.kind === 'read' ? `read ${effect.ok}` : [];
    });
  }

  settle(): void {
    for (const [id, core] of this.cores.entries()) {
      const effects = core.drain();
      this.effects[id]!.push(...effects);
      for (const effect of effects) {
        if (effect.kind === 'write') core.durable(effect.ticket);
        if (effect.kind === 'send' && !this.isLost(id, effect))
          this.cores[effect.to]!.receive(id, effect.bytes);
      }
      if (effects.length > 0) this.settle();
    }
  }

  tick(count: number): void {
    for (let tick = 0; tick < count; tick++)
      for (const core of this.cores) {
        core.tick();
        this.settle();
      }
  }

  commit(command: string): void {
    assert.equal(this.leader.propose([Buffer.from(command)]), undefined);
    this.tick(2);
  }

  /** A member replaces its whole log by a snapshot. */
  compact(id: number, snapshot: string): void {
    this.cores[id]!.compact(this.of(id, 'apply').at(-1)!.index, Buffer.from(snapshot));
    this.settle();
  }

  /** Member 2 is cut off and misses a command, which the others replace by a snapshot. */
  leaveBehind(): void {
    this.isLost = (_from, { to }) => to === 2;
    this.commit('a');
    for (const id of [0, 1]) this.compact(id, 'A');
  }
}

for (const [protocol, create] of [
  ['raft', createRaft],
  ['paxos', createMultiPaxos],
] as const) {
  test(`${create.name}: every member applies the commands and nothing else, and an empty list is no proposal`, () => {
    const trio = new Trio(create);
    assert.equal(trio.cores[1]!.propose([]), undefined);
    trio.commit('a');
    assert.deepEqual(
      [0, 1, 2].map((id) => trio.story(id)),
      [['a'], ['a'], ['a']],
    );
    assert.ok(trio.of(0, 'send').every(({ isSnapshot }) => !isSnapshot));
  });

  test(`${create.name}: an acknowledgement waits until its own write is durable`, () => {
    const trio = new Trio(create);
    const follower = trio.cores[1]!;
    for (const command of ['a', 'b']) {
      trio.leader.propose([Buffer.from(command)]);
      for (const effect of trio.leader.drain())
        if (effect.kind === 'send' && effect.to === 1) follower.receive(0, effect.bytes);
    }
    const writes = follower.drain() as EffectOf<'write'>[];
    assert.deepEqual(
      writes.map(({ kind }) => kind),
      ['write', 'write'],
    );
    for (const { ticket } of writes) {
      follower.durable(ticket);
      assert.deepEqual(
        follower.drain().map(({ kind }) => kind),
        ['send'],
      );
    }
  });

  test(`${create.name}: a read ends after the commands before it, and fails without a leader`, () => {
    const trio = new Trio(create);
    trio.isLost = (_from, { to, bytes }) => to === 2 && text(bytes).includes('tea');
    trio.commit('tea');
    trio.cores[2]!.read();
    trio.settle();
    assert.deepEqual(trio.story(2), []);
    trio.isLost = () => false;
    trio.tick(2 * TIMEOUT_TICKS);
    assert.deepEqual(trio.story(2), ['tea', 'read true']);
    const alone = trio.start(1, []);
    assert.equal(alone.status().leader, undefined);
    const token = alone.read();
    assert.deepEqual(alone.drain().at(-1), { kind: 'read', token, ok: false });
  });

  test(`${create.name}: a member starts from its last checkpoint, whichever earlier writes are left`, () => {
    const trio = new Trio(create);
    for (const command of ['a', 'b']) trio.commit(command);
    const { index } = trio.of(1, 'apply')[0]!;
    for (const snapshot of ['A', 'ignored']) trio.cores[1]!.compact(index, Buffer.from(snapshot));
    trio.settle();
    const writes = trio.of(1, 'write');
    assert.deepEqual(
      writes.filter(({ isCheckpoint }) => isCheckpoint),
      [writes[0], writes.at(-1)],
    );
    trio.cores[1] = trio.start(1, [writes[1]!, writes.at(-1)!]);
    assert.ok(trio.cores[1].status().logBytes > 0);
    trio.effects[1] = [];
    trio.tick(TIMEOUT_TICKS);
    assert.deepEqual(trio.story(1), ['restore A', 'b']);
    assert.ok(trio.of(1, 'write').every(({ isCheckpoint }) => !isCheckpoint));
  });

  test(`${create.name}: a checkpoint keeps the epoch for which the member has voted`, () => {
    const trio = new Trio(create);
    trio.commit('a');
    trio.leader.handOver(2);
    trio.tick(TIMEOUT_TICKS);
    trio.compact(1, 'A');
    const { epoch, leader } = trio.cores[1]!.status();
    assert.deepEqual([leader, trio.start(1, trio.of(1, 'write').slice(-1)).status().epoch], [2, epoch]);
  });

  test(`${create.name}: a member that lags gets a snapshot, and stores it as a checkpoint`, () => {
    const trio = new Trio(create);
    trio.leaveBehind();
    trio.leader.handOver(1);
    trio.tick(TIMEOUT_TICKS);
    trio.isLost = () => false;
    trio.cores[1]!.propose([Buffer.from('b')]);
    trio.tick(2 * TIMEOUT_TICKS);
    assert.deepEqual(trio.story(2), ['restore A', 'b']);
    const writes = trio.of(2, 'write');
    const restarted = trio.start(2, [writes.findLast(({ isCheckpoint }) => isCheckpoint)!]);
    const [first] = restarted.drain();
    assert.equal(first?.kind === 'restore' && text(first.snapshot), 'A');
    assert.equal(restarted.status().epoch, trio.cores[2]!.status().epoch);
  });

  test(`${create.name}: a lost snapshot is sent again, at most once in an election timeout`, () => {
    const trio = new Trio(create);
    trio.leaveBehind();
    // The network also repeats each request for it.
    trio.isLost = (from, { to, bytes, isSnapshot }) => {
      for (let copy = 0; from === 2 && copy < 5; copy++) trio.cores[to]!.receive(from, bytes);
      return isSnapshot;
    };
    trio.tick(10 * TIMEOUT_TICKS);
    const count = trio.of(0, 'send').filter(({ isSnapshot }) => isSnapshot).length;
    assert.ok(count >= 2 && count <= 10, `${count} snapshots`);
  });

  test(`${create.name}: a member that has missed a command, but not the next, can compact`, () => {
    const trio = new Trio(create);
    trio.isLost = (_from, { to, bytes }) => to === 2 && text(bytes).includes('tea');
    for (const command of ['a', 'tea', 'b']) trio.commit(command);
    trio.compact(2, 'A');
    trio.cores[2] = trio.start(2, trio.of(2, 'write'));
    trio.isLost = () => false;
    trio.tick(2 * TIMEOUT_TICKS);
    assert.deepEqual(trio.story(2), ['a', 'restore A', 'tea', 'b']);
  });

  test(`${create.name}: a member gives up a silent leader after the election timeout that it was given`, () => {
    const leaderAfterSilence = (electionTimeoutTicks: number) => {
      const trio = new Trio(create);
      const core = trio.start(1, trio.of(1, 'write'), electionTimeoutTicks);
      trio.cores[1] = core;
      trio.tick(1);
      assert.equal(core.status().leader, 0);
      for (let tick = 0; tick < 8; tick++) core.tick();
      return core.status().leader;
    };
    assert.deepEqual([2, 100].map(leaderAfterSilence), [undefined, 0]);
  });

  test(`${create.name}: only the leader changes the members, one change at a time`, () => {
    const trio = new Trio(create);
    const wanted = { voters: [0, 1], learners: [2] };
    assert.equal(trio.cores[1]!.changeMembers(wanted), 'notLeader');
    assert.equal(trio.leader.changeMembers(wanted), undefined);
    assert.equal(trio.leader.changeMembers({ voters: [0], learners: [] }), 'busy');
    trio.tick(TIMEOUT_TICKS);
    const { voters, learners, isChangingMembers } = trio.leader.status();
    assert.deepEqual([{ voters, learners }, isChangingMembers], [wanted, false]);
    assert.equal(trio.leader.changeMembers(wanted), undefined);
  });

  test(`${create.name}: wrong storage and wrong arguments are refused`, () => {
    const options = { id: 7, founders: [7], stored: [] as Uint8Array[], random: seededRandom(1) };
    const { stored } = options;
    const core = create(options);
    assert.equal(core.propose([Uint8Array.of(1)]), 'notLeader');
    while (stored.length < 4) {
      core.tick();
      core.propose([new Uint8Array(0)]);
      for (const effect of core.drain().filter((one) => one.kind === 'write')) {
        stored.push(effect.bytes);
        core.durable(effect.ticket);
      }
    }
    assert.deepEqual(create({ ...options, founders: [1] }).status().voters, [7]);
    assert.throws(() => create({ ...options, id: 8 }), /belongs to member 7/);
    assert.throws(
      () => (create === createRaft ? createMultiPaxos : createRaft)(options),
      /belongs to member 7/,
    );
    assert.throws(() => create({ ...options, stored: stored.toSpliced(1, 1) }), /write 2 is missing/);
    assert.throws(() => create({ ...options, stored: stored.toReversed() }), /comes after/);
    assert.throws(() => create({ ...options, stored: [stored[0]!.subarray(0, -1)] }), /whole and in order/);
    assert.throws(() => create({ ...options, id: 'a' as never }), /whole number/);
    assert.throws(() => create({ ...options, electionTimeoutTicks: 1 }), /from 2/);
    assert.throws(() => create({ ...options, electionTimeoutTicks: 2.5 }), /from 2/);
    assert.throws(() => create({ ...options, random: 0.5 as never }), /`random` must be a function/);
    assert.throws(() => create({ ...options, founders: [] }), /at least one member/);
    assert.throws(() => create({ ...options, stored: undefined as never }), /at its first start/);
    assert.throws(() => create({ ...options, stored: [stored[0]!, stored[0]!] }), /comes after/);
    assert.throws(() => create({ ...options, stored: [stored[0]!.with(0, 99)] }), /format 99/);
    const ofJournal = encodeWrite(
      { protocol, id: 7 },
      1,
      [{ kind: 'boot', incarnation: 1 } as never],
      Uint8Array.of(),
    );
    assert.throws(() => create({ ...options, stored: [ofJournal] }), /record of kind boot/);
    assert.throws(() => core.propose(Uint8Array.of(1) as never), /must be a Uint8Array/);
    assert.throws(() => core.compact(99, Uint8Array.of()), /not applied/);
    assert.throws(() => core.durable(99), /no write has/);
    assert.throws(() => core.changeMembers({ voters: [], learners: [] }), /at least one voter/);
    assert.throws(() => core.changeMembers({ voters: [7], learners: [7] }), /both voter and learner/);
    assert.throws(() => core.compact(0.5, Uint8Array.of()), /not applied/);
    assert.throws(() => core.handOver(-1), /whole number/);
    assert.throws(() => core.receive(1, Uint8Array.of(9)), {
      name: 'MalformedBytes',
      message: new RegExp(`no message of ${protocol}`),
    });
  });
}

test('P2 a restarted proposer of a single decree proposes nothing at the ballot of its earlier life', () => {
  const first = new SynodProposer({ proposer: 1, acceptorCount: 1, wish: 'tea' });
  const promise = new SynodAcceptor().receivePrepare(first.prepare())!;
  assert.equal(first.receivePromise(0, promise)?.value, 'tea');
  const restarted = new SynodProposer({ proposer: 1, acceptorCount: 1, wish: 'coffee' });
  restarted.round = first.round;
  assert.equal(restarted.receivePromise(0, promise), undefined);
});
