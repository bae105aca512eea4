/** A cluster of `synod/consensus` from a release that knew only JSON is upgraded a member at a time. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as present from '@synod/library/replicate.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { eventually } from '@synod/network/test/until.ts';
import { EARLIER_RELEASES, earlierRelease } from '../../harness/earlier-release.ts';

/** Its state has a date, which JSON turns into a text. */
function counter(valueFormat?: 'exact') {
  let state = { sum: 0, since: new Date(0), types: {} as Record<string, true> };
  return {
    valueFormat,
    apply({ amount, at }: { amount: number; at: unknown }) {
      state.types[typeof at] = true;
      state.sum += amount;
      return state.sum;
    },
    read: () => [state.sum, ...Object.keys(state.types)],
    save: () => state,
    load: (saved: typeof state) => {
      if (valueFormat === undefined) assert.equal(typeof saved.since, 'string');
      state = saved;
    },
  };
}

for (const protocol of ['raft', 'paxos'] as const)
  test(`${protocol}: RM9 both releases exchange commands and states, and JSON's values stay until the program asks for others`, async (context) => {
    const { directory } = earlierRelease(EARLIER_RELEASES[8]);
    const earlier: typeof present = await import(
      join(directory, 'packages/server/src/replicated/replicate.ts')
    );
    const peers = Object.fromEntries(
      (await freePorts(3)).map((port, at) => [`m${at}`, `http://127.0.0.1:${port}`]),
    );
    const open = (at: number, { replicate }: typeof present, valueFormat?: 'exact') =>
      replicate(counter(valueFormat), {
        name: `m${at}`,
        peers,
        protocol,
        dataDirectory: join(directory, `m${at}`),
      });
    const members = await Promise.all([0, 1, 2].map((at) => open(at, earlier)));
    context.after(async () => {
      await Promise.all(members.map((member) => member.close()));
      rmSync(directory, { recursive: true });
    });
    const command = { amount: 1, at: new Date(0) };
    let sum = 0;
    /** Meanwhile the others trim their logs, so the member needs their state. */
    const restart = async (at: number, release: typeof present) => {
      await members[at]!.close();
      for (const end = sum + 16_000; sum < end; sum += 1_000)
        await Promise.all(Array.from({ length: 1_000 }, () => members[(at + 1) % 3]!.submit(command)));
      members[at] = await open(at, release);
      assert.deepEqual(await eventually('an answer', () => members[at]!.ask(null)), [sum, 'string']);
      assert.equal(await members[at].submit({ amount: 1, at: '' }), ++sum);
    };
    for (const member of members) assert.equal(await member.submit(command), ++sum);
    await restart(0, present);
    await restart(1, present);
    await restart(2, earlier);
    await assert.rejects(members[0]!.submit(command, { id: 'x' }), /this release of Synod .* missing at m2/);
    await restart(1, earlier);
    await restart(1, present);
    await restart(2, present);
    sum++;
    for (const member of members) assert.equal(await member.submit(command, { id: 'x' }), sum);
    await restart(0, present);
    for (const at of members.keys()) {
      await members[at]!.close();
      members[at] = await open(at, present, 'exact');
      assert.equal(await members[at].submit(command), ++sum);
      assert.deepEqual(await members[at].ask(null), [sum, 'string', ...(at === 2 ? ['object'] : [])]);
    }
    await members[0]!.close();
    await assert.rejects(open(0, earlier), /from a newer release/);
  });
