/** What a machine without data does, for each state of the other two. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type EntryPorts, type Greeting, SetEntry } from '../../src/control/managed/set-entry.ts';

const STATES = ['new', 'removed', 'used', 'serving', 'silent', 'foreign'] as const;

function machine(others: readonly Greeting['state'][], changes: Partial<EntryPorts<Greeting>> = {}) {
  const deeds: string[] = [];
  const entry = new SetEntry({
    ...{ number: 0, wasRemoved: false, restores: false },
    size: async () => others.length + 1,
    hasHadCluster: async () => false,
    greet: async (number) => ({ number, state: others[Math.max(0, number - 1)]! }),
    found: async () => void deeds.push('found'),
    join: async (through) => void deeds.push(`join ${through.map(({ number }) => number)}`),
    ...changes,
  });
  return { entry, outcome: async () => (await entry.step())?.kind ?? deeds.join() };
}

test('MS1: machine 0 joins through those that serve, and founds only if all are new', async () => {
  for (const one of STATES)
    for (const other of STATES) {
      const serving = [one, other].flatMap((state, at) => (state === 'serving' ? at + 1 : []));
      const otherwise = one === 'new' && other === 'new' ? 'found' : 'others';
      assert.equal(await machine([one, other]).outcome(), serving.length > 0 ? `join ${serving}` : otherwise);
    }
});

test('MS1: empty machines are not enough if there is a trace of a cluster', async () => {
  const hasHadCluster = async () => true;
  for (const [changes, expected] of [
    [{ number: 1 }, 'founder'],
    [{ number: 3 }, 'surplus'],
    [{ wasRemoved: true }, 'others'],
    [{ hasHadCluster }, 'dataLost'],
    [{ hasHadCluster, restores: true }, 'found'],
  ] as const)
    assert.equal(await machine(['new', 'new'], changes).outcome(), expected);
  assert.equal(await machine([], { hasHadCluster }).outcome(), 'dataLost');
  await assert.rejects(machine([], { hasHadCluster: () => Promise.reject(new Error('down')) }).outcome());
});

test('MS1: a machine is not new while it joins', async () => {
  const states: string[] = [];
  const { entry } = machine(['serving'], {
    async join() {
      states.push(entry.state);
      throw new Error('refused');
    },
  });
  await assert.rejects(entry.step(), /refused/);
  assert.deepEqual([...states, entry.state], ['used', 'new']);
});
