/** Wakes blocking reads of keys, by the member's watches. All reads of a protocol share one stream. */

import type { CoordinationService, WatchStream } from '../service/service-api.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import type { KeySpan } from '../state/values.ts';

export class KeyWaits {
  private readonly stream: WatchStream;
  private readonly wakes = new Map<number, () => void>();

  constructor(service: Pick<CoordinationService, 'openWatchStream'>) {
    const wake = (id: number): void => this.wakes.get(id)?.();
    this.stream = service.openWatchStream({ events: wake, compacted: wake, progress: () => {} });
  }

  /**
   * Calls `wake` after each change in the spans from now on. Begin before you read, so that no change is missed. Returns a function that
   * ends it, or why the caller may not watch these keys.
   */
  wait(
    spans: readonly KeySpan[],
    caller: Caller | undefined,
    wake: () => void,
  ): (() => void) | Refusal | { readonly code: 'corrupt' } {
    const ids: number[] = [];
    const stop = (): void => {
      for (const id of ids) {
        this.wakes.delete(id);
        this.stream.cancel(id);
      }
    };
    for (const span of spans) {
      const created = this.stream.create(
        { id: undefined, span, startRevision: 0, puts: true, deletes: true, previous: false },
        caller,
      );
      if (created.kind === 'created') {
        ids.push(created.id);
        this.wakes.set(created.id, wake);
        continue;
      }
      stop();
      if (created.kind === 'forbidden') return created.reason;
      throw new Error(`a watch of keys was refused: ${created.why}`);
    }
    return stop;
  }

  stop(): void {
    this.stream.close();
  }
}
