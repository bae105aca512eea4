/** Applies log entries to the library's record and to the application's machine. What it decides depends only on the log. */
import { decodeEnvelope, type Entry, type Envelope } from '@synod/consensus';
import { InvalidError } from '@synod/sdk/errors.ts';
import { asBuffer, decodeValue, MissingClass } from '../values/encoding.ts';
import { fingerprintOf, THROWN, UNKNOWN } from '../values/fingerprint.ts';
import type { Application, FreshOutcome } from './application.ts';
import type { ClusterRecord } from './cluster-record.ts';
import type { CommandFeed } from './command-feed.ts';
import type { CheckStep, StateDifference } from './comparison.ts';
import { decodeBody, type LoggedCommand, randomOf } from './entries.ts';
import type { MachineValues } from './machine-values.ts';
import { type CommandOutcome, packOutcome, unpackOutcome } from './remembered-ids.ts';
import { type DigestPorts, NO_DIGESTS, type StateDigests } from './state-digests.ts';
import type { NotedOutcome } from './state-files.ts';
import type { CommittedCommand } from './state-machines.ts';

export interface ApplierPorts extends Pick<DigestPorts, 'deviationAccepted'> {
  /** Whether the entries so far include this start of the member. */
  readonly hasAnnounced: () => boolean;
  /** The value may be a part of the state. For a change of members, it is the failure or undefined. */
  readonly applied: (origin: Envelope, outcome: CommandOutcome) => void;
  readonly membersChanged: () => void;
}

export interface ApplierParts extends ApplierPorts {
  readonly application: Application;
  readonly record: ClusterRecord;
  readonly values: MachineValues;
  readonly digests: StateDigests;
  readonly feed: CommandFeed;
}

interface Planned {
  readonly origin: Envelope;
  readonly id: string | undefined;
  readonly index: number;
  readonly time: number;
  readonly body: LoggedCommand;
}

export class EntryApplier {
  /** The machine has the commands up to here already. `recalled` has their outcomes, unless the machine committed them by itself. */
  machineIndex = 0;
  recalled = new Map<number, NotedOutcome>();
  /** The outcomes of a machine on disk since its last commit. */
  uncommitted: NotedOutcome[] = [];
  /** Set by the first verdict against this member. */
  difference: StateDifference | undefined;
  private readonly application: Application;
  private readonly record: ClusterRecord;
  private readonly ports: ApplierParts;
  /** The commands for the next call of the machine. The machine gets only `batch`. */
  private planned: Planned[] = [];
  private batch: CommittedCommand<unknown>[] = [];
  /** The entries that are being applied. */
  private entries: readonly Entry[] = [];

  constructor(parts: ApplierParts) {
    this.application = parts.application;
    this.record = parts.record;
    this.ports = parts;
  }

  /** Where this member has contradicted the log, if the next verdict decides about it. */
  get deviation(): StateDifference | undefined {
    return this.record.comparison.record.deviation ?? this.ports.digests.suspicion;
  }

  /** Rejects if this member cannot go on. */
  async apply(entries: readonly Entry[]): Promise<void> {
    this.entries = entries;
    for (const { index, kind, payload } of entries) {
      if (kind !== 'command') continue;
      const step = this.plan(index, decodeEnvelope(payload));
      if (step === undefined) continue;
      await this.applyPlanned();
      await step();
    }
    await this.applyPlanned();
  }

  /** @throws InvalidError if the machine is older than this version */
  requireVersion(agreedVersion = 1): void {
    if (agreedVersion > this.application.version)
      throw new InvalidError(
        `The cluster has reached \`machineVersion\` ${agreedVersion}, and this member has ${this.application.version}`,
        'Run the newer program here. A cluster cannot go back once all its members had a version.',
      );
  }

  /** Adds a command to the batch. For any other entry, returns the step that must follow the batch. */
  private plan(index: number, origin: Envelope): (() => unknown) | undefined {
    const { record, ports } = this;
    const isNew = record.origins.admit(origin);
    // Logs of the first builds have commands without content, by which a member announced its start.
    if (origin.body.length === 0) return undefined;
    const body = decodeBody(origin.body);
    const id = 'id' in body ? body.id : undefined;
    if (!isNew || (id !== undefined && record.ids.outcomes.has(id)))
      return () => ports.applied(origin, record.ids.outcomeOf(id, this.application.classes));
    if (body.kind === 'members')
      return () => {
        const value = record.changeMembers(body.command);
        this.requireVersion(record.agreedVersion);
        ports.digests.outdate();
        ports.membersChanged();
        ports.applied(origin, { kind: 'done', value });
      };
    if (body.kind !== 'json') record.leaveJson();
    else if (!record.isPastJson) record.hasJsonValues = true;
    if (body.kind === 'check' || body.kind === 'verdict') return () => this.compare(index, origin, body);
    record.time = Math.max(record.time, body.time);
    return this.planCommand({ origin, id, index, time: record.time, body });
  }

  private planCommand(planned: Planned): (() => void) | undefined {
    const { record } = this;
    const { origin, id, index, time, body } = planned;
    record.usesCodec ||= body.kind === 'codec';
    this.ports.digests.outdate();
    if (id !== undefined) record.ids.add(id, body.idsMax);
    if (index <= this.machineIndex) {
      this.note(id, this.recalled.get(index) ?? [index, UNKNOWN, '']);
      this.recalled.delete(index);
      return undefined;
    }
    if (body.kind === 'codec' && this.application.machine.commandCodec === undefined)
      throw new InvalidError(
        `The command at index ${index} needs a \`commandCodec\`, and this machine has none`,
        'Give it the codec that wrote the log.',
      );
    try {
      const command = this.commandOf(body);
      this.batch.push({
        command,
        index,
        time,
        version: record.agreedVersion,
        random: randomOf(origin, index),
      });
      this.planned.push(planned);
      return undefined;
    } catch (value) {
      if (value instanceof MissingClass) throw value;
      return () => this.settle(planned, { kind: 'thrown', value });
    }
  }

  /** RM2: an older member does not know which version a new command needs, and may have submitted it. So it fails here as it does there. */
  private commandOf(body: LoggedCommand): unknown {
    const { machine } = this.application;
    const command = this.decode(body);
    const needed = machine.versionNeeded?.(command) ?? 1;
    if (needed <= this.record.agreedVersion) return command;
    throw new InvalidError(
      `The command needs \`machineVersion\` ${needed}, which not all members had`,
      'Upgrade them, and submit it again with a new id.',
    );
  }

  private decode({ kind, bytes }: Pick<LoggedCommand, 'kind' | 'bytes'>): unknown {
    const { machine, classes } = this.application;
    if (kind === 'json') return JSON.parse(asBuffer(bytes).toString());
    return kind === 'codec'
      ? machine.commandCodec!.decode(new Uint8Array(bytes))
      : decodeValue(bytes, classes);
  }

  private applyPlanned(): Promise<void> | undefined {
    const { planned, batch } = this;
    if (batch.length === 0) return undefined;
    this.planned = [];
    this.batch = [];
    return this.application.apply(batch, (outcome, at) => {
      this.settle(planned[at]!, outcome);
      if (this.ports.feed.hasReaders) this.feed(planned[at]!, outcome);
    });
  }

  private feed({ index, time, body: { kind, bytes } }: Planned, outcome: FreshOutcome): void {
    const { classes } = this.application;
    // The entry's bytes are a view of a larger buffer.
    const kept = { kind, bytes: new Uint8Array(bytes) };
    const packed = packOutcome(outcome, classes);
    const hasThrown = outcome.kind === 'thrown';
    this.ports.feed.add(bytes.length + packed.length, (isReplay) => {
      const entry = { isReplay, index, time, command: this.decode(kept) };
      const { value } = unpackOutcome(packed, classes) as { value?: unknown };
      return hasThrown
        ? { kind: 'error', ...entry, error: value }
        : { kind: 'command', ...entry, result: value };
    });
  }

  /** Errors count as equal, because their texts change with the version of Node or of a library. */
  private settle({ origin, id, index }: Planned, outcome: FreshOutcome): void {
    const rules = this.ports.values.quietRules;
    const fingerprint = outcome.kind === 'thrown' ? THROWN : fingerprintOf(outcome.value, rules);
    const noted: NotedOutcome = [
      index,
      fingerprint,
      id === undefined ? '' : packOutcome(outcome, rules.classes),
    ];
    this.note(id, noted);
    if (this.application.onDisk !== undefined) this.uncommitted.push(noted);
    this.ports.applied(origin, outcome);
  }

  private note(id: string | undefined, [index, fingerprint, packed]: NotedOutcome): void {
    const { record } = this;
    if (record.isPastJson) record.comparison.note(index, fingerprint);
    if (id !== undefined) record.ids.complete(id, packed);
  }

  private async compare(index: number, origin: Envelope, step: CheckStep): Promise<void> {
    const { comparison } = this.record;
    const { digests } = this.ports;
    const { report, deviation } = comparison.record;
    if (step.kind === 'verdict') {
      const match = comparison.matchOf(step);
      const difference = comparison.hear(step.report);
      this.difference ??= difference;
      if (comparison.record.deviation === undefined)
        this.difference ??= await digests.judge(step.report.index, match, comparison.isCheckLive);
      const isAccepted = step.report.deviation !== undefined && comparison.record.deviation === undefined;
      if (deviation !== undefined && isAccepted) this.ports.deviationAccepted(deviation);
    } else if (report === undefined) {
      const taken = step.withDigest && this.mayDigest(index) ? await digests.take(index) : NO_DIGESTS;
      comparison.check(
        { index, ...taken, isDigestWhole: this.application.isDigestWhole },
        this.ports.hasAnnounced(),
      );
    }
    this.ports.applied(origin, { kind: 'done', value: undefined });
  }

  /** The log of a day may have hundreds of digests. A member that catches up leaves out most of those that no verdict waits for. */
  private mayDigest(checkIndex: number): boolean {
    const { digests, hasAnnounced } = this.ports;
    if (!digests.hasAgreedVersion || checkIndex < this.machineIndex) return false;
    if (digests.isDueInReplay || (this.deviation !== undefined && hasAnnounced())) return true;
    return !this.entries.some(({ index, kind, payload }) => {
      const body =
        index > checkIndex && kind === 'command' ? decodeBody(decodeEnvelope(payload).body) : undefined;
      return body?.kind === 'verdict' && body.report.index === checkIndex;
    });
  }
}
