/** Replication of an application's own state on both protocols: results, reads, restarts, snapshots and errors. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { replicate } from '../src/replicate.ts';
import { counter, optionsOf } from './counter.ts';

for (const protocol of PROTOCOLS) {
  test(`${protocol}: three members have the same state, also after one was closed and opened again`, async (context) => {
    const options = await optionsOf(context, protocol);
    const members = await Promise.all(options.map((one) => replicate(counter(), one)));
    context.after(() => Promise.all(members.map((member) => member.close())));
    const results = await Promise.all(
      Array.from({ length: 60 }, (_, i) => members[i % 3]!.submit({ add: 1 })),
    );
    assert.deepEqual(
      results.toSorted((a, b) => a - b),
      Array.from({ length: 60 }, (_, i) => i + 1),
    );
    for (const member of members) assert.equal(await member.ask('value'), 60);
    await assert.rejects(members[0]!.submit({ fail: true }), /^Error: no such change$/);
    await members[0]!.close();
    assert.equal(await members[1]!.submit({ add: 5 }), 65);
    members[0] = await replicate(counter(), options[0]!);
    assert.equal(await members[0].ask('value'), 65);
    assert.equal(await members[0].ask('changes'), 61);
  });

  test(`${protocol}: a member that lags behind the trimmed log gets the state from another member`, async (context) => {
    const options = await optionsOf(context, protocol);
    const members = await Promise.all(options.map((one) => replicate(counter(), one)));
    context.after(() => Promise.all(members.map((member) => member.close())));
    await members[2]!.submit({ add: 1 });
    await members[2]!.close();
    const stateFile = (at: number) => join(options[at]!.dataDirectory, 'state.bin');
    let count = 1;
    // The trim follows the sync of a saved state. So only the next save shows that the log is trimmed.
    for (let saves = 0; saves < 2; saves++) {
      const lastStates = [0, 1].map((at) => readFileSync(stateFile(at)));
      for (let left = 16_000; left > 0; left -= 2_000, count += 2_000)
        await Promise.all(Array.from({ length: 2_000 }, (_, i) => members[i % 2]!.submit({ add: 1 })));
      // The leader keeps its log until the closed member has been silent for an election timeout.
      await until('both members have saved their states', async () => {
        const haveSaved = lastStates.every((last, at) => !last.equals(readFileSync(stateFile(at))));
        assert.equal(await members[0]!.submit({ add: 1 }), ++count);
        return haveSaved;
      });
    }
    const late = counter();
    const load = context.mock.method(late, 'load');
    members[2] = await replicate(late, options[2]!);
    assert.equal(await members[2].ask('value'), count);
    assert.equal(load.mock.callCount(), 2, 'its own state was loaded, then the transferred one');
    // Restart all members from their saved states.
    for (const member of members) await member.close();
    for (const [at, one] of options.entries()) members[at] = await replicate(counter(), one);
    assert.equal(await members[1]!.ask('changes'), count);
    // A member whose state file is damaged gets the state from the others.
    await members[0]!.close();
    const file = stateFile(0);
    writeFileSync(file, readFileSync(file, 'latin1').replace('changes', 'charges'), 'latin1');
    members[0] = await replicate(counter(), options[0]!);
    assert.equal(await members[0].ask('changes'), count);
    // So does a member whose state file is missing, while its log is trimmed.
    await members[0].close();
    rmSync(file);
    members[0] = await replicate(counter(), options[0]!);
    assert.equal(await members[0].ask('changes'), count);
  });
}

test('a member that has lost its data is excluded, so that no acknowledged change is lost', async (context) => {
  const options = await optionsOf(context, 'raft');
  const members = await Promise.all(options.map((one) => replicate(counter(), one)));
  context.after(() => Promise.all(members.map((member) => member.close())));
  await members[0]!.submit({ add: 1 });
  await members[2]!.submit({ add: 0 });
  await members[2]!.close();
  rmSync(options[2]!.dataDirectory, { recursive: true });
  members[2] = await replicate(counter(), options[2]!);
  assert.match(await members[2].failed, /data/);
  assert.equal(await members[1]!.submit({ add: 1 }), 2);
});

test('a single member works at once', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const alone = await replicate(counter(), options!);
  context.after(() => alone.close());
  assert.equal(await alone.submit({ add: 2 }), 2);
});
