/** Carries out the steps of one member's copy of one group during one life, as the server's `PlacedCopy` does. */
import {
  type GroupNumber,
  groupNumber,
  groupPrefix,
  JOURNAL_DIRECTORY,
  type Lane,
  type MemberId,
} from '@synod/consensus';
import { SNAPSHOT_DIRECTORY } from '@synod/consensus/replica/snapshot-files.ts';
import {
  type CoordinationMember,
  groupsModule,
  MEMBER_CALLER,
  type MemoryBackend,
  nextCopyStep,
  type OwnCopy,
} from '@synod/coordination';
import type { GroupsReport } from '@synod/coordination/service/groups-view.ts';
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
  readonly host: RunningGroupParts['host'] & { readonly stores: Map<string, StoredCopy> };
  readonly newBackend: () => MemoryBackend;
}

const REOPEN_MS = 500;
/** Sending the clients away takes up to this long. */
const VACATE_MS = 150;

export class SimulatedCopy {
  phase: OwnCopy['phase'] = 'closed';
  /** From a fault until it is open again. */
  isDown = false;
  private readonly parts: CopyParts;
  private running: RunningGroup | undefined;
  private mayHaveStore = true;
  /** How many steps and closings are under way. */
  private works = 0;

  constructor(parts: CopyParts) {
    this.parts = parts;
  }

  get member(): CoordinationMember | undefined {
    return this.running?.member;
  }

  get lead(): GroupsReport['leads'][string] | undefined {
    const status = this.running?.replica?.status();
    if (status?.role !== 'leader') return undefined;
    const successors = this.member?.placement.successors() ?? [];
    return { epoch: status.epoch, voters: status.membership.voters, successors };
  }

  review(): void {
    const { name, host, cluster } = this.parts;
    while (this.works === 0) {
      const { phase, mayHaveStore } = this;
      const step = nextCopyStep(cluster.machine, { name, member: host.id, phase, mayHaveStore });
      if (step === undefined) return;
      host.around.trace.note(`m${host.place} ${name}: ${step.kind}`);
      if (step.kind === 'open') this.open();
      else if (step.kind === 'serve') this.phase = 'serving';
      else if (step.kind === 'confirm') this.confirm(step.edition, step.mustCatchUp, this.work());
      else if (step.kind === 'vacate') this.vacate(this.work());
      else this.giveUp(this.work());
    }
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

  /** The process has ended. */
  abandon(): void {
    this.works++;
    this.running = undefined;
    this.parts.host.stores.get(this.parts.name)?.backend?.crash();
  }

  /** @returns the function that ends it. The next step follows at the next review. */
  private work(): () => void {
    this.works++;
    return () => void this.works--;
  }

  private open(): void {
    const { name, host, ledger, later, newBackend } = this.parts;
    const store = host.stores.get(name) ?? { backend: undefined, isStateAwaited: false };
    store.backend ??= newBackend();
    host.stores.set(name, store);
    this.mayHaveStore = true;
    this.phase = 'opening';
    this.running = new RunningGroup({
      ...this.parts,
      store,
      opened: () => {
        this.phase = 'open';
        this.isDown = false;
        this.review();
      },
      failed: () => {
        ledger.tally.takenDown++;
        this.isDown = true;
        const done = this.work();
        this.close(() => later(REOPEN_MS, done));
      },
    });
  }

  private close(done: () => void): void {
    const { running } = this;
    this.running = undefined;
    this.phase = 'closed';
    if (running === undefined) done();
    else running.close(done);
  }

  private vacate(done: () => void): void {
    this.phase = 'open';
    this.parts.later(VACATE_MS, done);
  }

  private confirm(edition: number, mustCatchUp: boolean, done: () => void): void {
    const { name, host, cluster } = this.parts;
    const command = { module: 'placements', kind: 'confirm', name, edition, member: host.id } as const;
    const submit = (): void => cluster.service.submit(command, { complete: done }, MEMBER_CALLER);
    if (!mustCatchUp) submit();
    else
      this.running!.replica!.read((failure) => {
        if (failure !== undefined) return done();
        this.running?.noteState();
        submit();
      });
  }

  /** The mark comes first and the store goes last, as in the server, so that a crash may fall between them. */
  private giveUp(done: () => void): void {
    const { name, host, cluster, ledger } = this.parts;
    const records = cluster.machine.state(groupsModule);
    const mutant: MoveMutant | undefined = host.around.mutant;
    const losesJournal = records.isDropped(name) || mutant?.deletesJournal === true;
    const prefix = groupPrefix(groupNumber(records.named(name)!.number));
    const deleteState = (): void => {
      const store = host.stores.get(name);
      if (store !== undefined) {
        store.isStateAwaited = true;
        ledger.groups.get(name)?.givenUp(host.id);
      }
      const paths = [SNAPSHOT_DIRECTORY, ...(losesJournal ? [JOURNAL_DIRECTORY] : [])].flatMap((directory) =>
        host.disk.list(directory).flatMap((file) => (file.startsWith(prefix) ? `${directory}/${file}` : [])),
      );
      this.remove(paths, () => {
        if (store !== undefined) store.backend = undefined;
        if (losesJournal) host.stores.delete(name);
        this.mayHaveStore = false;
        this.isDown = false;
        done();
      });
    };
    const replica = this.running?.replica;
    if (replica === undefined) this.close(deleteState);
    else replica.trimAll(() => this.close(deleteState));
  }

  private remove([path, ...rest]: readonly string[], done: () => void): void {
    if (path === undefined) done();
    else this.parts.host.disk.remove(path, () => this.remove(rest, done));
  }
}
