/** Runs with correct machines, so any failure is a fault of the library. */
import { MachineRun } from '../../src/simulation/machine-run.ts';
import type { MachinePlan } from '../../src/simulation/machine-world.ts';
import { Bank, DiskBank, EagerBank, keepsMoney, move, moveOrSwap } from './banks.ts';

type Choice = Pick<MachinePlan, 'seed' | 'protocol'>;
type Kind = typeof Bank | typeof DiskBank;

export const SEARCHES = [Bank, DiskBank, EagerBank].flatMap((Kind) => [
  { title: `${Kind.name} goes through all faults`, run: (choice: Choice) => allFaults(Kind, choice) },
  {
    title: `a ${Kind.name} that differs fetches the others' state`,
    run: (choice: Choice) => oneDiffers(Kind, choice),
  },
  { title: `${Kind.name} goes through a storm of crashes`, run: (choice: Choice) => storm(Kind, choice) },
]);

function planOf(Kind: Kind, choice: Choice): MachinePlan {
  const members = choice.seed % 5 === 0 ? 5 : 3;
  return {
    ...choice,
    members,
    factories: [() => new Kind()],
    command: move,
    setup: [],
    queries: ['all'],
    invariant: keepsMoney,
  };
}

function allFaults(Kind: Kind, choice: Choice) {
  const upgrade = { factories: [() => new Kind(1), () => new Kind(2)], command: moveOrSwap };
  return new MachineRun({ ...planOf(Kind, choice), ...(choice.seed % 2 === 0 && upgrade) }).run();
}

/** Members crash again while they start, replay, save and restore. */
function storm(Kind: Kind, choice: Choice) {
  const run = new MachineRun(planOf(Kind, choice));
  const random = run.world.randomFor('storm');
  const points = [
    'open',
    'recovered',
    'commit',
    'snapshot',
    'restore',
    'stateDigest',
    'snapshotReceived',
    'snapshotWritten',
    'trimmed',
  ];
  return run.run(async () => {
    for (let round = 0; round < 60; round++) {
      const host = random.pick(run.hosts);
      if (random.chance(0.1)) host.crash();
      else host.start();
      host.crashesAfter = random.chance(0.7) ? random.pick(points) : undefined;
      await run.world.sleep(random.skewed(1, 1200));
    }
    for (const host of run.hosts) host.crashesAfter = undefined;
    await run.world.sleep(1000);
  });
}

/** Gives one member more money, three times. It may crash while it finds out or fetches. */
function oneDiffers(Kind: Kind, choice: Choice) {
  const run = new MachineRun({ ...planOf(Kind, choice), whenDiffers: 'fetch' });
  const random = run.world.randomFor('differences');
  return run.run(async () => {
    for (let round = 0; round < 3; round++) {
      const host = random.pick(run.hosts);
      const bank = () => host.life!.watched.machine as Bank;
      host.isCompared = false;
      run.world.note(`${host.name} is made to differ`);
      bank().state.balances[0]! += 1000;
      host.crashesAfter = random.pick([
        undefined,
        'differs',
        'snapshotReceived',
        'restore',
        'commit',
        'stateRegained',
        'trimmed',
      ]);
      await run.until(`mend ${host.name}`, () => {
        host.start();
        return host.member !== undefined && host.member.doubt === undefined && keepsMoney(bank());
      });
      host.crashesAfter = undefined;
      await run.world.sleep(1000);
      await run.recover();
      host.isCompared = true;
      await run.recover();
    }
  });
}
