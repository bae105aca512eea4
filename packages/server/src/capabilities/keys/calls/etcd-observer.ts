/** What the etcd protocol reports to the metrics. */
import type { RangeQuery } from '@synod/coordination';

export interface EtcdObserver {
  /** A client's range was answered, this long after it arrived. */
  rangeAnswered(query: RangeQuery, milliseconds: number, succeeded: boolean): void;
  /** A response with events was sent, and blocked its stream for this long. */
  watchEventsSent(events: number, milliseconds: number): void;
  /** The number of events that wait for slow clients changed. */
  watchEventsHeld(change: number): void;
  /** A client was told that a watch was created or cancelled. */
  watchAnswered(milliseconds: number): void;
  /** One stream got its round of bookmarks. */
  watchProgressTold(milliseconds: number): void;
  learnerPromoted(): void;
  /** @param reason as the client was told */
  learnerNotPromoted(reason: string): void;
  /** `/health` answered. */
  healthTold(isHealthy: boolean): void;
  /** One check of `/livez` or `/readyz` ended; `type` is the name of the page. */
  checked(type: string, name: string, isWell: boolean): void;
}

export const UNOBSERVED: EtcdObserver = {
  rangeAnswered: () => {},
  watchEventsSent: () => {},
  watchEventsHeld: () => {},
  watchAnswered: () => {},
  watchProgressTold: () => {},
  learnerPromoted: () => {},
  learnerNotPromoted: () => {},
  healthTold: () => {},
  checked: () => {},
};
