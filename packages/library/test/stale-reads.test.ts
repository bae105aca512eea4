/** What a member without a majority answers after a restart. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { persistently, until } from '@synod/network/test/until.ts';
import { NodeDisk } from '@synod/runtime/storage/node-disk.ts';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { noteAppliedEnd, readAppliedEnd } from '../src/applied-end.ts';
import { clusterOf, sums, sumsOnDisk } from './machines.ts';

const stale = { stale: true };

for (const protocol of ['raft', 'paxos'] as const) {
  test(`${protocol}: RM13 a stale read does not go back after a close`, async (context) => {
    const { members, reopen } = await clusterOf(context, protocol, [sums(), sums(), sums()]);
    await Promise.all(Array.from({ length: 3_000 }, () => members[0]!.submit(1)));
    await Promise.all(members.map((member) => member.close()));
    // This start ends before its replay.
    await reopen(0, sums());
    for (let round = 0; round < 2; round++)
      assert.equal(await (await reopen(0, sums())).ask(0, stale), 3_000);
  });

  test(`${protocol}: RM13 a restart does not apply a command that no majority has`, async (context) => {
    const { members, reopen } = await clusterOf(context, protocol, [sums(), sums(), sums()]);
    await members[0]!.submit(1);
    await persistently(() => members.find(({ isLeader }) => isLeader)!.handOver('m0'));
    await members[0]!.submit(1);
    await Promise.all([members[1]!.close(), members[2]!.close()]);
    const { lastIndex } = members[0]!.status();
    const refused = assert.rejects(members[0]!.submit(100));
    await until('the command is in the log', () => members[0]!.status().lastIndex > lastIndex);
    const member = await reopen(0, sums());
    await refused;
    assert.ok(member.status().lastIndex > lastIndex);
    assert.equal(await member.ask(0, stale), 2);
  });

  test(`${protocol}: RM13 a machine on disk gives a stale backup after a close`, async (context) => {
    const store = { index: 0, sum: 0 };
    const machines = [sumsOnDisk(store), sumsOnDisk(), sumsOnDisk()];
    const { members, options, reopen } = await clusterOf(context, protocol, machines);
    await Promise.all(Array.from({ length: 100 }, () => members[0]!.submit(1)));
    await Promise.all(members.map((member) => member.close()));
    const member = await reopen(0, sumsOnDisk(store));
    const { index } = await member.backup(`${options[0]!.dataDirectory}.backup`, stale);
    assert.equal(index, store.index);
    assert.equal(await member.ask(0, stale), 100);
  });
}

test('a note of the applied index counts only if it is whole, and only for the next start', async (context) => {
  const root = scratchDirectory(context);
  const disk = new NodeDisk(root);
  context.after(() => disk.close());
  await noteAppliedEnd(disk, 7, 123_456);
  await noteAppliedEnd(disk, 8, 50);
  assert.deepEqual(
    [8, 9, 10].map((life) => readAppliedEnd(disk, life)),
    [0, 50, 0],
  );
  const path = `${root}/applied.end`;
  writeFileSync(path, readFileSync(path, 'utf8').replace(' 50 ', ' 60 '));
  assert.equal(readAppliedEnd(disk, 9), 0);
});
