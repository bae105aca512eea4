/** A production core of Raft or Multi-Paxos, with a disk, unsynced writes, the messages that wait for them, and a state machine. */

import {
  allMembers,
  assert,
  type Effect,
  type Entry,
  epoch,
  type Input,
  type LogRecord,
  logIndex,
  type MemberId,
  NO_INDEX,
  NO_TICKET,
  type PaxosCore,
  type PeerMessage,
  type RaftCore,
  type SnapshotMeta,
  simpleMembership,
  type Ticket,
} from '@synod/consensus';
import { SeededRandom } from '../random/seeded-random.ts';
import { describeMembership, describeMessage } from '../world/describe-message.ts';
import {
  type CoreProtocol,
  type ExploredDisk,
  IDS,
  PAXOS_EXPLORED,
  placeOf,
  RAFT_EXPLORED,
} from './core-protocols.ts';
import {
  allPlaces,
  type ExploredMember,
  type ExplorerSetup,
  type MemberMove,
  type MemberView,
  type MoveOutcome,
  type Places,
  placesOf,
  WRITE_LETTERS,
} from './model.ts';

interface UnsyncedWrite {
  readonly ticket: Ticket;
  readonly records: readonly LogRecord[];
  /** A set, by receiver and text, because a duplicate adds nothing to the network. */
  readonly held: Map<string, { readonly to: MemberId; readonly message: PeerMessage }>;
}

/** With `hasTimers`, three ticks end Raft's election timeout, or a round of polls. */
const SHORT_TIMEOUT_TICKS = 3;
const HEALING_WRITE = 'new';
/** It changes nothing, but the core then draws the consequences of a change that was made from outside. */
const NO_NEWS: Input = { kind: 'applied', index: NO_INDEX };

const idsOf = (places: Places): MemberId[] => placesOf(places).map((place) => IDS[place]!);

export class CoreMember implements ExploredMember {
  private readonly setup: ExplorerSetup;
  private readonly place: number;
  private readonly protocol: CoreProtocol;
  private readonly disk: ExploredDisk;
  /** They name lives, writes and reads, and go on across crashes. */
  private readonly counts = { crashes: 0, writes: 0, reads: 0 };
  private core!: RaftCore | PaxosCore;
  private unsynced: UnsyncedWrite[] = [];
  private durableTicket = NO_TICKET;
  /** The values that the core has handed out. */
  private machine: readonly string[] = [];
  /** The state machine kept the entries up to here through the last crash. The core hands them out again. */
  private keptIndex = 0;
  private isRestoring = false;
  /** Set once faults have stopped. From then on the timers run, with random timeouts. */
  private healing: SeededRandom | undefined;
  /** Of the move under way. */
  private outcome: MoveOutcome | undefined;

  constructor(setup: ExplorerSetup, place: number) {
    const { protocol, voters = allPlaces(setup.scenario), quorum } = setup.scenario;
    const learners = idsOf(allPlaces(setup.scenario)).filter((id) => !idsOf(voters).includes(id));
    const membership = {
      ...simpleMembership({ voters: idsOf(voters), learners }),
      ...(quorum && { quorum }),
    };
    this.setup = setup;
    this.place = place;
    this.protocol = protocol === 'raft' ? RAFT_EXPLORED : PAXOS_EXPLORED;
    this.disk = {
      hardState: undefined,
      snapshot: { index: NO_INDEX, epoch: epoch(0), membership },
      values: [],
      entries: [],
    };
    this.start();
  }

  move(move: MemberMove, outcome?: MoveOutcome): void {
    this.outcome = outcome;
    if (typeof move === 'string') this.act(move);
    else this.step({ kind: 'message', from: IDS[move.from]!, message: move.message }, move.snapshot);
    const { slowDisks = '', slowMachines = '' } = this.setup.scenario;
    for (;;) {
      if (this.unsynced.length > 0 && !slowDisks.includes(String(this.place))) this.sync(1);
      else if (this.canApply && !slowMachines.includes(String(this.place))) this.apply();
      else break;
    }
    if (this.isChecked && this.unsynced.length === 0) this.assertLogIsOnDisk();
  }

  can(move: string): boolean {
    const { role, leader, appliedIndex, trimmedIndex } = this.core.status();
    if (/^(propose|change|transfer|stall)/.test(move)) return role === 'leader';
    if (move === 'read') return leader !== undefined;
    return move !== 'trim' || appliedIndex > trimmedIndex;
  }

  chores(): string[] {
    const chores = ['sync', 'syncAll'].slice(0, this.unsynced.length);
    if (this.canApply) chores.push('apply');
    for (const { id, state } of this.core.status().progress)
      if (state === 'snapshot') chores.push(`snapshotSent-${placeOf(id)}`, `snapshotLost-${placeOf(id)}`);
    return chores;
  }

  view(): MemberView {
    const { core, protocol, disk } = this;
    const { role, epoch, commitIndex, trimmedIndex, lastIndex } = core.status();
    const log = Array.from({ length: lastIndex }, (_, at) => core.entryAt(logIndex(at + 1)));
    const synced = disk.entries.slice(disk.snapshot.index + 1);
    return {
      role,
      round: protocol.roundOf(epoch),
      readRound: core.state.readRound,
      commitIndex,
      trimmedIndex,
      log: log.map(
        (entry) => entry && { value: protocol.valueOf(entry), round: protocol.roundOf(entry.epoch) },
      ),
      disk: [...disk.values, ...synced.map((entry) => entry && protocol.valueOf(entry))],
      chosenOnDisk: protocol.chosenOnDisk(disk),
      applied: this.machine,
    };
  }

  contents() {
    const { core, disk, counts, unsynced, durableTicket, machine, keptIndex, isRestoring } = this;
    return { state: core.state, disk, counts, unsynced, durableTicket, machine, keptIndex, isRestoring };
  }

  healedWith(): number[] | undefined {
    if (!this.machine.includes(HEALING_WRITE)) return undefined;
    return allMembers(this.core.status().membership).map(placeOf);
  }

  private get isChecked(): boolean {
    return this.outcome !== undefined && !this.setup.seeksLostWrite;
  }

  /** A state machine takes a snapshot only after the log durably begins after it. */
  private get canApply(): boolean {
    if (this.isRestoring && this.disk.snapshot.index < this.machine.length) return false;
    return this.machine.length > this.core.state.appliedIndex;
  }

  private act(move: string): void {
    const [verb = '', first = '', second = ''] = move.split('-');
    const peer = IDS[Number(first)]!;
    const { counts, core, disk } = this;
    const verbs: Record<string, () => void> = {
      campaign: () => this.campaign(),
      stall: () => this.step({ kind: 'stalled' }),
      tick: () => this.step({ kind: 'tick' }),
      propose: () => this.propose(`${WRITE_LETTERS[this.place]}${++counts.writes}`),
      read: () => this.read(),
      transfer: () => this.step({ kind: 'transferLeadership', to: peer }),
      change: () =>
        this.step({ kind: 'changeMembership', change: { voters: idsOf(first), learners: idsOf(second) } }),
      unreachable: () => this.step({ kind: 'unreachable', peer }),
      snapshotSent: () => this.step({ kind: 'snapshotSent', to: peer, index: disk.snapshot.index }),
      snapshotLost: () => this.step({ kind: 'snapshotSent', to: peer, index: NO_INDEX }),
      trim: () => this.trim(),
      sync: () => this.sync(1),
      syncAll: () => this.sync(this.unsynced.length),
      apply: () => this.apply(),
      crash: () => this.crash(0),
      restart: () => this.crash(Math.max(this.keptIndex, core.state.appliedIndex)),
      heal: () => this.heal(),
    };
    verbs[verb]!();
  }

  private start(): void {
    const { scenario, mutant } = this.setup;
    const { hardState, snapshot, entries, values } = this.disk;
    const life = this.counts.crashes;
    const found = {
      hardState,
      snapshot,
      entries: entries.filter((entry) => entry !== undefined),
      stateIndex: logIndex(Math.max(this.keptIndex, snapshot.index)),
    };
    const options = {
      id: IDS[this.place]!,
      protocolRecovered: mutant?.recovered?.(found) ?? found,
      ...(scenario.hasTimers && { electionTimeoutTicks: SHORT_TIMEOUT_TICKS }),
      // It differs between lives, or old answers would match new requests. Below a third, it adds no tick to a short timeout.
      random: () => this.healing?.next() ?? 0.3 + life / 1000,
    };
    this.core = this.protocol.create(options, scenario, life);
    mutant?.core?.(this.core);
    this.machine = values;
    this.endStep();
  }

  private crash(keptIndex: number): void {
    if (this.unsynced.length > 0) this.tell('loses unsynced writes');
    this.counts.crashes++;
    this.unsynced = [];
    this.durableTicket = NO_TICKET;
    this.isRestoring = false;
    this.keptIndex = keptIndex;
    this.start();
  }

  private campaign(): void {
    if (this.core.state.role.kind === 'leader') this.step({ kind: 'stalled' });
    this.protocol.campaign(this.core);
    this.step(NO_NEWS);
  }

  private propose(value: string): void {
    this.tell(`proposes ${value}`);
    this.step({ kind: 'propose', payloads: [Uint8Array.from(value, (letter) => letter.charCodeAt(0))] });
  }

  private read(): void {
    const token = ++this.counts.reads * IDS.length + this.place;
    this.outcome?.claims.push({ kind: 'startsRead', read: token });
    this.step({ kind: 'read', token });
  }

  private trim(): void {
    this.storeSnapshot(this.takeSnapshot());
    this.step({ kind: 'trim', index: this.disk.snapshot.index });
  }

  private takeSnapshot(): SnapshotMeta {
    const meta = this.core.snapshotMeta(this.core.state.appliedIndex);
    const change = this.machine.slice(0, meta.index).findLast((value) => value.startsWith('voters'));
    const inForce =
      change?.replace(/ of term.*/, '') ?? describeMembership(this.protocol, this.disk.snapshot.membership);
    assert(
      describeMembership(this.protocol, meta.membership) === inForce,
      'R17: a snapshot has the membership of its index',
    );
    return meta;
  }

  private apply(): void {
    this.isRestoring = false;
    this.step({ kind: 'applied', index: logIndex(this.machine.length) });
  }

  /** One tick without faults. A leader also gets a new write. */
  private heal(): void {
    this.healing ??= new SeededRandom(this.place, 'healing');
    this.step({ kind: 'tick' });
    if (this.can('propose') && !this.view().log.some((entry) => entry?.value === HEALING_WRITE))
      this.propose(HEALING_WRITE);
  }

  private sync(count: number): void {
    for (const { ticket, records, held } of this.unsynced.splice(0, count)) {
      for (const record of records) this.store(record);
      this.durableTicket = ticket;
      for (const { to, message } of held.values()) this.send(to, message);
    }
    this.step({ kind: 'durable', ticket: this.durableTicket });
  }

  private store(record: LogRecord): void {
    const { disk, protocol } = this;
    const cutsLog = this.core.protocol === 'raft';
    if (record.kind === 'hardState') disk.hardState = record.state;
    else if (record.kind === 'snapshot') {
      if (cutsLog) disk.entries = [];
      this.storeSnapshot(record.meta);
    } else if (record.entry.index > disk.snapshot.index) {
      const { entry } = record;
      const old = disk.entries[entry.index];
      if (old === undefined) this.tell(`has ${protocol.valueOf(entry)} on disk`);
      else if (protocol.valueOf(old) !== protocol.valueOf(entry))
        this.tell(`replaces ${protocol.valueOf(old)} by ${protocol.valueOf(entry)}`);
      if (cutsLog) disk.entries.length = entry.index;
      disk.entries[entry.index] = entry;
    }
  }

  private storeSnapshot(meta: SnapshotMeta): void {
    this.disk.snapshot = meta;
    this.disk.values = this.machine.slice(0, meta.index);
    this.disk.entries.fill(undefined, 0, meta.index + 1);
  }

  private step(input: Input, snapshot?: readonly string[]): void {
    const check = this.isChecked ? this.protocol.watch(this.core, input, this.setup.scenario) : undefined;
    this.core.step(input);
    if (check !== undefined) this.outcome?.claims.push(...check());
    this.endStep(snapshot);
    // Many planted bugs act after the core's step.
    if (this.setup.mutant !== undefined && input !== NO_NEWS) this.step(NO_NEWS);
  }

  private endStep(snapshot?: readonly string[]): void {
    for (const effect of this.core.drain()) this.carryOut(effect, snapshot);
    if (!this.setup.scenario.hasTimers && this.healing === undefined) this.protocol.holdTimers(this.core);
  }

  private carryOut(effect: Effect, snapshot: readonly string[] | undefined): void {
    switch (effect.kind) {
      case 'write':
        this.unsynced.push({ ticket: effect.ticket, records: effect.records, held: new Map() });
        return;
      case 'send': {
        const { to, message, after } = effect;
        const write = this.unsynced.find(({ ticket }) => ticket === after);
        if (write === undefined) this.send(to, message);
        else write.held.set(to + describeMessage(this.protocol, message), { to, message });
        return;
      }
      case 'sendSnapshot': {
        // Only a state machine that stands at the core's applied index can make a snapshot.
        if (this.isRestoring || this.keptIndex > this.core.state.appliedIndex) return;
        const meta = this.takeSnapshot();
        this.send(effect.to, effect.install(meta), this.machine.slice(0, meta.index));
        return;
      }
      case 'apply':
        for (const entry of effect.entries) this.handOut(entry);
        return;
      case 'restore':
        assert(
          !this.isRestoring && snapshot?.length === effect.meta.index,
          'R17: a member restores one snapshot at a time, the one that arrived',
        );
        assert(
          this.core.status().membership === effect.meta.membership,
          'R17: a snapshot puts its membership in force',
        );
        this.isRestoring = true;
        this.machine = snapshot;
        this.tell('restores a snapshot');
        return;
      case 'readable':
        for (const read of effect.tokens)
          this.outcome?.claims.push({ kind: 'answersRead', read, index: effect.index });
        this.tell(`answers a read at index ${effect.index}`);
        return;
      case 'readFailed':
        for (const read of effect.tokens) this.outcome?.claims.push({ kind: 'failsRead', read });
        this.tell('fails a read');
        return;
      case 'role': {
        const { role, leader } = effect;
        const standing =
          leader === undefined || role === 'leader' ? `is ${role}` : `follows m${placeOf(leader)}`;
        this.tell(`${standing} in ${this.protocol.epochWord} ${this.protocol.epochName(effect.epoch)}`);
      }
    }
  }

  private send(to: MemberId, message: PeerMessage, snapshot?: readonly string[]): void {
    if (this.outcome === undefined) return;
    // A snapshot is committed, so its message waits for no write.
    if (this.isChecked && snapshot === undefined) this.protocol.checkSent(this.core, to, message, this.disk);
    const text =
      describeMessage(this.protocol, message) + (snapshot ? `, with [${snapshot.join(', ')}]` : '');
    this.outcome.sent.push({
      from: this.place,
      to: placeOf(to),
      message,
      text,
      ...(snapshot && { snapshot }),
    });
  }

  private handOut(entry: Entry): void {
    const { index, kind } = entry;
    assert(index === this.machine.length + 1, 'R9, P10: entries are applied without a gap');
    assert(!this.isRestoring, 'R17: nothing is applied while a snapshot is restored');
    if (this.isChecked) assert(this.disk.entries[index] === entry, 'S8: applied entries are on the disk');
    const value = this.protocol.valueOf(entry);
    this.machine = [...this.machine, value];
    const isAcknowledged = kind === 'command' && value[0] === WRITE_LETTERS[this.place];
    this.outcome?.claims.push({ kind: 'applies', index, value, isAcknowledged });
    this.tell(`applies ${value}${isAcknowledged ? ' and acknowledges it' : ''}`);
  }

  private assertLogIsOnDisk(): void {
    const { core, disk } = this;
    for (let index = Math.max(core.status().lastIndex, disk.entries.length); index > 0; index--)
      assert(
        core.entryAt(logIndex(index)) === disk.entries[index],
        'the log equals the disk once all writes are synced',
      );
  }

  private tell(event: string): void {
    this.outcome?.events.push(`m${this.place} ${event}`);
  }
}
