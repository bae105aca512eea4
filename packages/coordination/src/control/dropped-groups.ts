/** Tells when a member may delete the journal of a dropped group. */
import { type GroupRecord, groupsModule } from '../groups/groups-module.ts';
import type { CoordinationMachine } from '../machine/machine.ts';

export class DroppedGroups {
  private readonly machine: CoordinationMachine;
  /** By group: an index at which this member knew of the drop. */
  private readonly knownAt = new Map<string, number>();

  constructor(machine: CoordinationMachine) {
    this.machine = machine;
  }

  /** Those whose drop is in the durable state. After a crash without a quorum, a member would otherwise miss the journal (GR2). */
  deletable(): GroupRecord[] {
    const { machine, knownAt } = this;
    const dropped = machine.state(groupsModule).dropped();
    for (const { name } of dropped) if (!knownAt.has(name)) knownAt.set(name, machine.appliedIndex);
    return dropped.filter(({ name }) => knownAt.get(name)! <= machine.durableIndex);
  }
}
