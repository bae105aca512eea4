/** The last checks before autopilot or a joining machine takes the place of a member. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Departures } from '../../src/control/departures.ts';
import { removeDead } from '../../src/control/managed/admission.ts';
import { Autopilot } from '../../src/control/managed/autopilot.ts';

const MEMBERS = ['m1', 'm2', 'm3', 'm4'].map((id) => ({
  ...{ id, name: id, peerUrls: [], clientUrls: [id] },
  isLearner: id === 'm4',
  ...(id === 'm4' && { isEnlisted: true as const }),
}));
const RUNNING = ['m1', 'm2', 'm4'];
const NO_COPY = [{ severity: 'failure', problem: 'A file has no copy.' }];
const REMEDIES = { runs: '', isNeeded: () => '' };
const NO_DISK = [{ severity: 'failure', isLackOfDisks: true }];

/** m1 leads, m3 is down, and m4 is a spare. `findings` are those of a capability without m3. */
function cluster({
  findings = [] as object[],
  reaches = RUNNING,
  returnsAtLast = false,
  own = [] as object[],
  alarms = [] as object[],
}) {
  const seen = { nowMs: 0, deeds: 0, isBack: false };
  const membership = { voters: ['m1', 'm2', 'm3'], outgoingVoters: [], learners: ['m4'] };
  const replicas = { 0: { leader: 'm1', isCurrent: true, membership, store: { alarms } } };
  const act = (_: unknown, { complete }: { complete(result: object): void }) => {
    seen.deeds++;
    complete({ kind: 'rolesAssigned', isDone: true });
  };
  const ports = {
    cluster: {
      knownLeader: 'm1',
      service: { memberId: 'm1', term: 1, submit: act, removeMember: act },
      machine: {
        directory: { list: () => MEMBERS, leaving: () => [] },
        state: () => ({ takers: () => [], list: () => [] }),
      },
      replica: { status: () => ({ membership }) },
      voterReports: { current: [] },
    },
    members: {
      serve() {},
      async ask(id: string, _: object, { without }: { without?: string[] }) {
        if (id === 'm3') throw new Error('no answer');
        if (without === undefined)
          return { reaches, replicas, opening: [], disputed: [], findings: own, capabilities: ['files'] };
        seen.isBack = returnsAtLast;
        return without.includes('m3') ? findings : [];
      },
    },
    reaches: (id: string) => id !== 'm3' || seen.isBack,
    roundTripMs: () => 1,
    nowMs: () => seen.nowMs,
    wallClockMs: () => 0,
    log: { warn() {} },
  } as never;
  const words = { ofFailure: ({ finding }: { finding?: { problem: string } }) => finding?.problem } as never;
  return {
    seen,
    control: { ports, departures: new Departures(ports, async () => words) } as never as Parameters<
      typeof removeDead
    >[0],
  };
}

/** Autopilot watches for ten minutes. */
async function watch(world: Parameters<typeof cluster>[0], isOn = true) {
  const { seen, control } = cluster(world);
  const events: object[] = [];
  const settings = () => ({ voters: 3, deadAfterMs: 300_000, isOn });
  const pilot = new Autopilot({ ...control, settings, observe: (event) => events.push(event) });
  for (; seen.nowMs < 600_000 && seen.deeds === 0 && !seen.isBack; seen.nowMs += 1_000) await pilot.steer();
  return { ...seen, last: events.at(-1) };
}

test('O10: a dead voter is replaced after five minutes, also if uploads lack its disk', async () => {
  const step = { action: 'replace', spare: 'm4', voter: 'm3', voters: ['m1', 'm2', 'm3'] };
  assert.partialDeepStrictEqual(await watch({ findings: NO_DISK }), {
    nowMs: 301_000,
    last: { kind: 'taken', step },
  });
});

test('O10: a dead voter stays while it has the last copy of some data', async () => {
  assert.partialDeepStrictEqual(await watch({ findings: NO_COPY }), {
    deeds: 0,
    last: { objection: 'A file has no copy.' },
  });
});

test('O10: a voter stays that returns at the last moment', async () => {
  assert.partialDeepStrictEqual(await watch({ returnsAtLast: true }), { deeds: 0, isBack: true });
});

test('autopilot does nothing while it is off (consul#3730)', async () => {
  assert.equal((await watch({}, false)).deeds, 0);
});

test('MC6: a member stays while another one reaches it, or while it alone has some data', async () => {
  for (const [world, expected] of [
    [{ reaches: [...RUNNING, 'm3'] }, /m3 still runs/],
    [{ findings: NO_COPY }, /data of m3. A file has no copy/],
    [{ own: [{ severity: 'failure', problem: 'Its disk fails.' }] }, /data of m3. Its disk fails/],
    [{ alarms: [{ kind: 'corrupt' }] }, /data of m3/],
  ] satisfies [object, RegExp][]) {
    const { seen, control } = cluster(world);
    await assert.rejects(removeDead(control, MEMBERS[2]!, REMEDIES), expected);
    assert.equal(seen.deeds, 0);
  }
});

test('MC6: a lack of disks for uploads keeps no dead member, because its replacement is the cure', async () => {
  const { seen, control } = cluster({ findings: NO_DISK });
  await removeDead(control, MEMBERS[2]!, REMEDIES);
  assert.equal(seen.deeds, 1);
});

test('MC6: a full memory or store keeps no dead member', async () => {
  const own = [{ severity: 'failure', isLackOfMemory: true }];
  const { seen, control } = cluster({ own, alarms: [{ kind: 'noSpace' }] });
  await removeDead(control, MEMBERS[2]!, REMEDIES);
  assert.equal(seen.deeds, 1);
});

test('GR3: a removed voter is needed until the membership without it is committed', () => {
  const membership = { voters: ['a'], outgoingVoters: [], learners: [], learnersNext: [] };
  const status = { membership, changingMembership: false, commitIndex: 4, lastIndex: 5 };
  const machine = { state: () => ({ list: () => [{ name: 'files' }], of: () => undefined }) };
  const copies = { copies: () => [{ name: 'files', status, lastCopiesAt: [] }] };
  const ports = { cluster: { machine }, copies, members: { serve() {} } };
  const departures = new Departures(ports as never, undefined as never);
  assert.equal(departures.dependOn('000000000000000b'), true);
  // A busy group always has entries that are not committed.
  Object.assign(status, { commitIndex: 5, lastIndex: 9 });
  assert.equal(departures.dependOn('000000000000000b'), false);
});
