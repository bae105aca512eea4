/** A leader that is no longer a host of its group gives up the lead, and the move goes on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupKeeper } from '../../src/service/group-keeper.ts';
import { VoterReports } from '../../src/service/placement/voter-reports.ts';

const id = (digit: string): string => digit.repeat(16);
const [DRAINED, WITNESS, OLD, NEW] = [id('a'), id('b'), id('c'), id('d')];

/** The drained leader's last step, while these followers answer. */
function stepWith(followers: readonly string[], comesBack = false): unknown {
  const hosts = [WITNESS, OLD, NEW];
  const status = {
    role: 'leader',
    epoch: 1,
    leader: DRAINED,
    lastIndex: 9,
    membership: { voters: [DRAINED, WITNESS, OLD], outgoingVoters: [], learners: [NEW] },
    progress: hosts.map((id) => ({ id, matchIndex: 9, recentlyActive: followers.includes(id) })),
  };
  const voterReports = new VoterReports({ self: DRAINED, rank: 1, calls: { serve() {} } } as never);
  voterReports.mirror(hosts.map((id) => ({ id, rank: id === WITNESS ? 0 : 1 })) as never, 1);
  const read = (done: () => void) => done();
  const machine = {
    directory: { leaving: () => [], standing: () => 'member' },
    state: () => ({ of: () => ({ stage: 'switching', hosts, target: hosts }) }),
  };
  let step: unknown;
  const keeper = new GroupKeeper({
    replica: {
      status: () => status,
      transferLeadership: (to: string) => (step = { to }),
      changeMembership: ({ voters }: { voters: string[] }) => (step = { voters }),
    },
    cluster: { machine, voterReports, replica: { read }, service: { hasLeader: true } },
    electionTimeoutTicks: 1,
  } as never);
  for (let tick = 0; tick < 3; tick++) {
    keeper.tick();
    if (comesBack) status.epoch += 2;
  }
  return step;
}

test('a former host hands over to a host that will keep the lead, and not to a witness', () => {
  assert.deepEqual(stepWith([WITNESS, OLD, NEW]), { to: OLD });
});

test('if only a witness could take the lead, a former host changes the voters itself', () => {
  assert.deepEqual(stepWith([WITNESS, NEW]), { voters: [WITNESS, OLD, NEW] });
});

test('a former host that gets the lead back changes the voters itself', () => {
  assert.deepEqual(stepWith([WITNESS, OLD, NEW], true), { voters: [WITNESS, OLD, NEW] });
});
