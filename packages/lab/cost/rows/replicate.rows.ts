/** The consensus library with an application's own state. One member, because the batches between members depend on the load. */
import assert from 'node:assert/strict';
import { replicate } from '../../../library/src/replicate.ts';
import { counter, optionsOf } from '../../../library/test/counter.ts';
import type { CostRow } from '../row.ts';
import { countSteps, inBatches } from './served-member.ts';

export const ROWS: readonly CostRow[] = (['raft', 'paxos'] as const).flatMap((protocol) =>
  (['submit', 'read'] as const).map((operation) => ({
    name: `replicate: a ${operation} with ${protocol}`,
    of: 'earlier commands',
    n: 200,
    async run(n, meter) {
      const [options] = await optionsOf(meter, protocol, 1);
      // The meter holds back the ticks of this timeout.
      const member = await replicate(counter(), { ...options!, electionTimeoutMs: 600 });
      meter.after(() => member.close());
      const submit = () => member.submit({ add: 1 });
      await inBatches(n, submit);
      await countSteps(
        meter,
        operation === 'submit' ? submit : async () => assert.equal(await member.ask('value'), n),
      );
    },
  })),
);
