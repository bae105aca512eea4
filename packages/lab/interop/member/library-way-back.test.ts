/** RM10: during the trial of an upgrade, a cluster of `synod/consensus` returns to an earlier release and its machine. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { SAVE_PAUSE_MS } from '@synod/library/machine/limits.ts';
import * as present from '@synod/library/replicate.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { eventually } from '@synod/network/test/until.ts';
import { EARLIER_RELEASES, earlierRelease } from '../../harness/earlier-release.ts';

/** The first has no `machineVersion` and no backups. The second cannot read the early offer of a snapshot. */
const RELEASES = { '0.8': EARLIER_RELEASES[8], '0.10': EARLIER_RELEASES[10], '0.11': EARLIER_RELEASES[11] };

/** Its state is large enough for an early offer. Version 2 saves another field, so its digest differs. */
function counter(machineVersion: number) {
  let sum = 0;
  return {
    machineVersion,
    apply: (amount: number, context?: { version: number }) => (sum += amount * (context?.version ?? 1)),
    read: () => sum,
    save: () => ({ sum, ballast: 'x'.repeat(2_500_000), ...(machineVersion > 1 && { isNew: true }) }),
    load: (saved: { sum: number }) => {
      sum = saved.sum;
    },
  };
}

for (const protocol of ['raft', 'paxos'] as const)
  for (const [release, commit] of Object.entries(RELEASES))
    test(`${protocol}: all members go back to ${release} with all that was written, until finishUpgrade`, async (context) => {
      const { directory } = earlierRelease(commit);
      const earlier: typeof present = await import(
        join(directory, 'packages/server/src/replicated/replicate.ts')
      );
      const isJson = release === '0.8';
      const urls = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`);
      const peers = { m0: urls[0]!, m1: urls[1]!, m2: urls[2]! };
      const complaints: string[] = [];
      const complain = (...parts: unknown[]) => complaints.push(JSON.stringify(parts));
      const logger = { info: () => undefined, warn: complain, error: complain };
      const open = (at: number, library: typeof present) => {
        const dataDirectory = join(directory, `m${at}`);
        const options = { name: `m${at}`, peers, protocol, dataDirectory, ...(!isJson && { logger }) };
        return library === present
          ? present.replicate(counter(2), { ...options, upgradeTrialMs: Infinity })
          : earlier.replicate(counter(1), options);
      };
      const members = await Promise.all([0, 1, 2].map((at) => open(at, earlier)));
      context.after(async () => {
        await Promise.all(members.map((member) => member.close()));
        rmSync(directory, { recursive: true });
      });
      let sum = 0;
      const restart = async (at: number, library: typeof present, missed = 0) => {
        await members[at]!.close();
        // A leader keeps its log for a member that it has lately heard.
        if (missed > 0) await delay(3_000);
        for (const end = sum + missed; sum < end; sum += 1_000) {
          if ((end - sum) % 10_000 === 0) await delay(SAVE_PAUSE_MS);
          await Promise.all(Array.from({ length: 1_000 }, () => members[(at + 1) % 3]!.submit(1)));
        }
        members[at] = await open(at, library);
        assert.equal(await eventually('an answer', () => members[at]!.ask(null)), sum);
        assert.equal(await members[at].submit(1), ++sum);
      };
      for (const member of members) assert.equal(await member.submit(1), ++sum);
      for (const at of [0, 1, 2]) await restart(at, present);
      const waiting = isJson ? ['machineVersion', 'formats'] : ['machineVersion'];
      const upgrade = { canGoBack: true, waiting, lacking: [], trialLeftMs: Infinity };
      assert.deepEqual(members[2]!.status().upgrade, upgrade);

      // The others trim their logs meanwhile, so the earlier release gets a snapshot of this one.
      await restart(0, earlier, 40_000);
      if (!isJson) {
        assert.match(await members[0]!.metrics(), /snapshots_received_total\S* [1-9]/);
        const restoreFrom = join(directory, 'backup');
        await members[1]!.ask(null);
        await members[1]!.backup(restoreFrom);
        const alone = { name: 'r', peers: { r: urls[3]! }, protocol, restoreFrom };
        for (const [library, version] of [
          [earlier, 1],
          [present, 2],
        ] as const) {
          const trial = library === present && { upgradeTrialMs: Infinity };
          const dataDirectory = join(directory, `restored-${version}`);
          const restored = await library.replicate(counter(version), { ...alone, ...trial, dataDirectory });
          assert.equal(await restored.submit(1).finally(() => restored.close()), sum + 1);
        }
      }
      for (const at of [1, 2]) await restart(at, earlier);

      for (const at of [0, 1, 2]) await restart(at, present);
      await members[0]!.finishUpgrade();
      assert.equal(await members[1]!.submit(1), sum + 2);
      assert.deepEqual(
        complaints.filter((text) => /differ|changed|malformed|with code/.test(text)),
        [],
      );
      await members[2]!.ask(null);
      await members[2]!.close();
      const refusal = async () => {
        members[2] = await open(2, earlier);
        return await members[2].failed;
      };
      assert.match(
        await refusal().catch(String),
        isJson ? /from a newer release/ : /has reached `machineVersion` 2, and this member has 1/,
      );
    });
