/** Decides whether a member that recovered has lost or invented anything. Each check throws if so. */
import assert from 'node:assert/strict';
import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import { type Entry, unreachable } from '@synod/consensus';
import { decodeHardState as decodePaxosState } from '@synod/consensus/paxos/state.ts';
import { decodeHardState as decodeRaftState } from '@synod/consensus/raft/state.ts';
import { type CoordinationMachine, key, MemoryBackend, rangeQuery } from '@synod/coordination';
import type { MemberConfig } from '../../server/src/host/member-config.ts';
import { type Member, untilAvailable } from './members.ts';
import { type Acknowledgement, type ClusterHistory, entryText } from './recording.ts';
import { machineOn, type Recovered } from './recover.ts';

export class Judge {
  private readonly history: ClusterHistory;
  private readonly config: MemberConfig;
  /** By index: the state of a machine in memory that never crashed. */
  private readonly stateHashes: string[];

  constructor(history: ClusterHistory, config: MemberConfig) {
    this.history = history;
    this.config = config;
    const machine = machineOn(new MemoryBackend(), config);
    this.stateHashes = [machine.stateHash()];
    for (let index = 1; index <= history.committed.size; index++) {
      applyWhole(machine, history.committed.get(index)!);
      this.stateHashes.push(machine.stateHash());
    }
  }

  checkRecovered(recovered: Recovered, acknowledgements: readonly Acknowledgement[]): void {
    const { machine, entries, trimmedIndex } = recovered;
    const { written, committed } = this.history;
    for (const entry of entries) assert.ok(written.has(entryText(entry)), `invented: entry ${entry.index}`);
    // The last record of an index counts.
    const log = new Map<number, Entry>(entries.map((entry) => [entry.index, entry]));
    const lacking = [...committed.values()]
      .filter((entry) => entry.index > trimmedIndex && !hasSameValue(entry, log.get(entry.index)))
      .map(({ index }) => index);
    const reached = Math.min(committed.size + 1, ...lacking) - 1;
    assert.ok(machine.appliedIndex <= reached, `lost: entry ${reached + 1}, which the state has applied`);
    this.checkState(machine);
    while (machine.appliedIndex < reached) applyWhole(machine, log.get(machine.appliedIndex + 1)!);
    this.checkState(machine);
    for (const what of acknowledgements)
      if (!this.remembers(recovered, lacking, what)) assert.fail(`lost: ${JSON.stringify(what)}`);
    const range = machine.range(rangeQuery({ from: key('a'), to: key('z') }));
    assert.ok(range.kind === 'range');
    this.checkKeys(
      machine.revision,
      range.records.map(({ key, value }) => [key, text(value)]),
    );
  }

  /** For members that run again. They must serve the last acknowledged revision, and take writes. */
  async checkServing(
    members: readonly Member[],
    acknowledgements: readonly Acknowledgement[],
  ): Promise<void> {
    const revision = Math.max(
      1,
      ...acknowledgements.map((what) => (what.kind === 'revision' ? what.revision : 0)),
    );
    const request = { key: Buffer.from('a'), range_end: Buffer.from('z'), revision: BigInt(revision) };
    for (const { client } of members) {
      const { kvs = [] } = await untilAvailable(() => client.call('KV', 'Range', request));
      this.checkKeys(
        revision,
        (kvs as TableMessage[]).map(({ key, value }) => [text(key), text(value)]),
      );
    }
    for (const { client } of members) await untilAvailable(() => client.put('after', 'the crash'));
  }

  private remembers(recovered: Recovered, lacking: readonly number[], what: Acknowledgement): boolean {
    const { machine, hardState, incarnation } = recovered;
    switch (what.kind) {
      case 'revision':
        return machine.revision >= what.revision;
      case 'compaction':
        return machine.compactRevision >= what.revision;
      case 'entries':
        return !lacking.some((index) => index >= what.first && index <= what.last);
      case 'incarnation':
        return incarnation > what.incarnation;
      case 'vote': {
        if (hardState === undefined) return false;
        const state = (this.config.protocol === 'raft' ? decodeRaftState : decodePaxosState)(hardState);
        const [epoch, candidate] = 'term' in state ? [state.term, state.vote] : [state.promised, state.owner];
        return epoch > what.epoch || (epoch === what.epoch && candidate === what.candidate);
      }
      default:
        return unreachable(what);
    }
  }

  private checkState(machine: CoordinationMachine): void {
    const index = machine.appliedIndex;
    assert.equal(machine.stateHash(), this.stateHashes[index], `invented: the state at index ${index}`);
  }

  /** Compares with what the clients sent and were told, so it does not rely on the state machine. */
  private checkKeys(revision: number, found: readonly [string, string][]): void {
    const keys: Record<string, string | null> = {};
    for (let at = 2; at <= revision; at++)
      Object.assign(keys, this.history.answers.get(at) ?? assert.fail(`invented: revision ${at}`));
    const expected = Object.entries(keys).filter(([, value]) => value !== null);
    assert.deepEqual(
      new Map(found),
      new Map(expected),
      `the keys at revision ${revision} are not what clients wrote`,
    );
  }
}

/** Paxos may accept a chosen value again at a higher ballot, so epochs are not compared. */
function hasSameValue(entry: Entry, other: Entry | undefined): boolean {
  return entry.kind === other?.kind && Buffer.compare(entry.payload, other.payload) === 0;
}

function applyWhole(machine: CoordinationMachine, entry: Entry): void {
  while (machine.appliedIndex < entry.index) machine.apply([entry]);
}

function text(bytes: unknown): string {
  return Buffer.from(bytes as Uint8Array).toString();
}
