/** The two ways out of a lost majority: a backup, and a survivor. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { recover, replicate } from '../src/replicate.ts';
import { counter } from './counter.ts';
import { addressIn, alone, type CounterMachine, closeAll, counters } from './operated-counters.ts';

function broken(): never {
  throw new Error('out of order');
}

/** Its snapshot has 6 MB, and waits for `midway` after the first piece. */
function counterOnDisk(midway: () => unknown = () => {}): CounterMachine {
  const inner = counter();
  let file = '';
  return {
    open(directory) {
      file = join(directory, 'counter');
      const [index, state] = existsSync(file)
        ? JSON.parse(readFileSync(file, 'utf8'))
        : [0, counter().save()];
      inner.load(state);
      return index;
    },
    applyBatch: (batch) => batch.map(({ command }) => inner.apply(command)),
    commit: (index) => writeFileSync(file, JSON.stringify([index, inner.save()])),
    read: inner.read,
    async *snapshot() {
      yield Buffer.from(JSON.stringify(inner.save()));
      await midway();
      yield Buffer.alloc(6_000_000, ' ');
    },
    restore: async (snapshot) => inner.load(JSON.parse(await text(snapshot))),
  };
}

describe('disasters', { concurrency: true }, () => {
  for (const protocol of PROTOCOLS) {
    test(`${protocol}: a machine on disk is backed up while it serves, restored, and recovered twice`, async (context) => {
      const { openWith, options } = await counters(context, protocol, 2);
      const file = `${options[0].dataDirectory}.backup`;
      let midway = (): unknown => member.submit({ add: 100 });
      const member = await openWith(
        counterOnDisk(() => midway()),
        alone(options[0]),
      );
      await member.submit({ add: 5 }, { id: 'paid' });
      await member.backup(file);
      midway = broken;
      await assert.rejects(member.backup(file), /out of order/);
      assert.equal(await member.ask('value'), 105);
      await member.close();

      // Its other founder never starts.
      await (await openWith(counterOnDisk(), { ...options[1], restoreFrom: file })).close();
      for (const value of [6, 7]) {
        await recover(counterOnDisk(), options[1]);
        const survivor = await openWith(counterOnDisk(), options[1]);
        assert.equal(await survivor.submit({ add: 5 }, { id: 'paid' }), 5);
        assert.equal(await survivor.submit({ add: 1 }), value);
        await survivor.close();
      }
    });

    test(`${protocol}: a backup founds a cluster that keeps its ids, and refuses other data`, async (context) => {
      const { open, options } = await counters(context, protocol, 3);
      const [a, b, c] = options;
      const [older, file] = [`${a.dataDirectory}.older`, `${a.dataDirectory}.backup`];
      const old = await Promise.all([open(a), open(c)]);
      await old[0].backup(older);
      await old[0].submit({ add: 5 }, { id: 'paid' });
      const { index, bytes } = await old[1].backup(file);
      assert.equal(bytes, readFileSync(file).length);
      await old[0].submit({ add: 100 });
      await closeAll(old);

      rmSync(a.dataDirectory, { recursive: true });
      // A start that met nobody leaves no data.
      await (await open(b)).close();
      const [first, second] = await Promise.all([a, b].map((one) => open({ ...one, restoreFrom: file })));
      assert.equal(first!.status().appliedIndex, index);
      assert.equal(await first!.submit({ add: 5 }, { id: 'paid' }), 5);
      assert.equal(await second!.submit({ add: 1 }), 6);
      for (const stranger of [c, { ...c, restoreFrom: older }]) {
        const member = await open(stranger);
        assert.match(await member.failed, /refused this member.*another cluster or backup, delete /);
        await member.close();
        rmSync(c.dataDirectory, { recursive: true });
      }
      await closeAll([first!, second!]);
      rmSync(file);
      const [again] = await Promise.all([open({ ...a, restoreFrom: file }), open(b)]);
      assert.equal(await again.ask('value'), 6);
    });

    test(`${protocol}: a survivor goes on alone, sends the lost members away, and grows`, async (context) => {
      const { open, options } = await counters(context, protocol, 3);
      const [a, b, c] = options;
      const old = await Promise.all([open(a), open(b)]);
      await old[0].submit({ add: 5 }, { id: 'paid' });
      await assert.rejects(recover(counter(), a), /is in use/);
      await assert.rejects(recover(counter(), c), /has no log/);
      await old[0].close();
      await assert.rejects(recover(counter(), a), /needs no recovery: it has a majority with m1/);
      await old[1].close();
      const found = await recover(counter(), { ...a, dryRun: true });
      assert.deepEqual(found.removed, ['m1', 'm2']);
      assert.deepEqual(await recover(counter(), a), found);

      const survivor = await open(a);
      assert.deepEqual(survivor.members, [{ name: 'm0', address: addressIn(a), votes: true }]);
      assert.match(await (await open(b)).failed, /was removed/);
      await survivor.addMember(addressIn(c));
      const joiner = await open({ ...c, peers: { ...alone(a).peers, ...alone(c).peers }, joins: true });
      assert.equal(await joiner.submit({ add: 5 }, { id: 'paid' }), 5);
      await until(() => joiner.members.every(({ votes }) => votes));
      assert.equal(await survivor.submit({ add: 1 }), 6);
    });

    test(`${protocol}: a survivor without a vote also shuts out a member that it never knew`, async (context) => {
      const { open, options } = await counters(context, protocol, 3);
      const [a, b, c] = options.map((one) => ({ ...one, group: 'orders' })) as typeof options;
      const first = await open(alone(a));
      await first.addMember(addressIn(b), { votes: false });
      const reader = await open({ ...b, joins: true });
      await reader.submit({ add: 5 });
      await reader.close();
      await assert.rejects(recover(counter(), b), /needs no recovery/);
      await first.addMember(addressIn(c), { votes: false });
      const unknown = await open({ ...c, joins: true });
      await unknown.submit({ add: 100 });
      await first.close();

      // The first load is the examination, and the second comes after the journal was changed.
      const load = context.mock.fn(broken, () => {}, { times: 1 });
      await assert.rejects(recover({ ...counter(), load }, b), /out of order/);
      await assert.rejects(open(b), /was not finished\. Call `recover` again/);
      await recover(counter(), b);
      const survivor = await open(b);
      assert.match(await unknown.failed, /was removed/);
      assert.equal(await survivor.submit({ add: 1 }), 6);
    });
  }

  test('a failed backup keeps the earlier file, a damaged one is refused, and a restore can be repeated', async (context) => {
    const { open, options } = await counters(context, 'raft', 2);
    const file = `${options[0].dataDirectory}.backup`;
    const member = await open(alone(options[0]));
    await member.submit({ add: 5 });
    await member.backup(file, { stale: true });
    await member.submit({ add: 1 });
    await assert.rejects(member.backup(file, { signal: AbortSignal.abort() }), { name: 'AbortError' });
    await assert.rejects(member.backup(options[0].dataDirectory), /could not be written/);
    await until(() => !readdirSync(dirname(file)).some((name) => name.endsWith('.part')));

    const plain = { ...alone(options[1]), protocol: 'paxos' } as const;
    const restoring = { ...plain, restoreFrom: file };
    const sound = readFileSync(file);
    for (const damaged of ['', sound.subarray(0, -12), sound.with(-14, sound.at(-14)! ^ 1)]) {
      writeFileSync(file, damaged);
      await assert.rejects(open(restoring), /The backup .* cannot be used/);
    }
    writeFileSync(file, sound);
    await assert.rejects(replicate({ ...counter(), load: broken }, restoring), /out of order/);
    await assert.rejects(open(plain), /was not finished\. Give `restoreFrom` again/);
    const restored = await open(restoring);
    await member.close();
    rmSync(options[0].dataDirectory, { recursive: true });
    await restored.addMember(addressIn(options[0]));
    assert.equal(await (await open({ ...options[0], protocol: 'paxos', joins: true })).ask('value'), 5);
  });

  test('a journal that has lost its end is refused, until a recovery accepts the loss', async (context) => {
    const { open, options } = await counters(context, 'raft', 1);
    const journal = join(options[0].dataDirectory, 'journal');
    const member = await open(options[0]);
    await member.submit({ add: 1 });
    cpSync(journal, `${journal}-copy`, {
      recursive: true,
      filter: (path) => path === journal || path.endsWith('.log'),
    });
    await member.submit({ add: 1 });
    await member.close();
    cpSync(`${journal}-copy`, journal, { recursive: true });
    await assert.rejects(open(options[0]), /journal\.end shows that frame \d+ was durable/);
    await recover(counter(), options[0]);
    assert.equal(await (await open(options[0])).ask('value'), 1);
  });
});

test('a machine on disk is refused if its index has no log, or is no whole number', async (context) => {
  const { openWith, options } = await counters(context, 'raft', 1);
  const openAt = (index: unknown) =>
    openWith({ ...counterOnDisk(), open: () => index as number }, options[0]);
  await assert.rejects(openAt(5), /has index 5, but the data directory has no log/);
  for (const index of [undefined, '5', -1, 0.5]) await assert.rejects(openAt(index), /`open` returned/);
});

test('a machine on disk that gives too few results stops its member', async (context) => {
  const { openWith, options } = await counters(context, 'raft', 1);
  const member = await openWith({ ...counterOnDisk(), applyBatch: () => [] }, options[0]);
  await assert.rejects(member.submit({ add: 1 }));
  assert.match(await member.failed, /returned 0 results for 1 commands/);
});

test('the only member does not go on without its state file', async (context) => {
  const { openWith, options } = await counters(context, 'raft', 1);
  const member = await openWith(counterOnDisk(), options[0]);
  await member.submit({ add: 1 });
  await member.close();
  for (const name of ['state.bin', 'state.json'])
    rmSync(join(options[0].dataDirectory, name), { force: true });
  await assert.rejects(openWith(counterOnDisk(), options[0]), /state file is missing, and no other member/);
});

test('a recovery with the other protocol is refused', async (context) => {
  const { open, options } = await counters(context, 'raft', 1);
  const member = await open(options[0]);
  await member.submit({ add: 1 });
  await member.close();
  await assert.rejects(recover(counter(), { ...options[0], protocol: 'paxos' }), /raft.*paxos/);
});
