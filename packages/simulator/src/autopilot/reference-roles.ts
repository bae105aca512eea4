/** Who should vote after each committed command of autopilot, and the check that their number never falls (O10). */
import { decodeMembership } from '@synod/consensus';
import type { StateCommand } from '@synod/coordination';
import type { AutopilotCommand } from '@synod/coordination/autopilot/autopilot-module.ts';
import { require } from '../model/rule-broken.ts';
import type { World } from '../run/world.ts';

export class ReferenceRoles {
  readonly tally = { replace: 0, exchange: 0, promote: 0, drop: 0, outdated: 0, operations: 0 };
  readonly voters: Set<string>;
  readonly spares = new Set<string>();
  private readonly world: World;
  private readonly enlisted = new Set<string>();
  private checkedIndex = 0;
  /** In the last committed membership of the consensus. */
  private voterCount: number;

  constructor(world: World) {
    this.world = world;
    this.voters = new Set(world.members.map(({ id }) => id));
    this.voterCount = this.voters.size;
  }

  apply(given: StateCommand): boolean {
    const command = given as AutopilotCommand;
    const { voters, spares } = this;
    if (command.kind === 'enlist') {
      if (this.enlisted.has(command.id)) return false;
      this.enlisted.add(command.id);
      (voters.size < command.votersWanted ? voters : spares).add(command.id);
      return true;
    }
    const { action, spare, voter } = command;
    const isCurrent = spares.has(spare) && [...voters].sort().join() === command.voters.join();
    this.tally[isCurrent ? action : 'outdated']++;
    if (!isCurrent) return false;
    spares.delete(spare);
    voters.delete(voter);
    if (action !== 'drop') voters.add(spare);
    if (action === 'exchange') spares.add(voter);
    return true;
  }

  /** @throws RuleBroken */
  check(): void {
    const { commandLog, members } = this.world;
    while (this.checkedIndex < commandLog.last) {
      const { kind, payload, index } = commandLog.at(++this.checkedIndex)!;
      if (kind !== 'membership') continue;
      const count = decodeMembership(payload).voters.length;
      require(count >= this.voterCount, 'O10', () =>
        `entry ${index} lowers the voters from ${this.voterCount} to ${count}`);
      this.voterCount = count;
      this.tally.operations++;
    }
    for (const { place, life } of members) {
      if (life?.machine.appliedIndex !== commandLog.last) continue;
      const listed = life.machine.directory
        .list()
        .filter(({ isLearner, isEnlisted }) => !isLearner || isEnlisted);
      const isRight =
        listed.length === this.voters.size + this.spares.size &&
        listed.every(({ id, isLearner }) => (isLearner ? this.spares : this.voters).has(id));
      require(isRight, 'O10', () => `m${place} lists other roles than the steps in the log give`);
    }
  }
}
