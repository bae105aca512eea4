/** Members of release 0.11 and of this one compare their results and states in one cluster of `synod/consensus`. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import * as present from '@synod/library/replicate.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { eventually } from '@synod/network/test/until.ts';
import { EARLIER_RELEASES, earlierRelease } from '../../harness/earlier-release.ts';

/** Its private field is a cache, which `load` need not restore. */
class Guest {
  #label: string | undefined;
  number = 0;
  get label() {
    this.#label ??= `guest ${this.number}`;
    return this.#label;
  }
}

function hotel(hasCycles: boolean) {
  const guestOf = (number: number) => Object.assign(new Guest(), { number });
  const machine = {
    state: { last: guestOf(0), notes: 0, bookings: new Map<number, object>() },
    apply(number: number) {
      const { state } = machine;
      const booking = {
        at: new Date(number),
        tags: new Set([number]),
        hotel: hasCycles ? state : Buffer.of(1),
      };
      state.bookings.set(number % 5, booking);
      state.last = guestOf(number);
      return number % 2 === 0 ? booking : undefined;
    },
    read: () => machine.state.last.label,
    save: () => machine.state,
    load(saved: { last: Guest; notes: number; bookings: Map<number, object> }) {
      machine.state = Object.assign(saved, { last: guestOf(saved.last.number) });
    },
  };
  return machine;
}

async function earlierCluster(context: TestContext, protocol: 'raft' | 'paxos', hasCycles: boolean) {
  const { directory } = earlierRelease(EARLIER_RELEASES[11]);
  const earlier: typeof present = await import(
    join(directory, 'packages/server/src/replicated/replicate.ts')
  );
  const peers = Object.fromEntries(
    (await freePorts(3)).map((port, at) => [`m${at}`, `http://127.0.0.1:${port}`]),
  );
  const alarms: string[] = [];
  const note = (line: string) => /differ|changed|contradict|not saved/.test(line) && alarms.push(line);
  const logger = { info: () => undefined, warn: note, error: note };
  const machines = [0, 1, 2].map(() => hotel(hasCycles));
  const open = (at: number, { replicate }: typeof present) =>
    replicate(machines[at]!, {
      name: `m${at}`,
      peers,
      protocol,
      logger,
      dataDirectory: join(directory, `m${at}`),
    });
  const members = await Promise.all([0, 1, 2].map((at) => open(at, earlier)));
  context.after(async () => {
    await Promise.all(members.map((member) => member.close()));
    rmSync(directory, { recursive: true });
  });
  let count = 0;
  /** Every member leads once, for some comparisons. */
  const work = async () => {
    for (const [at, member] of members.entries()) {
      await eventually('a hand-over', async () => {
        await (members.find(({ isLeader }) => isLeader) ?? assert.fail()).handOver(`m${at}`);
        return member.isLeader;
      });
      for (const end = count + 4; count < end; await delay(100)) await member.submit(++count);
    }
    for (const member of members) assert.equal(await member.ask(null), `guest ${count}`);
  };
  const restart = async (at: number, release: typeof present) => {
    await members[at]!.close();
    members[at] = await open(at, release);
    await work();
  };
  return { earlier, directory, members, machines, alarms, open, restart };
}

for (const protocol of ['raft', 'paxos'] as const) {
  for (const hasCycles of [false, true])
    test(`${protocol}: no false alarm on the way up and back, ${hasCycles ? 'with' : 'without'} cycles`, async (context) => {
      const { earlier, members, alarms, restart } = await earlierCluster(context, protocol, hasCycles);
      for (let round = 0; round < 11; round++)
        await Promise.all(Array.from({ length: 1_000 }, () => members[0]!.submit(1)));
      for (const release of [present, earlier]) for (const at of [0, 1, 2]) await restart(at, release);
      assert.deepEqual(alarms, []);
    });

  test(`${protocol}: a program with a private cache keeps its backups, and the first class ends the way back`, async (context) => {
    const { earlier, directory, members, machines, open, restart } = await earlierCluster(
      context,
      protocol,
      false,
    );
    const restoreFrom = join(directory, 'backup');
    for (const at of [0, 1, 2]) await restart(at, present);
    await members[0]!.backup(restoreFrom);

    const save = ({ number }: Guest) => number;
    const load = (number: number) => Object.assign(new Guest(), { number });
    for (const at of [0, 1, 2]) {
      Object.assign(machines[at]!, { valueClasses: { Guest: { type: Guest, save, load } } });
      await restart(at, present);
    }
    await members[0]!.backup(restoreFrom);
    const alone = { name: 'r', peers: { r: 'http://127.0.0.1:0' }, dataDirectory: join(directory, 'r') };
    await assert.rejects(
      earlier.replicate(hotel(false), { ...alone, restoreFrom }),
      /format 4.*newer release/,
    );
    await members[2]!.close();
    members[2] = await open(2, earlier);
    assert.match(await members[2].failed, /from a newer release/);
  });

  for (const odd of [0, 2])
    test(`${protocol}: a member of ${odd === 0 ? 'this' : 'the earlier'} release that differs is still found`, async (context) => {
      const { members, machines, restart } = await earlierCluster(context, protocol, false);
      await members[0]!.submit(1);
      await restart(0, present);
      machines[odd]!.state.notes++;
      await members[1]!.submit(1);
      assert.match(await members[odd]!.failed, /differs from the others in the state/);
    });
}
