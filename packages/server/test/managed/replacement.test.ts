/** When a joining machine may take the place of a member. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { removeDead } from '../../src/managed/join-calls.ts';

const MEMBERS = ['m1', 'm2', 'm3'].map((id) => ({ id, name: id, peerUrls: [], isLearner: false }));

/** Tries to replace m3, which does not answer m1. Resolves to the refusal, and to those that were removed. */
async function replace({ reaches = [] as readonly string[], findings = [] as readonly object[] }) {
  type Completion = { complete(answer: object): void };
  const removed: string[] = [];
  const host = {
    service: {
      members: (_: boolean, { complete }: Completion) => complete({ members: MEMBERS }),
      removeMember(id: string, { complete }: Completion) {
        removed.push(id);
        complete({});
      },
    },
    members: {
      ask: async (id: string) => (id === 'm3' ? Promise.reject(new Error('no answer')) : { reaches }),
    },
    health: { judge: async (without: string[]) => ({ findings: without.includes('m3') ? findings : [] }) },
    log: { warn() {} },
  };
  const refusal = await removeDead(host as never, MEMBERS[2] as never).catch(({ message }) => message);
  return { refusal, removed };
}

test('MC6: a member stays while another one reaches it, or while it alone has some data', async () => {
  for (const [world, expected] of [
    [{ reaches: ['m3'] }, /m3 still runs/],
    [
      { findings: [{ severity: 'failure', problem: 'A file has no copy.' }] },
      /data of m3. A file has no copy/,
    ],
  ] as const) {
    const { refusal, removed } = await replace(world);
    assert.match(refusal, expected);
    assert.deepEqual(removed, []);
  }
});

test('MC6: a lack of disks for uploads keeps no dead member, because its replacement is the cure', async () => {
  const { removed } = await replace({ findings: [{ severity: 'failure', isLackOfDisks: true }] });
  assert.deepEqual(removed, ['m3']);
});
