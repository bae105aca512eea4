/**
 * Wakes readers after the next change of what they read. A module that has such readers owns one, and tells it of its changes. Who
 * waits is no part of the replicated state.
 */
import { TextMap } from './text-map.ts';

export class ChangeWaiters {
  private readonly byTopic = new TextMap<string, Set<() => void>>();

  /**
   * Calls `wake` after the next change of one of the topics. `wake` is called inside the apply, so it may only note that it was. Returns
   * a function that ends the wait.
   */
  wait(topics: readonly string[], wake: () => void): () => void {
    // A wait of its own for each call, so that one function can wait twice.
    const waiter = (): void => wake();
    for (const topic of topics) {
      const waiters = this.byTopic.get(topic);
      if (waiters === undefined) this.byTopic.set(topic, new Set([waiter]));
      else waiters.add(waiter);
    }
    return () => {
      for (const topic of topics) {
        const waiters = this.byTopic.get(topic);
        if (waiters?.delete(waiter) === true && waiters.size === 0) this.byTopic.delete(topic);
      }
    };
  }

  /** Something that readers of the topic see has changed. */
  changed(topic: string): void {
    const waiters = this.byTopic.get(topic);
    if (waiters === undefined) return;
    this.byTopic.delete(topic);
    for (const wake of waiters) wake();
  }

  /** The whole state was replaced, as by a snapshot. */
  allChanged(): void {
    for (const topic of [...this.byTopic.keys()]) this.changed(topic);
  }
}
