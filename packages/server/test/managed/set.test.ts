/** `synod assemble` founds one cluster, and never a second. set.long.test.ts has the rest. */

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { NEEDS_LOOPBACKS } from '@synod/network/test/system-needs.ts';
import { TestSet } from './set-machines.ts';

test(
  'MS1: machine 0 founds only when all are empty, and joins after it has lost its disk',
  NEEDS_LOOPBACKS,
  async (t) => {
    const set = await TestSet.create(t);
    const first = set.spawn(0);
    set.spawn(1);
    await first.says(/known to be empty: s-2 does not answer/);
    assert.deepEqual([await set.probe(0, 'livez'), await set.probe(0, 'readyz')], [200, 503]);
    await set.start(2);
    await set.untilReady(0, 1);
    await first.synod('put kept yes');
    const before = await set.members();

    await set.loseDisk(0);
    for (const { process } of set.machines) process.child.kill('SIGSTOP');
    await set.spawn(0).says(/s-1 does not answer; s-2 does not answer/);
    assert.equal(existsSync(first.directory), false);
    for (const { process } of set.machines) process.child.kill('SIGCONT');
    await set.untilReady(0);
    const after = await set.members();
    assert.notEqual(after.ids['s-0'], before.ids['s-0']);
    assert.deepEqual(after, { ...before, ids: { ...before.ids, 's-0': after.ids['s-0'] } });
    assert.equal(await first.synod('get kept --print-value-only'), 'yes');
  },
);
