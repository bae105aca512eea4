/**
 * Watches as protocols use them: a stream that checks the caller's rights, and the pump that lets watchers catch up with
 * the history.
 */
import type { Machine } from '../machine/machine-api.ts';
import type { Caller } from '../state/caller.ts';
import type { WatchSpec } from '../watches/watch.ts';
import type { WatchHub } from '../watches/watch-hub.ts';
import type { HubStream } from '../watches/watch-stream.ts';
import type { GuardedCreation, WatchRefused, WatchStream } from './service-api.ts';

export class GuardedWatchStream implements WatchStream {
  private readonly stream: HubStream;
  private readonly machine: Pick<Machine, 'auth' | 'rights'>;
  /** Whether an alarm says that this member's data is damaged. */
  private readonly isCorrupt: () => boolean;
  private readonly wakeHub: () => void;

  constructor(
    stream: HubStream,
    machine: Pick<Machine, 'auth' | 'rights'>,
    isCorrupt: () => boolean,
    wakeHub: () => void,
  ) {
    this.stream = stream;
    this.machine = machine;
    this.isCorrupt = isCorrupt;
    this.wakeHub = wakeHub;
  }

  create(spec: WatchSpec, caller?: Caller): GuardedCreation | WatchRefused {
    if (this.isCorrupt()) return { kind: 'forbidden', reason: { code: 'corrupt' } };
    const { auth, rights } = this.machine;
    const reason = auth.isEnabled ? rights.refusalOfSpan(caller, spec.span, 'read') : undefined;
    if (reason !== undefined) return { kind: 'forbidden', reason };
    const creation = this.stream.create(spec);
    this.wakeHub();
    if (caller?.kind !== 'user') return creation;
    const isRevoked = (): boolean =>
      auth.isEnabled &&
      auth.revision !== caller.authRevision &&
      rights.refusalOfSpan({ ...caller, authRevision: auth.revision }, spec.span, 'read') !== undefined;
    return { ...creation, isRevoked };
  }

  cancel(id: number): boolean {
    return this.stream.cancel(id);
  }

  requestProgress(id: number): void {
    this.stream.requestProgress(id);
  }

  requestProgressOfAll(): void {
    this.stream.requestProgressOfAll();
  }

  pause(): void {
    this.stream.pause();
  }

  resume(): void {
    this.stream.resume();
    this.wakeHub();
  }

  close(): void {
    this.stream.close();
  }
}

/** Lets watchers catch up with the history: one bounded step per turn of the event loop, between other work. */
export class HubPump {
  private readonly hub: Pick<WatchHub, 'hasWork' | 'catchUp'>;
  private readonly defer: (job: () => void) => void;
  private readonly rowsATurn: number;
  /** Whether a step is waiting for its turn. */
  private scheduled = false;
  private stopped = false;

  constructor(
    hub: Pick<WatchHub, 'hasWork' | 'catchUp'>,
    defer: (job: () => void) => void,
    rowsATurn: number,
  ) {
    this.hub = hub;
    this.defer = defer;
    this.rowsATurn = rowsATurn;
  }

  /** There may be work. Cheap when there is none. */
  wake(): void {
    if (this.scheduled || this.stopped || !this.hub.hasWork) return;
    this.scheduled = true;
    this.defer(() => {
      this.scheduled = false;
      if (this.stopped) return;
      this.hub.catchUp(this.rowsATurn);
      this.wake();
    });
  }

  stop(): void {
    this.stopped = true;
  }
}
