/** Recurring jobs cost nothing until they are due. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { JOB_RULES_VERSION } from '@synod/coordination/queues/limits.ts';
import { until } from '@synod/network/test/until.ts';
import { MESSAGE, QUEUES, QueueMachine } from '../../../coordination/test/queues/queue-machine.ts';
import { QueueUpkeep } from '../../../server/src/capabilities/queues/broker/upkeep.ts';
import { queueMember } from '../../../server/test/capabilities/queues/queue-member.ts';
import type { CostRow } from '../row.ts';
import { clientAt, countSteps, inBatches, numbers } from './served-member.ts';

const SIZE = { of: 'recurring jobs that are not due', n: 10_000 };
const DUE_MS = Date.UTC(3000);

function setRecurring(queue: number, at: number) {
  const job = { message: MESSAGE, id: `${at}`, keepMs: 0, sentMs: 1 };
  return {
    ...QUEUES,
    queue,
    kind: 'setRecurring',
    recurring: { job, schedule: '{}', dueMs: DUE_MS + at },
  } as const;
}

export const ROWS: readonly CostRow[] = [
  {
    name: 'queues: a load',
    ...SIZE,
    async run(n, meter) {
      const queues = new QueueMachine({ version: JOB_RULES_VERSION });
      for (const first of numbers(n / 100))
        queues.run(...numbers(100).map((at) => setRecurring(1, 100 * first + at)));
      queues.machine.persist(assert.ifError);
      // The earlier machines stay, or their memory would make up for that of the new one.
      const machines = [queues.machine];
      const load = (): void => {
        queues.reopen();
        machines.push(queues.machine);
        assert.equal(queues.store.recurring.nextDueMs, DUE_MS);
      };
      await meter.kept(load);
      await meter.steps(load);
    },
  },
  {
    name: "queues: the leader's review of each second",
    ...SIZE,
    async run(n, meter) {
      const reviews = mock.method(QueueUpkeep.prototype as unknown as { review(): void }, 'review');
      meter.after(() => reviews.mock.restore());
      const { member } = await queueMember(meter, { electionTimeoutMs: 600 });
      await (await clientAt(meter, member)).queue('jobs').setRecurring('first', 1, { everySeconds: 86_400 });
      await until(() => reviews.mock.callCount() > 0);
      const upkeep = reviews.mock.calls[0]!.this as QueueUpkeep;
      const group = [...upkeep['broker'].groups.served.values()].find(({ parts }) => parts.size > 0)!;
      const [queue] = group.parts.keys();
      await inBatches(n, (at) => group.submit(setRecurring(queue!, at)));
      const { store } = group.state;
      assert.ok(group.leads && store.recurring.get(queue!, `${n - 1}`));
      // A read costs other steps while some rows are only in memory.
      await until(() => store.backend.pendingRows === 0);
      const { stamp } = store.clock;
      const review = async (): Promise<void> => {
        // As after any change of a recurring job, the earliest due time is read again.
        store.recurring.load();
        upkeep['review']();
        assert.deepEqual(upkeep.findings(), []);
        await nextTurn();
      };
      await countSteps(meter, review);
      await meter.kept(review);
      meter.note('log entries', store.clock.stamp - stamp);
    },
  },
];
