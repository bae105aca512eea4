/**
 * The reference's lock sessions and batches, written from the rules (docs/internals/spec/sessions.md). It changes the reference's keyspace and leases,
 * so that everything that clients read is compared with it.
 */
import type {
  BatchCommand,
  BatchOperation,
  Key,
  LeaseId,
  NewSession,
  SessionCommand,
  SessionId,
  StateCommand,
} from '@synod/coordination';
import type { ReferenceKeyspace } from './reference-keyspace.ts';
import type { ReferenceLeases } from './reference-leases.ts';

export interface ReferenceLocksListener {
  /** In the log. `expired`: it was not renewed. */
  sessionEnded(id: SessionId, expired: boolean): void;
  locked(key: Key, by: SessionId): void;
  /** The session that had locked these keys has ended. */
  lost(keys: readonly Key[], lockDelayNs: number): void;
}

export class ReferenceLocks {
  readonly sessions = new Map<SessionId, NewSession>();
  readonly holders = new Map<Key, SessionId>();
  private readonly keyspace: ReferenceKeyspace;
  private readonly leases: ReferenceLeases;
  private readonly listener: ReferenceLocksListener;
  private delayCount = 0;

  constructor(
    { keyspace, leases }: { readonly keyspace: ReferenceKeyspace; readonly leases: ReferenceLeases },
    listener: ReferenceLocksListener,
  ) {
    this.keyspace = keyspace;
    this.leases = leases;
    this.listener = listener;
  }

  apply(command: StateCommand): { readonly kind: string } {
    return command.module === 'batches'
      ? this.run(command as BatchCommand)
      : this.change(command as SessionCommand);
  }

  leaseEnded(lease: LeaseId, expired: boolean): void {
    for (const { id, leaseSeconds } of [...this.sessions.values()])
      if (leaseSeconds > 0 && id.startsWith(lease)) this.end(id, expired);
  }

  private change(command: SessionCommand): { readonly kind: string } {
    if (command.kind === 'end') {
      if (this.sessions.has(command.id)) {
        this.leases.revoke(command.id.slice(0, 16) as LeaseId);
        this.end(command.id, false);
      }
      return { kind: 'sessionEnded' };
    }
    const { module: _, kind: __, ...session } = command;
    if (this.sessions.has(session.id)) return { kind: 'sessionRefused' };
    if (session.leaseSeconds > 0) this.leases.grant(session.id.slice(0, 16) as LeaseId, session.leaseSeconds);
    this.sessions.set(session.id, session);
    return { kind: 'sessionCreated' };
  }

  private end(id: SessionId, expired: boolean): void {
    const { atEnd, lockDelayNs } = this.sessions.get(id)!;
    this.sessions.delete(id);
    const keys = [...this.holders.keys()].filter((key) => this.holderOf(key) === id);
    for (const key of keys.sort()) {
      this.holders.delete(key);
      const { value } = this.keyspace.live(key)!;
      if (atEnd === 'delete') this.keyspace.delete(key);
      else this.keyspace.put(key, value, '' as LeaseId);
    }
    if (keys.length > 0 && lockDelayNs > 0) this.delayCount++;
    this.listener.sessionEnded(id, expired);
    if (keys.length > 0) this.listener.lost(keys, lockDelayNs);
  }

  /** A lock goes with its key, whichever client deletes it. */
  private holderOf(key: Key): SessionId | undefined {
    if (this.keyspace.live(key) === undefined) this.holders.delete(key);
    return this.holders.get(key);
  }

  /** The simulated clients send batches of one lock or one unlock. */
  private run({ operations, knownDelays }: BatchCommand): {
    readonly kind: string;
    readonly succeeded?: boolean;
  } {
    const [operation] = operations as readonly [
      Extract<BatchOperation, { readonly session: SessionId; readonly value: Uint8Array }>,
    ];
    const { kind, key, value, session } = operation;
    if (kind === 'lock' && knownDelays < this.delayCount) return { kind: 'lockDelayUnknown' };
    const holder = this.holderOf(key);
    const succeeded =
      kind === 'lock'
        ? this.sessions.has(session) && (holder === undefined || holder === session)
        : holder === session;
    if (!succeeded) return { kind: 'batch', succeeded };
    const before = this.keyspace.live(key);
    const isSame =
      holder === session && kind === 'lock' && before !== undefined && isEqual(before.value, value);
    if (!isSame) this.keyspace.put(key, value, '' as LeaseId);
    if (kind === 'unlock') this.holders.delete(key);
    else {
      this.holders.set(key, session);
      if (holder === undefined) this.listener.locked(key, session);
    }
    return { kind: 'batch', succeeded };
  }
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}
