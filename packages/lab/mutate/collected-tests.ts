/** Replaces `node:test` in the thread that runs tests. It only collects them, so that each can run many times in one thread. */
import { mock } from 'node:test';

type Body = (context: { mock: typeof mock; after(step: () => unknown): void }) => unknown;

/** Rejects if the test fails. */
export type CollectedTest = () => Promise<void>;

/** The tests that were declared since the list was last emptied. */
export const collected: CollectedTest[] = [];

export function test(_title: string, body: Body): void {
  collected.push(async () => {
    const lastSteps: (() => unknown)[] = [];
    try {
      await body({ mock, after: (step) => lastSteps.push(step) });
    } finally {
      mock.reset();
      for (const step of lastSteps) await step();
    }
  });
}
