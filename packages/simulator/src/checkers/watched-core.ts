/** Wraps a core so that a watcher sees all that passes through it. The replica encodes a message exactly when it sends it. */
import type {
  ConsensusCore,
  CoreStatus,
  Effect,
  Entry,
  Input,
  LogIndex,
  MemberId,
  MessageCodec,
  ProtocolName,
  SnapshotMeta,
} from '@synod/consensus';
import type { CoreWatcher } from './protocol-under-test.ts';

export class WatchedCore implements ConsensusCore {
  readonly protocol: ProtocolName;
  readonly id: MemberId;
  readonly codec: MessageCodec;
  private readonly core: ConsensusCore;
  private readonly watcher: CoreWatcher;
  private readonly applies: (entries: readonly Entry[]) => void;

  /** `applies` receives committed entries before the replica does. */
  constructor(core: ConsensusCore, watcher: CoreWatcher, applies: (entries: readonly Entry[]) => void) {
    this.core = core;
    this.applies = applies;
    this.watcher = watcher;
    this.protocol = core.protocol;
    this.id = core.id;
    this.codec = {
      ...core.codec,
      encode: (message) => {
        watcher.leaves(message);
        return core.codec.encode(message);
      },
      encodePieces: (message) => {
        watcher.leaves(message);
        return core.codec.encodePieces?.(message) ?? [core.codec.encode(message)];
      },
    };
  }

  step(input: Input): void {
    this.watcher.beforeStep(input);
    this.core.step(input);
  }

  drain(): Effect[] {
    const effects = this.core.drain();
    this.watcher.drained(effects);
    for (const effect of effects) if (effect.kind === 'apply') this.applies(effect.entries);
    return effects;
  }

  status(): CoreStatus {
    return this.core.status();
  }

  snapshotMeta(index: LogIndex): SnapshotMeta {
    return this.core.snapshotMeta(index);
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.core.entryAt?.(index);
  }

  logBytes(): number {
    return this.core.logBytes();
  }
}
