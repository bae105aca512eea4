/** Opens a member's directories with the steps of a real start, but without sockets, timers or any repair. */
import assert from 'node:assert/strict';
import { describeJournalError, type Entry, recoverJournal } from '@synod/consensus';
import { type Backend, ConnectedOutputs, type CoordinationMachine, createMachine } from '@synod/coordination';
import { settleIdentity } from '../../runtime/src/start/settle-identity.ts';
import { takeDirectories } from '../../runtime/src/start/taken-directories.ts';
import type { MemberConfig } from '../../server/src/host/member-config.ts';
import { openMemberReplica } from '../../server/src/member/open-member-replica.ts';
import { openStorage } from '../../server/src/member/storage.ts';
import { NO_LOG, TUNING } from './members.ts';

export interface Recovered {
  readonly machine: CoordinationMachine;
  readonly incarnation: number;
  readonly hardState: Uint8Array | undefined;
  /** The log begins after this index. */
  readonly trimmedIndex: number;
  readonly entries: readonly Entry[];
}

/** @throws if the member refuses to start, or warns of damage */
export async function recover(config: MemberConfig, inspect: (recovered: Recovered) => void): Promise<void> {
  // Warnings about the place of the directories, such as a file system in memory, are not about the image.
  const storage = openStorage(config, {}, { ...takeDirectories(config), warnings: [] });
  try {
    assert.ok(storage.warnings.length === 0, `a crash was taken for damage: ${storage.warnings.join()}`);
    const found = recoverJournal(storage.disk);
    if (!found.ok) assert.fail(describeJournalError(found.error));
    const identity = await settleIdentity(config, storage, NO_LOG);
    const machine = storage.load(() => machineOn(storage.backend, config));
    const { replica, entries } = await openMemberReplica({
      config,
      identity,
      machine,
      disk: storage.disk,
      tuning: TUNING,
      transport: { send() {}, queuedBytes: () => 0 },
      electionTicks: 10,
      awaitsState: false,
      stateBytes: () => 0,
      observe() {},
    });
    const { incarnation, trimmedIndex } = replica.status();
    await new Promise<void>((resolve) => replica.stop(resolve));
    // The replica does not wait for the removal of old snapshot files, which must not reach the next image.
    while (storage.disk['queues'].size > 0) await new Promise(setImmediate);
    inspect({ machine, incarnation, hardState: found.journal.state.hardState, trimmedIndex, entries });
  } finally {
    await storage.close();
  }
}

export function machineOn(backend: Backend, config: MemberConfig): CoordinationMachine {
  const founders = config.founders.map((founder) => ({ ...founder, clientUrls: [], isLearner: false }));
  return createMachine({ backend, outputs: new ConnectedOutputs(), founders });
}
