/** The sessions of a member that nobody has asked for its part in a rotation. The drill `stolen-disk` has those that are asked. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PasswordRotation } from '../../../src/capabilities/postgres/proxy/password-rotation.ts';

/** Each step is a stage that the member sees, or `asked` for the question of the last stage. Resolves to the steps that end sessions. */
async function endingSteps(...steps: (string | undefined)[]): Promise<number[]> {
  const state = { setup: {} };
  const follow = (_: unknown, use: (followed: object) => void) => use(state);
  const rotation = new PasswordRotation({ follow } as never);
  rotation.follow();
  const ending: number[] = [];
  for (const [at, step] of steps.entries()) {
    const sessions = [{ endForRotation: () => ending.push(at) }] as never;
    if (step === 'asked')
      await rotation.oldSecrets(undefined, sessions, {
        keyId: 'new',
        revokes: 'applications',
        isDoneElsewhere: true,
      });
    else {
      state.setup = { rotation: step && { keyId: 'new', stage: step } };
      rotation.endMissedSessions(sessions);
    }
  }
  return ending;
}

test('MC13 a member that has missed the last stage ends its sessions, once', async () => {
  assert.deepEqual(await endingSteps(undefined, 'grace', 'done', 'done'), [2]);
  assert.deepEqual(await endingSteps('grace', 'done'), [1]);
  assert.deepEqual(await endingSteps(undefined, undefined, 'done'), [2]);
});

test('MC13 a member that was asked, or has started since, leaves its sessions alone', async () => {
  assert.deepEqual(await endingSteps('applications', 'asked', 'done'), [1]);
  assert.deepEqual(await endingSteps('done', 'done'), []);
});
