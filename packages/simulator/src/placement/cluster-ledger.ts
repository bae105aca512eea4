/** Follows group 0's committed log with a machine of its own, and keeps the ledger of every other group. */
import {
  ConnectedOutputs,
  type CoordinationMachine,
  createMachine,
  groupsModule,
  MemoryBackend,
  type PlacementCommand,
  placementsModule,
} from '@synod/coordination';
import { require } from '../model/rule-broken.ts';
import type { World } from '../run/world.ts';
import { GroupLedger } from './group-ledger.ts';

export class ClusterLedger {
  readonly tally = {
    founded: 0,
    unplaced: 0,
    moves: 0,
    replaced: 0,
    released: 0,
    dropped: 0,
  };
  /** By name, also the dropped ones. */
  readonly groups = new Map<string, GroupLedger>();
  private readonly world: World;
  private readonly ownMachine: CoordinationMachine;
  private readonly namesByNumber = new Map<number, string>();
  /** By group: those that its last move awaits. */
  private readonly awaited = new Map<string, readonly string[]>();

  constructor(world: World) {
    const { listedFounders, modules, mutant } = world.parts;
    this.world = world;
    this.ownMachine = createMachine({
      backend: new MemoryBackend(),
      founders: listedFounders,
      outputs: new ConnectedOutputs(),
      modules,
    });
    mutant?.machine?.(this.ownMachine);
  }

  /** Has everything that is committed. */
  get machine(): CoordinationMachine {
    const { ownMachine: machine, world } = this;
    while (machine.appliedIndex < world.commandLog.last)
      machine.apply([world.commandLog.at(machine.appliedIndex + 1)!]);
    return machine;
  }

  get living(): GroupLedger[] {
    return [...this.groups.values()].filter(({ isDropped }) => !isDropped);
  }

  /** A command about this group was committed just now. `move` is given if it was one. */
  committed(name: string, move?: Extract<PlacementCommand, { kind: 'move' }>): void {
    const { machine, tally } = this;
    const records = machine.state(groupsModule);
    const record = records.named(name);
    if (record === undefined) return;
    const owner = this.namesByNumber.get(record.number) ?? name;
    require(owner === name, 'H5', () => `${name} gets the number ${record.number}, which ${owner} has had`);
    this.namesByNumber.set(record.number, name);

    const placement = machine.state(placementsModule).of(name);
    const group = this.groups.get(name);
    if (records.isDropped(name)) {
      if (group?.isDropped === false) tally.dropped++;
      if (group !== undefined) group.isDropped = true;
    } else if (group === undefined) {
      const checker = this.world.parts.protocol.createChecker(this.world.shape);
      const directory = () => this.machine.directory;
      this.groups.set(name, new GroupLedger({ record, placement, checker, directory }));
      tally[placement === undefined ? 'unplaced' : 'founded']++;
    } else if (placement !== undefined && placement.edition !== group.placement?.edition) {
      this.world.trace.note(`${name} is placed: ${JSON.stringify(placement)}`, { group: name });
      if (move !== undefined) {
        this.awaited.set(name, move.awaited);
        tally[(group.placement?.stage ?? 'settled') === 'settled' ? 'moves' : 'replaced']++;
      }
      if (placement.stage === 'settled') tally.released++;
      group.placed(placement, this.awaited.get(name)!);
    }
  }
}
