/** When a member takes a change of settings back. The world `operations` runs it under faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RollingSettings } from '../../src/control/managed/rolling-settings.ts';
import { MANAGED } from '../../src/control/managed/standings.ts';
import type { ClusterSettings, ClusterSetup } from '../../src/setup/setup-module.ts';

const FORMER = { 'log-level': 'info' };
const UNUSABLE = { 'log-level': 'debug' };

test('MC9 a member takes a change back once, and not again when another member restores it', async () => {
  const setupOf = (version: number, settings: ClusterSettings) => ({ version, settings }) as ClusterSetup;
  let recorded = setupOf(1, FORMER);
  const takenBack: ClusterSetup[] = [];
  const answers = new Map<string, (input: unknown) => unknown>();
  const settings = new RollingSettings({
    log: { info() {}, warn() {}, error() {} },
    proofs: { read: () => undefined, write() {} },
    recorded: () => recorded,
    record: (setup) => (recorded = setup),
    tryOut: async () => {},
    restart: async () => 'it cannot start',
    isServing: () => true,
    describe: () => ({ version: recorded.version, pin: '', conflicts: [] }),
  });
  const ports = {
    members: {
      serve: ({ name }: { name: string }, answer: () => unknown) => answers.set(name, answer),
      // Only this one of three voters has failed.
      ask: async (id: string) => (id === 'a' ? { failure: settings.failure } : {}),
    },
    cluster: {
      machine: { directory: { list: () => [{ id: 'a' }, { id: 'b' }, { id: 'c' }] } },
      service: {
        submit({ setup }: { setup: ClusterSetup }, { complete }: { complete(result: object): void }) {
          takenBack.push(setup);
          complete({ kind: 'setupChanged', isDone: true });
        },
      },
    },
  };
  settings.attach(ports as never);
  const follow = async (setup: ClusterSetup): Promise<void> => {
    settings.see(setup);
    // The first step restarts, and the second one may take the change back.
    for (let step = 0; step < 2; step++) await settings.follow({ ports } as never, async () => true);
  };

  await answers.get(MANAGED.trial.name)!(UNUSABLE);
  await follow(setupOf(2, UNUSABLE));
  assert.deepEqual(takenBack, [setupOf(3, FORMER)]);
  await follow(takenBack[0]!);
  await follow(setupOf(4, UNUSABLE));
  assert.deepEqual([settings.failure, takenBack.length], ['it cannot start', 1]);
});
