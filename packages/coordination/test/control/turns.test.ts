/** Who restarts next, and which pods an update must not wait for. The world `operations` runs both under faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BROKEN_AFTER_MS, SetUpdate } from '../../src/control/managed/set-update.ts';
import { HEAD_START_MS, TurnRule, type TurnStanding } from '../../src/control/managed/turn-rule.ts';

const SOUND = { isRestarting: false };
const FAILED = { isRestarting: false, lost: ['postgres'] };

/** Member 0 asks twice, HEAD_START_MS apart. */
async function waits(
  standings: (TurnStanding | undefined)[],
  { isSafe = true, broken = [] as string[] } = {},
) {
  let nowMs = 0;
  const rule = new TurnRule(() => nowMs);
  const members = standings.map((standing, at) => ({ id: `${at}`, isVoter: true, standing }));
  const ask = async () => (await rule.ask('0', members, async () => ({ isSafe, broken })))?.kind;
  const first = await ask();
  nowMs += HEAD_START_MS;
  return [first, await ask()];
}

test('MC5: a member waits while another restarts, or the cluster needs it', async () => {
  assert.deepEqual(await waits([SOUND, SOUND, SOUND]), [undefined, undefined]);
  assert.deepEqual(await waits([SOUND, { isRestarting: true }, SOUND]), ['restarts', 'restarts']);
  assert.deepEqual(await waits([SOUND, undefined, SOUND]), ['needed', 'needed']);
  assert.deepEqual(await waits([SOUND, SOUND, SOUND], { isSafe: false }), ['needed', 'needed']);
  assert.deepEqual(await waits([SOUND, SOUND], { isSafe: false }), [undefined, undefined]);
});

test('MC5: a broken member goes first, and holds nobody back for long', async () => {
  assert.deepEqual(await waits([SOUND, SOUND, SOUND], { broken: ['1'] }), ['goesFirst', undefined]);
  assert.deepEqual(await waits([SOUND, SOUND, SOUND], { broken: ['1', '0'] }), [undefined, undefined]);
});

test('MC15: a failed change goes no further, and its correction reaches every member that it has hurt', async () => {
  assert.deepEqual(await waits([SOUND, FAILED, SOUND]), ['hasLost', 'hasLost']);
  assert.deepEqual(await waits([FAILED, FAILED, SOUND]), [undefined, undefined]);
});

/** The pods that pod 2 deletes at once, and BROKEN_AFTER_MS later. */
function deleted(...states: string[]): number[][] {
  const update = new SetUpdate(2);
  const pods = states.map((state, number) => ({
    number,
    isUpdated: state.includes('new'),
    isReady: state.includes('ready'),
    isTerminating: state.includes('ends'),
  }));
  return [0, BROKEN_AFTER_MS].map((nowMs) => update.look(pods, 3, nowMs));
}

test('MS6: a broken pod gets the update, unless the update has failed elsewhere', () => {
  assert.deepEqual(deleted('old', 'old ready', 'old ready ends'), [[], [0]]);
  assert.deepEqual(deleted('old', 'old ready', 'new ready'), [[], [0]]);
  assert.deepEqual(deleted('old', 'old ready', 'new'), [[], []]);
  assert.deepEqual(deleted('old', 'old ready'), [[], []]);
});

test('MS6: without a ready pod, only a pod that runs the new template deletes the others', () => {
  assert.deepEqual(deleted('old', 'old', 'new'), [[], [0, 1]]);
  assert.deepEqual(deleted('old', 'new', 'old'), [[], []]);
});
