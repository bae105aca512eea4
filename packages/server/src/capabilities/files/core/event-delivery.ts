/** Runs the courier of the buckets' events in the member's thread, and reports what waits. */
import { randomUUID } from 'node:crypto';
import { MEMBER_CALLER } from '@synod/coordination';
import { type DeliveryTrouble, EventCourier } from '@synod/coordination/files/event-courier.ts';
import type { FileStatePort } from '@synod/coordination/files/model/blob-upkeep.ts';
import type { BucketEvent, EventBacklog, EventBatch } from '@synod/coordination/files/model/bucket-events.ts';
import { ignoreRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { WAITING_EVENTS_MAX } from '@synod/coordination/files/model/limits.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import { failure, type HealthFinding, warning } from '../../../host/health.ts';
import type { BasicHost } from '../../../host/host.ts';
import { OwnCallError } from '../../../host/own-calls.ts';
import { HostHolds } from '../../../services/backup/taking/backup-holds.ts';

const HELD_POLL_MS = 50;
/** Besides, each new event begins a round. */
const ROUND_MS = 500;
/** Events that wait longer are a finding. */
const LATE_MS = 30_000;
const PRINCIPAL = { principalId: 'synod' };

interface DeliveryParts {
  readonly host: BasicHost;
  readonly state: Pick<FileStatePort, 'peek' | 'change'>;
  readonly isLeader: () => boolean;
  readonly region: string;
}

export class EventDelivery {
  readonly holds: HostHolds;
  private readonly parts: DeliveryParts;
  private readonly courier: EventCourier;
  private readonly totals = { delivered: 0, dropped: 0 };
  private backlogs: readonly EventBacklog[] = [];
  private isWoken = false;

  constructor(parts: DeliveryParts) {
    const { host, state, isLeader } = parts;
    this.parts = parts;
    this.holds = new HostHolds(host, 'hold-events');
    const change: FileStatePort['change'] = async (kind, input) => {
      while (this.holds.isHeld) await UNREF.sleep(HELD_POLL_MS);
      return await this.holds.counted(() => state.change(kind, input));
    };
    this.courier = new EventCourier({
      state: { peek: state.peek, change },
      isLeader,
      source: `files/${randomUUID()}`,
      deliver: (target, batch) => this.deliver(target, batch),
      dropped: (target, events) => {
        this.totals.dropped += events;
        host.log.warn(
          "dropped events whose target does not exist: create it, or change the bucket's notification",
          { target, events },
        );
      },
      timeOfDayMs: host.time.passedMs,
      sleep: UNREF.sleep,
    });
    this.addMetrics();
  }

  start(): void {
    this.parts.host.tasks.every('look for events of files', ROUND_MS, () => {
      this.wake();
      return this.look();
    });
  }

  readonly wake = (): void => {
    if (this.isWoken) return;
    this.isWoken = true;
    setImmediate(() => {
      this.isWoken = false;
      void this.courier.round();
    });
  };

  async findings(): Promise<HealthFinding[]> {
    await this.look();
    return this.backlogs.flatMap(
      (backlog) => backlogFinding(backlog, this.courier.troubles.get(backlog.target), Date.now()) ?? [],
    );
  }

  /** Why the user may not send events to this queue or topic. */
  async targetRefusal(TargetArn: string, user: string): Promise<string | undefined> {
    return (await this.call('CheckEventTarget', { TargetArn, User: user || undefined }))?.reason;
  }

  private async look(): Promise<void> {
    this.backlogs = (await this.parts.state.peek('eventBacklogs', {}).catch(ignoreRefusal)) ?? [];
  }

  private async deliver(TargetArn: string, { source, events }: EventBatch): Promise<DeliveryTrouble> {
    const Events = events.map((event) => ({
      Sequence: event.sequence,
      Body: JSON.stringify({ Records: [recordOf(event, this.parts.region)] }),
      Group: `${event.bucket}/${event.key}`,
      Subject: 'Amazon S3 Notification',
    }));
    const trouble = await this.call('DeliverEvents', { TargetArn, Source: source, Events });
    if (trouble === undefined) this.totals.delivered += events.length;
    return trouble;
  }

  private async call(action: string, input: object): Promise<DeliveryTrouble> {
    try {
      await this.parts.host.calls.call({ service: 'queues', action, input, caller: MEMBER_CALLER });
      return undefined;
    } catch (error) {
      const status = error instanceof OwnCallError ? error.status : undefined;
      const reason =
        status === STATUS.unimplemented ? 'this member serves no queues' : (error as Error).message;
      return { isMissing: status === STATUS.notFound, reason };
    }
  }

  private addMetrics(): void {
    const { metrics } = this.parts.host;
    // Without the targets, because anybody may read metrics.
    metrics.gauge('synod_files_events_waiting', 'Events of buckets that wait for a queue or topic.', () =>
      this.backlogs.reduce((sum, { waiting }) => sum + waiting, 0),
    );
    metrics.gauge('synod_files_events_oldest_seconds', 'The age of the oldest of those events.', () =>
      this.backlogs.reduce((most, { oldestMs }) => Math.max(most, (Date.now() - oldestMs) / 1000), 0),
    );
    metrics.counter(
      'synod_files_events_delivered_total',
      'Events of buckets that this member has brought.',
      () => this.totals.delivered,
    );
    metrics.counter(
      'synod_files_events_dropped_total',
      'Events of buckets that this member gave up, because their target does not exist.',
      () => this.totals.dropped,
    );
  }
}

/** @param trouble only the leader knows it */
export function backlogFinding(
  { target, waiting, oldestMs }: EventBacklog,
  trouble: string | undefined,
  nowMs: number,
): HealthFinding | undefined {
  const isFull = waiting >= WAITING_EVENTS_MAX;
  if (!isFull && trouble === undefined && nowMs - oldestMs < LATE_MS) return undefined;
  const effect = isFull ? ', so changes that would make more are refused' : '';
  return (isFull ? failure : warning)(
    `Events of buckets wait for ${target}${effect}.${trouble === undefined ? '' : ` The cause: ${trouble}`}`,
    "Create the queue or topic again, make room in it, or take it out of the bucket's notification.",
  );
}

/** Amazon's format. The store does not know who made a change, or from where. */
function recordOf(event: BucketEvent, awsRegion: string): object {
  const sequencer = event.sequence.toString(16).toUpperCase().padStart(16, '0');
  const key = new URLSearchParams({ '': event.key }).toString().slice(1).replaceAll('%2F', '/');
  return {
    eventVersion: '2.1',
    eventSource: 'aws:s3',
    awsRegion,
    eventTime: new Date(event.timeMs).toISOString(),
    eventName: event.name,
    userIdentity: PRINCIPAL,
    requestParameters: { sourceIPAddress: '0.0.0.0' },
    responseElements: { 'x-amz-request-id': sequencer, 'x-amz-id-2': sequencer },
    s3: {
      s3SchemaVersion: '1.0',
      configurationId: event.rule,
      bucket: { name: event.bucket, ownerIdentity: PRINCIPAL, arn: `arn:aws:s3:::${event.bucket}` },
      object: { key, size: event.size, eTag: event.etag, versionId: event.versionId, sequencer },
    },
  };
}
