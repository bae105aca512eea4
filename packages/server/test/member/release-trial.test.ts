/** How a member counts the trial of its release. The drill `way-back` has real members. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SHIPPED_MODULES } from '@synod/coordination';
import { FEATURES_OF_VERSION } from '@synod/coordination/versions/versions-module.ts';
import { ReleaseTrial } from '../../src/member/release-trial.ts';

let nowMs = 0;

/** Each start runs for a second of a trial of ten, and resolves to what is left. */
function member(t: TestContext) {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'synod-trial-'));
  t.after(() => rmSync(dataDirectory, { recursive: true }));
  // A second mock would restore the first one, and so stop the clock for all later tests of this process.
  if ((performance.now as { mock?: unknown }).mock === undefined)
    t.mock.method(performance, 'now', () => nowMs);
  async function start(lastLife: number | undefined, clusterVersion = 11): Promise<number> {
    const machine = { clusterVersion, modules: SHIPPED_MODULES, latestIncarnation: () => lastLife };
    const trial = new ReleaseTrial({ dataDirectory, upgradeTrialMs: 10_000 }, machine, 'a');
    trial.begin((lastLife ?? 0) + 1);
    nowMs += 1_000;
    trial.save();
    await trial.saved;
    return trial.leftMs;
  }
  return { start, file: join(dataDirectory, 'trial.json') };
}

test('a restart goes on with the trial, and a start of another release in between begins it again', async (t) => {
  const { start, file } = member(t);
  assert.deepEqual(
    [await start(4), await start(5), await start(7), await start(8)],
    [9_000, 8_000, 9_000, 8_000],
  );
  writeFileSync(file, readFileSync(file, 'utf8').replace(/"release":"/, '$&another '));
  assert.equal(await start(9), 9_000);
  writeFileSync(file, '{"version":1,"ran');
  assert.equal(await start(10), 9_000);
});

test('a new cluster has no trial, also after a restart, but a new member or an old cluster has', async (t) => {
  const founder = member(t);
  assert.deepEqual([await founder.start(undefined, 1), await founder.start(1, 1)], [0, 0]);
  assert.equal(await member(t).start(undefined), 9_000);
  assert.equal(await member(t).start(3, 1), 9_000);
});

test('`synod upgrade status` can say what waits for the latest cluster version', () => {
  assert.ok(SHIPPED_MODULES.version in FEATURES_OF_VERSION);
});
