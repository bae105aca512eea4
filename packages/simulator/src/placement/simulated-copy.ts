/** One member's copy of one group during one life: the ports of the production `PlacedCopy`, on the simulated disk. */
import {
  type GroupNumber,
  groupNumber,
  groupPrefix,
  JOURNAL_DIRECTORY,
  type Lane,
  type MemberId,
} from '@synod/consensus';
import { SNAPSHOT_DIRECTORY } from '@synod/consensus/replica/snapshot-files.ts';
import { type CoordinationMember, groupsModule, type MemoryBackend, type OwnCopy } from '@synod/coordination';
import { type CopyFacts, factsOfState } from '@synod/coordination/control/copy-facts.ts';
import { type CopyPorts, PlacedCopy } from '@synod/coordination/control/placed-copy.ts';
import { catchUp } from '@synod/coordination/control/ports.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import type { MoveMutant } from './move-mutants.ts';
import { RunningGroup, type RunningGroupParts } from './running-group.ts';

/** What a member has of a group beside the files of its journal and snapshots. */
export interface StoredCopy {
  /** Undefined: it was deleted. */
  backend: MemoryBackend | undefined;
  /** The mark that a former host leaves (H3). */
  isStateAwaited: boolean;
}

export interface CopyParts extends Omit<RunningGroupParts, 'store' | 'opened' | 'failed'> {
  /** False: it is open at every member. */
  readonly isPlaceable: boolean;
  readonly host: RunningGroupParts['host'] & { readonly stores: Map<string, StoredCopy> };
  readonly newBackend: () => MemoryBackend;
}

const REOPEN_MS = 500;
/** Sending the clients away takes up to this long. */
const VACATE_MS = 150;

export class SimulatedCopy {
  private readonly parts: CopyParts;
  private readonly placed: PlacedCopy | undefined;
  private running: RunningGroup | undefined;
  /** Of the latest opening. */
  private closing: Promise<unknown> = Promise.resolve();
  /** Rises when an opening is called off. */
  private openings = 0;
  private isOpen = false;
  /** From a fault until it is open again. */
  private isDown = false;

  constructor(parts: CopyParts) {
    const { name, ports, isPlaceable } = parts;
    this.parts = parts;
    const keepOpen = (): void => this.open({ opened() {}, closed: keepOpen });
    if (!isPlaceable) keepOpen();
    else
      this.placed = new PlacedCopy({
        ...ports,
        name,
        open: (events) => this.open(events),
        serve() {},
        vacate: () => ports.sleep(VACATE_MS),
        catchUp: () => this.catchUp(),
        giveUp: () => this.giveUp(),
      });
  }

  get phase(): OwnCopy['phase'] {
    return this.placed?.phase ?? (this.isOpen ? 'serving' : 'opening');
  }

  get member(): CoordinationMember | undefined {
    return this.running?.member;
  }

  facts(): CopyFacts {
    const { name, isPlaceable } = this.parts;
    const { member, running, isDown } = this;
    return {
      name,
      isPlaceable,
      isHosted: running !== undefined || isDown,
      isOpening: this.phase === 'opening',
      status: running?.replica?.status(),
      fault: isDown ? 'its disk has failed' : undefined,
      ...(member ? factsOfState(member) : { successors: [] }),
      isDisputed: false,
      needed: [],
      lastCopiesAt: [],
    };
  }

  /** For a dropped group. */
  deleteJournal(number: number): void {
    const { name, host, ports } = this.parts;
    if (this.placed?.mayHaveStore === false && host.stores.delete(name))
      ports.inBackground(removeFiles(host, groupNumber(number), [JOURNAL_DIRECTORY]));
  }

  review(): void {
    this.placed?.review();
  }

  tick(): void {
    this.running?.tick();
  }

  receive(group: GroupNumber, from: MemberId, lane: Lane, bytes: Uint8Array): void {
    if (this.running?.number === group) this.running.receive(from, lane, bytes);
  }

  peerUnreachable(peer: MemberId): void {
    this.running?.peerUnreachable(peer);
  }

  async catchUp(): Promise<boolean> {
    const replica = this.running?.replica;
    const isCurrent = replica !== undefined && (await catchUp({ replica }));
    this.running?.noteState();
    return isCurrent;
  }

  /** The process has ended. */
  abandon(): void {
    if (this.placed !== undefined) this.placed.isEnded = true;
    this.openings++;
    this.running = undefined;
    this.parts.host.stores.get(this.parts.name)?.backend?.crash();
  }

  private open({ opened, closed }: Parameters<CopyPorts['open']>[0]): void {
    const { name, host, ports, newBackend } = this.parts;
    const { openings } = this;
    const begin = (): void => {
      if (openings !== this.openings) return;
      const store = host.stores.get(name) ?? { backend: undefined, isStateAwaited: false };
      store.backend ??= newBackend();
      host.stores.set(name, store);
      this.running = new RunningGroup({
        ...this.parts,
        store,
        opened: () => {
          [this.isOpen, this.isDown] = [true, false];
          opened();
        },
        failed: () => {
          this.isDown = true;
          this.closing = this.close().then(() => ports.sleep(REOPEN_MS));
          closed();
        },
      });
    };
    ports.inBackground(this.closing.then(begin));
  }

  private close(): Promise<unknown> {
    const { running } = this;
    this.running = undefined;
    this.isOpen = false;
    return running === undefined ? this.closing : new Promise<void>((done) => running.close(done));
  }

  /** The mark comes first and the store goes last, as in the server, so that a crash may fall between them. */
  private async giveUp(): Promise<void> {
    const { name, host, ports, watch } = this.parts;
    const records = ports.cluster.machine.state(groupsModule);
    const mutant: MoveMutant | undefined = host.around.mutant;
    const losesJournal = mutant?.deletesJournal === true;
    const number = groupNumber(records.named(name)!.number);
    const replica = this.running?.replica;
    this.openings++;
    if (replica !== undefined) await new Promise<void>((done) => replica.trimAll(done));
    await this.close();
    const store = host.stores.get(name);
    if (store !== undefined) {
      store.isStateAwaited = true;
      watch()?.givenUp(host.id);
    }
    await removeFiles(host, number, [SNAPSHOT_DIRECTORY, ...(losesJournal ? [JOURNAL_DIRECTORY] : [])]);
    if (store !== undefined) store.backend = undefined;
    if (losesJournal) host.stores.delete(name);
    this.isDown = false;
  }
}

export async function removeFiles(
  { disk }: SimulatedMember,
  group: GroupNumber,
  directories: readonly string[],
): Promise<void> {
  for (const directory of directories)
    for (const file of disk.list(directory).filter((name) => name.startsWith(groupPrefix(group))))
      await new Promise((done) => disk.remove(`${directory}/${file}`, done));
}
