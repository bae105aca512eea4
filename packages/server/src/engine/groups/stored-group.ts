/** Reads a group's files without taking part in it, for a backup at a member that has started without a quorum. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Entry, groupNumber, JOURNAL_DIRECTORY, recoverJournal } from '@synod/consensus';
import {
  BASE_MODULES,
  ConnectedOutputs,
  createMachine,
  type GroupRecord,
  StateModules,
} from '@synod/coordination';
import { StateBackups } from '@synod/coordination/service/state-backups.ts';
import { atOnce } from '@synod/coordination/state/load-steps.ts';
import { NodeDisk } from '@synod/runtime/storage/node-disk.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import { STATE_FILE } from '../storage/lmdb-backend.ts';
import { isStateAwaited } from '../storage/replaced-state.ts';
import type { GroupParts } from './group-parts.ts';
import type { GroupStateOptions, StoredState } from './groups-api.ts';

/** See `Groups.entriesAfter`. */
export function journalEntries(around: GroupParts, group: GroupRecord, after: number): Entry[] | undefined {
  const disk = new NodeDisk(around.dataDirectory, { [JOURNAL_DIRECTORY]: around.journalDirectory });
  const found = recoverJournal(disk, groupNumber(group.number));
  disk.close();
  if (!found.ok || found.journal.state.identity === undefined) return undefined;
  const { identity } = found.journal.state;
  const { snapshot, entries } = found.journal.state.log(identity);
  if (snapshot.index > after) return undefined;
  const slots: Entry[] = [];
  for (const entry of entries) {
    const at = entry.index - after - 1;
    // An index that is written again cuts Raft's log, and replaces one slot of Multi-Paxos.
    if (identity.protocol === 'raft') slots.length = Math.min(slots.length, Math.max(0, at));
    if (at >= 0) slots[at] = entry;
  }
  let count = 0;
  while (slots[count] !== undefined) count++;
  return slots.slice(0, count);
}

/** The journal's entries are applied only in memory: nothing commits this store. */
export async function readStoredState(
  around: GroupParts,
  group: GroupRecord,
  options: Pick<GroupStateOptions, 'modules'>,
): Promise<(StoredState & { close(): Promise<void> }) | undefined> {
  const directory = groupDirectory(around.dataDirectory, group.name);
  if (!existsSync(join(directory, STATE_FILE)) || isStateAwaited(directory)) return undefined;
  const backend = atOnce(around.openBackend(directory));
  try {
    const modules = new StateModules([...BASE_MODULES, ...options.modules]);
    const machine = createMachine({ backend, outputs: new ConnectedOutputs(), modules, founders: [] });
    const first = machine.appliedIndex;
    const entries = journalEntries(around, group, first);
    if (entries === undefined)
      throw new Error(`the journal of the group ${group.name} does not continue its store`);
    while (machine.appliedIndex < first + entries.length) {
      machine.apply(entries.slice(machine.appliedIndex - first));
      await nextTurn();
    }
    const backups = new StateBackups({ machine, storedBytes: () => backend.sizes().usedBytes });
    return {
      machine,
      service: { backup: (completion) => backups.begin(completion), backupObstacle: () => backups.refusal },
      close() {
        backups.stop();
        return backend.close();
      },
    };
  } catch (error) {
    await backend.close();
    throw error;
  }
}
