/** RM11: a digest stops a member only if it can be trusted. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import type { ReplicatedState } from '../src/replicate.ts';
import { clusterOf } from './machines.ts';

/** Its results do not show its state. */
function noting(note: () => unknown, loaded = (saved: number[]) => saved) {
  const machine = {
    list: [] as number[],
    apply: (item: unknown) => void machine.list.push(item as number),
    read: () => machine.list.length,
    save: (): unknown => ({ list: machine.list, note: note() }),
    load(saved: unknown) {
      machine.list = loaded((saved as { list: number[] }).list);
    },
  };
  return machine;
}

/** A start does not test the `load` of so much. */
const LARGE = Array.from({ length: 24 }, () => Buffer.alloc(256 * 1024));

type Member = ReplicatedState<unknown, unknown, unknown, number>;

async function goesOnAfter(warning: RegExp, warned: Member, members: Member[]): Promise<void> {
  await until(`the warning ${warning}`, async () => {
    await members[0]!.submit(1).catch(() => undefined);
    return warned.status().warnings.some((line) => warning.test(line));
  });
  await members[0]!.submit(1);
  const answers = await Promise.all(members.map((member) => member.ask(null)));
  assert.equal(new Set(answers).size, 1);
}

describe('digests', { concurrency: true }, () => {
  for (const protocol of PROTOCOLS) {
    test(`${protocol}: a time stamp in seconds stops no member`, async (context) => {
      const stamp = () => Math.floor(Date.now() / 1_000);
      const machines = [noting(() => 0), noting(() => 0), noting(stamp)];
      const { members } = await clusterOf(context, protocol, machines);
      await goesOnAfter(/as a time stamp does/, members[2]!, members);
    });

    test(`${protocol}: digests without a majority stop no member, also while a voter is down`, async (context) => {
      const machines = [0, 1, 2].map((name) => noting(() => name));
      const { members } = await clusterOf(context, protocol, machines);
      await members[2]!.close();
      await goesOnAfter(/no digest has a majority/, members[1]!, members.slice(0, 2));
    });

    for (const [size, ballast] of Object.entries({ small: [], large: LARGE }))
      test(`${protocol}: a \`load\` that tidies up a ${size} state stops no member`, async (context) => {
        const sorted = (list: number[]) => list.sort();
        const machine = () =>
          Object.assign(
            noting(() => ballast, sorted),
            { list: [2, 1] },
          );
        const { members, reopen } = await clusterOf(context, protocol, [0, 1, 2].map(machine));
        await goesOnAfter(/may not give back the state/, await reopen(2, machine()), members);
      });

    test(`${protocol}: a member that restarts with other code is found in a large state`, async (context) => {
      const machine = () => noting(() => LARGE);
      const { members, reopen } = await clusterOf(context, protocol, [0, 1, 2].map(machine));
      const other = machine();
      const odd = await reopen(2, Object.assign(other, { apply: () => void other.list.push(2) }));
      await until('a failure', async () => {
        await members[0]!.submit(1).catch(() => undefined);
        return odd.status().failure?.kind === 'differs';
      });
    });

    test(`${protocol}: one differing digest stops no member, and a lasting difference in a cycle does`, async (context) => {
      let slips = 0;
      const ring = () => {
        const link = { next: {} };
        link.next = link;
        return link;
      };
      const odd = noting(() => (slips-- > 0 ? 'slip' : ring()));
      const { members } = await clusterOf(context, protocol, [noting(ring), noting(ring), odd]);
      for (const member of members) await member.submit(1);
      slips = 1;
      await until('a doubt', async () => {
        if (slips > 0) await members[0]!.submit(1);
        return members[2]!.status().doubt !== undefined;
      });
      assert.equal(await members[2]!.ask(null), odd.list.length);
      odd.list[0] = 2;
      await members[0]!.submit(1);
      assert.match(await members[2]!.failed, /differs from the others in the state at index/);
    });
  }
});
