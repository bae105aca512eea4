/** A survivor's part in a recovery, over ports that only answer. The world `operations` runs it under faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId, PAXOS_SURVIVORS, simpleMembership } from '@synod/consensus';
import { MemoryDisk } from '@synod/consensus/journal/memory-disk.ts';
import { appendEntries, IDENTITY, open, SALT } from '@synod/consensus/test/journal/journal-harness.ts';
import type { Question } from '../../src/control/questions.ts';
import { OutdatedJournals } from '../../src/control/recovery/outdated-journals.ts';
import { OwnCopies } from '../../src/control/recovery/own-copies.ts';
import { planRecovery } from '../../src/control/recovery/recovery-plan.ts';
import { RecoveryRecord } from '../../src/control/recovery/recovery-record.ts';
import { SURVIVOR, Survivor } from '../../src/control/recovery/survivor.ts';

const [SELF, OTHER, LOST] = ['a', 'b', 'c'].map((digit) => memberId(digit.repeat(16)));
const GROUP = { name: 'files', number: 1, founders: [SELF!], hosts: [] };
const votersOf = (...voters: (typeof SELF)[]) => simpleMembership({ voters: voters as never, learners: [] });
const emptyRecord = () => new RecoveryRecord({ read: () => undefined, write() {} });

interface Contribution {
  /** What this survivor gives to another. */
  readonly entries?: readonly unknown[];
  /** The survivor whose entries this one fetches. */
  readonly contributor?: {
    ask<Input, Output>(question: Question<Input, Output>, input: Input): Promise<Output>;
  };
}

/** It leads the group alone and confirms reads, while its journal has a change to the `next` voters. */
function changingLeader(next: ReturnType<typeof votersOf>, { entries, contributor }: Contribution = {}) {
  const answers = new Map<string, (input: unknown) => unknown>();
  const membership = votersOf(SELF);
  const log = { epoch: 1, lastIndex: 5, commitIndex: 4 };
  const status = { ...log, leader: SELF, membership, changingMembership: true };
  const record = emptyRecord();
  new Survivor({
    record,
    connectedPeers: () => [],
    restart() {},
    copies: {
      groups: [GROUP],
      contribution: () => entries,
      copyOf: () => ({ position: { ...log, memberships: [membership, next] } }),
      report: (copyOf: (group: object) => object) => ({
        ...{ id: SELF, name: 'm1', appliedIndex: 1, members: [] },
        groups: [{ ...GROUP, copy: copyOf(GROUP) }],
      }),
    },
    ports: {
      cluster: {
        service: { memberId: SELF },
        machine: { directory: { list: () => [] } },
        membersChanged() {},
      },
      copies: { refresh() {}, catchUp: () => true, copies: () => [{ name: GROUP.name, status }] },
      members: {
        serve: ({ name }: { name: string }, answer: () => unknown) => answers.set(name, answer),
        ask: (_member: string, question: never, input: never) => contributor?.ask(question, input),
      },
      log: { warn() {} },
      sleep: async () => {},
      inBackground() {},
    },
  } as never);
  const ask = async <Input, Output>({ name }: Question<Input, Output>, input: Input) =>
    (await answers.get(name)!(input)) as Output;
  return {
    ask,
    record,
    async outcome() {
      const reports = [await ask(SURVIVOR.report, null)];
      return planRecovery(reports, { rules: PAXOS_SURVIVORS, givenUp: [] }).groups[0]!.outcome;
    },
    async force() {
      const orders = [{ group: GROUP, epoch: 1, after: 4, contributors: contributor ? [OTHER!] : [] }];
      await ask(SURVIVOR.fence, { run: 1, lost: [OTHER!, LOST!] });
      await ask(SURVIVOR.prepare, { run: 1, survivors: [SELF!], orders });
      await ask(SURVIVOR.force, { run: 1 });
      return record.facts.orders.map(({ group }) => group.name);
    },
  };
}

test('a group whose change of members waits for the lost ones is forced, although it confirms reads', async () => {
  const survivor = changingLeader(votersOf(SELF, OTHER, LOST));
  assert.equal(await survivor.outcome(), 'forced');
  assert.deepEqual(await survivor.force(), ['files']);
});

test('RC1 a group whose change of members needs only the survivors is not forced', async () => {
  const survivor = changingLeader(votersOf(SELF));
  assert.equal(await survivor.outcome(), 'kept');
  await assert.rejects(survivor.force(), /the group files has a leader again/);
});

test('RC8 a former host gets its position also from a survivor that was being removed', async () => {
  const start = { index: 7, epoch: 2, membership: votersOf(OTHER) };
  const record = emptyRecord();
  const status = { stopped: false };
  let asking: Promise<unknown> | undefined;
  let restarts = 0;
  new OutdatedJournals({
    record,
    restart: () => restarts++,
    ports: {
      cluster: {
        replica: { status: () => status },
        machine: {
          directory: { list: () => [{ id: SELF }], leaving: () => [{ id: OTHER }] },
          state: () => ({ isDropped: () => false }),
        },
      },
      members: { serve() {}, ask: async (id: string) => (id === OTHER ? start : undefined) },
      reaches: () => true,
      // One round of questions is enough.
      sleep: async () => (status.stopped = true),
      inBackground: (work: Promise<unknown>) => (asking = work),
    },
  } as never).add([GROUP]);
  await asking;
  assert.deepEqual([record.facts.outdated, restarts], [[{ group: GROUP, start }], 1]);
});

test('RC2 the entries of another survivor reach the order whole, wherever a page ends', async () => {
  const entryOf = (payload: string) => ({ index: 5, epoch: 1, kind: 'command', payload });
  const fillsPage = 2 ** 20 - JSON.stringify([entryOf('')]).length;
  for (const length of [1, fillsPage - 1, fillsPage, fillsPage + 1, 2 * fillsPage + 99]) {
    const entries = [entryOf(''.padEnd(length, 'payload'))];
    const other = changingLeader(votersOf(SELF), { entries });
    const survivor = changingLeader(votersOf(SELF, OTHER, LOST), { contributor: other });
    await survivor.force();
    assert.ok(
      JSON.stringify(survivor.record.facts.orders[0]?.entries) === JSON.stringify(entries),
      `${length}`,
    );
  }
});

test('RC2 pages of the entries for two recoveries are not mixed', async () => {
  const { ask } = changingLeader(votersOf(SELF), { entries: ['x'.repeat(2 ** 20)] });
  const first = await ask(SURVIVOR.entries, { group: GROUP, after: 4, offset: 0 });
  await ask(SURVIVOR.fence, { run: 2, lost: [] });
  await assert.rejects(
    ask(SURVIVOR.entries, { group: GROUP, after: 4, offset: first.length }),
    /another recovery has begun/,
  );
});

test('RC2 a survivor gives the later entries of its journal as text, and does not take a foreign journal for none', () => {
  const disk = Object.assign(new MemoryDisk(), { close() {} });
  let identity = IDENTITY;
  const ports = {
    protocol: 'paxos',
    machine: { state: () => ({ list: () => [] }) },
    payloadText: { encode: (bytes: Uint8Array) => bytes.join() },
    journalOf: () => ({ disk, clock: { nowMs: () => 0 }, identity, salt: SALT }),
  };
  const copies = new OwnCopies(ports as never, emptyRecord());
  assert.deepEqual(copies.contribution(GROUP, 0), []);
  appendEntries(open(disk), 1, 3);
  disk.settle();
  const later = open(disk).recovered.entries.slice(1);
  assert.equal(later.length, 2);
  assert.deepEqual(
    copies.contribution(GROUP, 1),
    later.map((entry) => ({ ...entry, payload: entry.payload.join() })),
  );
  identity = { ...IDENTITY, memberId: OTHER! };
  assert.throws(() => copies.contribution(GROUP, 1), new RegExp(OTHER!));
});
