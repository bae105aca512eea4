/** Runs the queue of docs/use/replicated-order.md as it stands there. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { persistently } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { OutcomeUnknownError } from '@synod/sdk/errors.ts';
import type { SubmitOptions } from '../src/machine-member.ts';
import { clusterOf } from './machines.ts';

interface Submitter {
  submit(commands: unknown, options: SubmitOptions): Promise<unknown>;
}

const page = readFileSync(new URL('../../../docs/use/replicated-order.md', import.meta.url), 'utf8');
const { inOrder }: { inOrder(member: Submitter): (command: number) => Promise<number> } = await import(
  `data:text/javascript,${encodeURIComponent(/```js\n(.*?)```/s.exec(page)![1]!)}`
);

/** The result of each command is its place. */
function places() {
  let count = 0;
  return {
    apply: (commands: unknown) => (commands as number[]).map(() => count++),
    read: () => count,
    save: () => count,
    load(saved: number) {
      count = saved;
    },
  };
}

for (const protocol of PROTOCOLS)
  test(`${protocol}: the guide's queue keeps the order through changes of leader and lost results`, async (context) => {
    const { members } = await clusterOf(context, protocol, [places(), places(), places()]);
    let calls = 0;
    const submit = inOrder({
      async submit(commands, options) {
        const isLost = ++calls % 5 === 0;
        const results = await members[0]!.submit(commands, options);
        if (isLost) throw new OutcomeUnknownError('the test dropped the result');
        return results;
      },
    });
    const results = Array.from({ length: 2_500 }, (_, at) => submit(at));
    for (let round = 0; round < 12; round++) {
      let isHanding = true;
      const handing = persistently(() => members.find(({ isLeader }) => isLeader)!.handOver()).finally(() => {
        isHanding = false;
      });
      for (; isHanding; await nextTurn()) results.push(submit(results.length));
      await handing;
    }
    assert.equal(
      (await Promise.all(results)).findIndex((place, at) => place !== at),
      -1,
    );
  });

test("the guide's queue sends nothing after a rejection", async () => {
  let calls = 0;
  const submit = inOrder({ submit: () => Promise.reject(new Error(`refusal ${++calls}`)) });
  for (const command of [0, 1]) await assert.rejects(submit(command), /refusal 1/);
});
