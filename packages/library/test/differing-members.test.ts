/** Members never differ silently: versions prevent it, and comparisons find the rest. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { eventually, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { tally } from '../src/machine/comparison.ts';
import { clusterOf, sums } from './machines.ts';

const secondVersion = () => ({
  ...sums(2),
  machineVersion: 2,
  versionNeeded: (command: unknown) => (command === 'scale' ? 2 : 1),
});

describe('members with different machines', { concurrency: true }, () => {
  for (const protocol of PROTOCOLS) {
    test(`${protocol}: RM1 a member that throws on a new command gives no wrong answer, and names the index`, async (context) => {
      const newer = sums(2);
      const apply = context.mock.method(newer, 'apply');
      const { members, reopen } = await clusterOf(context, protocol, [newer, sums(2), sums(1)]);
      const old = members[2]!;
      await old.submit(1);
      await Promise.all(
        [old.submit('scale'), old.submit(1)].map((call) => assert.rejects(call, { code: 'OUTCOME_UNKNOWN' })),
      );
      await assert.rejects(old.ask(null, { stale: true }), /differs/);
      assert.equal(await members[0]!.ask(null), 101);
      const { index } = apply.mock.calls[1]!.arguments[1]!;
      assert.match(await old.failed, new RegExp(`the result of the command at index ${index}\\.`));
      const upgraded = await reopen(2, sums(2));
      assert.equal(await eventually('an answer', () => upgraded.ask(null)), 101);
    });

    test(`${protocol}: RM2 a command waits until all members have its version, and no member goes back`, async (context) => {
      const { members, reopen } = await clusterOf(context, protocol, [
        secondVersion(),
        secondVersion(),
        sums(1),
      ]);
      await members[0]!.submit(1);
      await assert.rejects(members[2]!.submit('scale'), RangeError);
      await assert.rejects(
        members[0]!.submit('scale'),
        /needs `machineVersion` 2 at all members, and it is missing at m2/,
      );
      await members[2]!.close();
      await members[0]!.submit(0);
      const [scaled] = await Promise.all([members[0]!.submit('scale'), reopen(2, secondVersion())]);
      assert.equal(scaled, 100);
      assert.match(
        await (await reopen(2, sums(1))).failed,
        /reached `machineVersion` 2, and this member has 1/,
      );
    });

    test(`${protocol}: RM3 a leader whose state differs under equal results fetches the majority's state`, async (context) => {
      const machines = [sums(), sums(), sums()];
      const silent = machines.map((machine) => ({
        ...machine,
        apply: (command: unknown) => void machine.apply(command),
      }));
      const { members } = await clusterOf(context, protocol, silent, { whenDiffers: 'fetch' });
      await members[0]!.submit(1);
      const leader = Number(members[0]!.leader!.slice(1));
      machines[leader]!.sum += 50;
      await members[(leader + 1) % 3]!.submit(1);
      await until(() => machines.every(({ sum }) => sum === 2));
      assert.equal(await eventually('an answer', () => members[leader]!.ask(null)), 2);
    });

    test(`${protocol}: RM3 two members that differ both wait until the third decides`, async (context) => {
      const { members, reopen } = await clusterOf(context, protocol, [sums(2), sums(1), sums(2)]);
      await members[2]!.submit(1);
      await members[2]!.close();
      await members[0]!.submit('scale');
      for (const member of members.slice(0, 2))
        await until(async () =>
          /other voters must decide/.test(await member.ask(null, { stale: true }).then(String, String)),
        );
      await reopen(2, sums(2));
      assert.match(await members[1]!.failed, /differs/);
      assert.equal(await members[0]!.ask(null), 100);
    });

    test(`${protocol}: RM4 a replay with other results stops one member, but not all`, async (context) => {
      const doubling = (machine = sums()) => ({
        ...machine,
        apply: (command: unknown) => machine.apply(typeof command === 'number' ? 2 * command : command),
      });
      const { members, reopen } = await clusterOf(context, protocol, [sums(), sums(), sums()]);
      await members[0]!.submit(1);
      // The answer to a command that throws comes after a verdict.
      await assert.rejects(members[0]!.submit('unknown'), RangeError);
      for (const member of members) await member.close();
      for (const at of [0, 1, 2]) await reopen(at, doubling());
      for (const member of members) assert.equal(await eventually('an answer', () => member.ask(null)), 2);
      await assert.rejects((await reopen(2, sums())).ask(null), /differs|contradicts/);
    });
  }
});

test('RM3 a verdict has only what a majority knows, and a tie needs every voter', () => {
  const verdictOf = (voters: number, ...lists: number[][]) => {
    const reports = lists.map((list) => ({
      index: 9,
      outcomes: Uint32Array.from(list),
      digest: 0,
      isDigestWhole: true,
      deviation: undefined,
    }));
    const result = tally(reports, voters, false);
    return result.kind === 'verdict' ? [...result.report.outcomes] : result.kind;
  };
  assert.equal(verdictOf(3, [5]), 'incomplete');
  assert.equal(verdictOf(3, [5], [6]), 'dispute');
  assert.deepEqual(verdictOf(3, [5], [6], [6]), [6]);
  assert.deepEqual(verdictOf(3, [5], [6], [7]), [5]);
  assert.deepEqual(verdictOf(3, [4, 5, 6], [0, 6]), [0, 0, 6]);
});

test('RM11 a digest counts only if a majority has it, and differing digests wait for the other voters', () => {
  const verdictOf = (digests: number[], isOverdue = false) => {
    const common = {
      index: 9,
      outcomes: Uint32Array.of(5),
      digest: 0,
      isDigestWhole: true,
      deviation: undefined,
    };
    const result = tally(
      digests.map((graphDigest) => ({ ...common, graphDigest })),
      3,
      isOverdue,
    );
    if (result.kind !== 'verdict') return result.kind;
    return result.isSplit ? 'split' : result.report.graphDigest;
  };
  assert.equal(verdictOf([7, 7]), 7);
  assert.equal(verdictOf([7, 0]), 0);
  assert.equal(verdictOf([7, 8]), 'incomplete');
  assert.equal(verdictOf([7, 8], true), 'split');
  assert.equal(verdictOf([7, 8, 8]), 8);
  assert.equal(verdictOf([7, 8, 9]), 'split');
});
