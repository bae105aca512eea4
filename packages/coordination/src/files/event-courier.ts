/** Brings the events of buckets to their targets while its member leads. It does no harm if a former leader still does (F18). */
import type { FileStatePort } from './model/blob-upkeep.ts';
import type { EventBacklog, EventBatch } from './model/bucket-events.ts';
import { ignoreRefusal } from './model/file-refusal.ts';
import { WAITING_EVENTS_MAX } from './model/limits.ts';

/** The events of a missing target wait this long, since it may be made anew. */
export const MISSING_TARGET_MS = 60 * 60 * 1000;
const RETRY_MS = 1000;

/** Undefined: the target has committed the batch. */
export type DeliveryTrouble = { readonly isMissing: boolean; readonly reason: string } | undefined;

export interface CourierPorts {
  readonly state: Pick<FileStatePort, 'peek' | 'change'>;
  /**
   * No other process has had this name. A restore or a recovery may give sequences out again, but never to a process
   * that has seen them (RC7).
   */
  readonly source: string;
  isLeader(): boolean;
  deliver(target: string, batch: EventBatch): Promise<DeliveryTrouble>;
  /** These events are given up, because their target does not exist. */
  dropped(target: string, count: number): void;
  timeOfDayMs(): number;
  sleep(milliseconds: number): Promise<void>;
}

export class EventCourier {
  /** By target: why the last attempt failed. */
  readonly troubles = new Map<string, string>();
  readonly ports: CourierPorts;
  private readonly underWay = new Set<string>();

  constructor(ports: CourierPorts) {
    this.ports = ports;
  }

  /** Serves the targets that no earlier round still serves. They do not wait for each other. Rejects only for a bug. */
  async round(): Promise<void> {
    const { ports, underWay, troubles } = this;
    if (!ports.isLeader()) return troubles.clear();
    const backlogs = (await ports.state.peek('eventBacklogs', {}).catch(ignoreRefusal)) ?? [];
    const serve = async (backlog: EventBacklog): Promise<void> => {
      underWay.add(backlog.target);
      await this.empty(backlog).catch(ignoreRefusal);
      underWay.delete(backlog.target);
    };
    await Promise.all(backlogs.filter(({ target }) => !underWay.has(target)).map(serve));
  }

  private async empty({ target }: EventBacklog): Promise<void> {
    const { ports } = this;
    for (let done = 0; ports.isLeader(); ) {
      const batch = await ports.state.change('takeEvents', { target, source: ports.source, done });
      if (batch === undefined) return;
      // A target that fails costs no entries of the log.
      while (!(await this.settle(target, batch))) {
        await ports.sleep(RETRY_MS);
        if (!ports.isLeader()) return;
      }
      this.troubles.delete(target);
      done = batch.events.at(-1)?.sequence ?? 0;
    }
  }

  /** @returns whether the batch is done */
  private async settle(target: string, batch: EventBatch): Promise<boolean> {
    const { ports } = this;
    const trouble = await ports.deliver(target, batch);
    if (trouble === undefined) return true;
    this.troubles.set(target, trouble.reason);
    if (!trouble.isMissing) return false;
    const backlog = (await ports.state.peek('eventBacklogs', {})).find((one) => one.target === target);
    const isOld = batch.events.every(({ timeMs }) => timeMs < ports.timeOfDayMs() - MISSING_TARGET_MS);
    // A deleted queue must not stop the bucket's writes.
    if (!isOld && (backlog?.waiting ?? 0) < WAITING_EVENTS_MAX / 2) return false;
    ports.dropped(target, batch.events.length);
    return true;
  }
}
