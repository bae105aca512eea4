/**
 * RC8. A former host keeps its journal (H3), but has no state, so a recovery may go on from a shorter log. The former host then takes
 * entries for committed that the group has given up. So it ignores the group until the group's leader has named a position that is
 * committed now. Then it restarts, and begins its journal there.
 */
import { assert, type SnapshotMeta } from '@synod/consensus';
import { groupsModule } from '../../groups/groups-module.ts';
import type { ControlPorts } from '../ports.ts';
import { askAll, question } from '../questions.ts';
import type { GroupIdentity, OutdatedJournal, RecoveryRecord } from './recovery-record.ts';

/** Takes the name of a group. Only its leader answers with a position. */
const COMMITTED_POSITION = question<string, SnapshotMeta | undefined>('recover-position', 5_000);
const POLL_MS = 250;

export interface OutdatedJournalsParts {
  readonly ports: ControlPorts;
  readonly record: RecoveryRecord;
  readonly restart: () => void;
}

export class OutdatedJournals {
  private readonly parts: OutdatedJournalsParts;
  private isAsking = false;

  constructor(parts: OutdatedJournalsParts) {
    this.parts = parts;
    parts.ports.members.serve(COMMITTED_POSITION, (name) => committedPosition(parts.ports, name));
    this.beginAsking();
  }

  /** Durable when it returns. A position that was found before no longer counts. */
  add(groups: readonly GroupIdentity[]): void {
    assert(
      groups.every(({ number }) => number > 0),
      'group 0 has no former hosts',
    );
    const others = this.outdated.filter((one) => !groups.some(({ number }) => number === one.group.number));
    this.store([...others, ...groups.map((group) => ({ group }))]);
    this.beginAsking();
  }

  private get outdated(): readonly OutdatedJournal[] {
    return this.parts.record.facts.outdated ?? [];
  }

  private store(outdated: readonly OutdatedJournal[]): void {
    this.parts.record.update({ outdated: outdated.length > 0 ? outdated : undefined });
  }

  private beginAsking(): void {
    if (this.isAsking || this.outdated.length === 0) return;
    this.isAsking = true;
    this.parts.ports.inBackground(this.ask());
  }

  private async ask(): Promise<void> {
    const { ports, restart } = this.parts;
    const { machine, replica } = ports.cluster;
    for (; this.outdated.length > 0 && !replica.status().stopped; await ports.sleep(POLL_MS)) {
      const asked = this.outdated;
      // A group may go on from a survivor that was being removed.
      const members = [...machine.directory.list(), ...machine.directory.leaving()];
      const found = await Promise.all(
        asked.map(async ({ group }) => {
          const answers = await askAll(ports, members, COMMITTED_POSITION, group.name);
          return { group, start: [...answers.values()].find((position) => position !== undefined) };
        }),
      );
      if (asked !== this.outdated || replica.status().stopped) continue;
      const left = found.filter(({ group }) => !machine.state(groupsModule).isDropped(group.name));
      const hasStart = left.some(({ start }) => start !== undefined);
      if (hasStart || left.length < found.length) this.store(left);
      if (hasStart) return restart();
    }
    this.isAsking = false;
  }
}

/** A leader that has confirmed a read has committed an entry of its own epoch, so that is the epoch at its commit index. */
async function committedPosition({ copies }: ControlPorts, name: string): Promise<SnapshotMeta | undefined> {
  const statusNow = async () => {
    await copies.refresh();
    return copies.copies().find((copy) => copy.name === name)?.status;
  };
  const before = await statusNow();
  if (before?.role !== 'leader' || !(await copies.catchUp(name))) return undefined;
  const status = await statusNow();
  if (status?.role !== 'leader' || status.epoch !== before.epoch || status.changingMembership)
    return undefined;
  return { index: status.commitIndex, epoch: status.epoch, membership: status.membership };
}
