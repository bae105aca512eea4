/** Applies log entries to the library's record and to the application's machine. What it decides depends only on the log. */
import { type Clock, decodeEnvelope, type Entry, type Envelope } from '@synod/consensus';
import { InvalidError } from '@synod/sdk/errors.ts';
import { asBuffer, decodeValue } from '../values/encoding.ts';
import { fingerprintOf, THROWN, UNKNOWN } from '../values/fingerprint.ts';
import type { Application, FreshOutcome } from './application.ts';
import type { ClusterRecord } from './cluster-record.ts';
import type { CheckStep, StateDifference } from './comparison.ts';
import { decodeBody, type LoggedCommand, randomOf } from './entries.ts';
import { DIGEST_PAUSE_FACTOR, REPLAY_DIGEST_PAUSE_FACTOR } from './limits.ts';
import { type CommandOutcome, packOutcome } from './remembered-ids.ts';
import type { NotedOutcome } from './state-files.ts';
import type { CommittedCommand } from './state-machines.ts';

export interface ApplierPorts {
  readonly clock: Clock;
  /** Whether the entries so far include this start of the member. */
  readonly hasAnnounced: () => boolean;
  /** The value may be a part of the state. For a change of members, it is the failure or undefined. */
  readonly applied: (origin: Envelope, outcome: CommandOutcome) => void;
  readonly membersChanged: () => void;
  /** A replay had contradicted the log, and the members have agreed to go on with the replayed state. */
  readonly deviationAccepted: (difference: StateDifference) => void;
}

interface Planned {
  readonly origin: Envelope;
  readonly id: string | undefined;
  readonly index: number;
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
  private readonly ports: ApplierPorts;
  /** The commands for the next call of the machine. The machine gets only `batch`. */
  private planned: Planned[] = [];
  private batch: CommittedCommand<unknown>[] = [];
  /** A command or a member's start came after the last digest. */
  private isDigestOld = true;
  private lastDigest = { endedMs: 0, tookMs: 0 };
  /** The entries that are being applied. */
  private entries: readonly Entry[] = [];

  constructor(application: Application, record: ClusterRecord, ports: ApplierPorts) {
    this.application = application;
    this.record = record;
    this.ports = ports;
  }

  get isDigestDue(): boolean {
    return this.isDigestOld && this.hasAgreedVersion && this.hasPaused(DIGEST_PAUSE_FACTOR);
  }

  private hasPaused(factor: number): boolean {
    return this.ports.clock.nowMs() - this.lastDigest.endedMs >= factor * this.lastDigest.tookMs;
  }

  /** A later version may keep its state in another form, so only these members compare digests. */
  private get hasAgreedVersion(): boolean {
    return this.application.version === this.record.agreedVersion;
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
      return () => ports.applied(origin, record.ids.outcomeOf(id));
    if (body.kind === 'members')
      return () => {
        const value = record.changeMembers(body.command);
        this.requireVersion(record.agreedVersion);
        this.isDigestOld = true;
        ports.membersChanged();
        ports.applied(origin, { kind: 'done', value });
      };
    record.isPastJson ||= body.kind !== 'json';
    if (body.kind === 'check' || body.kind === 'verdict') return () => this.compare(index, origin, body);
    return this.planCommand({ origin, id, index }, body);
  }

  private planCommand(planned: Planned, body: LoggedCommand): (() => void) | undefined {
    const { record } = this;
    const { origin, id, index } = planned;
    record.usesCodec ||= body.kind === 'codec';
    record.time = Math.max(record.time, body.time);
    this.isDigestOld = true;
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
        time: record.time,
        version: record.agreedVersion,
        random: randomOf(origin, index),
      });
      this.planned.push(planned);
      return undefined;
    } catch (value) {
      return () => this.settle(planned, { kind: 'thrown', value });
    }
  }

  /** RM2: an older member does not know which version a new command needs, and may have submitted it. So it fails here as it does there. */
  private commandOf({ kind, bytes }: LoggedCommand): unknown {
    const { machine } = this.application;
    let command: unknown;
    if (kind === 'value') command = decodeValue(bytes);
    else if (kind === 'json') command = JSON.parse(asBuffer(bytes).toString());
    else command = machine.commandCodec!.decode(new Uint8Array(bytes));
    const needed = machine.versionNeeded?.(command) ?? 1;
    if (needed <= this.record.agreedVersion) return command;
    throw new InvalidError(
      `The command needs \`machineVersion\` ${needed}, which not all members had`,
      'Upgrade them, and submit it again with a new id.',
    );
  }

  private applyPlanned(): Promise<void> | undefined {
    const { planned, batch } = this;
    if (batch.length === 0) return undefined;
    this.planned = [];
    this.batch = [];
    return this.application.apply(batch, (outcome, at) => this.settle(planned[at]!, outcome));
  }

  /** Errors count as equal, because their texts change with the version of Node or of a library. */
  private settle({ origin, id, index }: Planned, outcome: FreshOutcome): void {
    const fingerprint = outcome.kind === 'thrown' ? THROWN : fingerprintOf(outcome.value);
    const noted: NotedOutcome = [index, fingerprint, id === undefined ? '' : packOutcome(outcome)];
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
    const { report, deviation } = comparison.record;
    if (step.kind === 'verdict') {
      const difference = comparison.hear(step.report);
      this.difference ??= difference;
      const isAccepted = step.report.deviation !== undefined && comparison.record.deviation === undefined;
      if (deviation !== undefined && isAccepted) this.ports.deviationAccepted(deviation);
    } else if (report === undefined) {
      const digest = step.withDigest && this.mayDigest(index) ? await this.digest() : UNKNOWN;
      comparison.check(
        { index, digest, isDigestWhole: this.application.isDigestWhole },
        this.ports.hasAnnounced(),
      );
    }
    this.ports.applied(origin, { kind: 'done', value: undefined });
  }

  /** The log of a day may have hundreds of digests. A member that catches up leaves out most of those that no verdict waits for. */
  private mayDigest(checkIndex: number): boolean {
    if (!this.hasAgreedVersion || checkIndex < this.machineIndex) return false;
    const mustProveItself =
      this.record.comparison.record.deviation !== undefined && this.ports.hasAnnounced();
    if (mustProveItself || this.hasPaused(REPLAY_DIGEST_PAUSE_FACTOR)) return true;
    return !this.entries.some(({ index, kind, payload }) => {
      const body =
        index > checkIndex && kind === 'command' ? decodeBody(decodeEnvelope(payload).body) : undefined;
      return body?.kind === 'verdict' && body.report.index === checkIndex;
    });
  }

  private async digest(): Promise<number> {
    const { clock } = this.ports;
    const startedMs = clock.nowMs();
    const digest = await this.application.digest(clock);
    this.isDigestOld = false;
    this.lastDigest = { endedMs: clock.nowMs(), tookMs: clock.nowMs() - startedMs };
    return digest;
  }
}
