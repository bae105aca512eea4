/** O6: a new cluster is forced on a member that lacks entries which the observers have applied. */
import { forceAlone, forcedPaxosMembership, forcedRaftMembership } from '@synod/consensus';
import { MEMBER_CALLER, observersModule } from '@synod/coordination';
import { NO_WATCHER } from '../checkers/protocol-under-test.ts';
import { StateHashCheck } from '../checkers/state-hash-check.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { CommandLog } from '../model/command-log.ts';
import { whoLags } from '../run/convergence.ts';
import type { TreeTrials } from './tree-trials.ts';

const LOST_WRITES = 3;
const STAGE_MS = 120_000;
const FORCED = { raft: forcedRaftMembership, paxos: forcedPaxosMembership };

/** The other members must be a quorum without the survivor. The world's clients must have stopped. */
export function forceNewCluster(trials: TreeTrials, survivor: SimulatedMember): void {
  const { world } = trials;
  const { queue, parts: old } = world;
  const commandLog = new CommandLog(() => {});
  for (let index = 1; index <= survivor.life!.machine.appliedIndex; index++)
    commandLog.applies(survivor.place, [old.commandLog.at(index)!]);
  world.injector.downUntilMs[survivor.place] = queue.nowMs + STAGE_MS;
  survivor.end(undefined);
  for (let i = 0; i < LOST_WRITES; i++) trials.write([world.leader()!], 'lost');
  for (const member of world.members) if (member !== survivor) member.wipe();

  const generation = old.generation + 1;
  const stateHashes = new StateHashCheck();
  const checker = { beginLife: () => NO_WATCHER, unrest: () => undefined, elections: 0 };
  world.parts = { ...old, generation, commandLog, stateHashes, checker };
  survivor.around = world.parts;
  survivor.mayFeed = false;
  const clock = { nowMs: () => queue.nowMs, defer: (job: () => void) => queue.after(0, job) };
  forceAlone({ ...survivor.journalOptions, clock }, FORCED[old.protocol.name], () => survivor.start());
  trials.demand('O6', STAGE_MS, () => world.leader() !== survivor && 'the survivor does not lead');
  // Its log passes that of the observers, and they have time to find it.
  for (let i = 0; i <= LOST_WRITES; i++) trials.write([survivor], 'new');
  world.advance(3_000);
  const complete = (): void => {
    survivor.mayFeed = true;
  };
  survivor.life!.service.submitTo(
    observersModule,
    { module: 'observers', kind: 'endAll', generation },
    { complete },
    MEMBER_CALLER,
  );
  trials.demand('O6', STAGE_MS, () => {
    const kept = world.observers.find(({ around }) => around === old);
    return kept
      ? `m${kept.place} keeps the log of the old cluster`
      : whoLags(world.observers, commandLog.last);
  });
  for (const { place, life } of [survivor, ...world.observers]) stateHashes.compare(place, life!.machine);
}
