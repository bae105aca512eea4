/**
 * The reference's tree of znodes, and whose writes it takes. Written from the rules, not from the production code: it copies the
 * whole tree for each multi. It knows no access lists and no quotas, which the tree's own tests cover.
 */
import type { StateCommand } from '@synod/coordination';
import type { TreeCommand, ZnodeOperation, ZnodeOutcome } from '@synod/coordination/tree/tree-commands.ts';
import type { TreeErrorCode } from '@synod/coordination/tree/tree-errors.ts';
import { NO_SESSION, type ZkSessionId, type ZnodeStat } from '@synod/coordination/tree/znode.ts';
import type { ModuleReference } from './simulated-module.ts';

interface ReferenceZnode {
  data: Uint8Array | null;
  czxid: number;
  mzxid: number;
  pzxid: number;
  ctimeMs: number;
  mtimeMs: number;
  version: number;
  aversion: number;
  creations: number;
  owner: ZkSessionId;
}

interface ReferenceSession {
  readonly password: string;
  readonly attachment: number;
}

/** A write that took effect or was refused by the tree, but not because its session is gone or moved. */
export interface TakenWrite {
  readonly session: ZkSessionId;
  readonly attachment: number;
  /** The time in the command, which simulated clients use to number their writes. */
  readonly number: number;
  readonly outcomes: readonly ZnodeOutcome[];
}

export interface ReferenceTreeListener {
  writeTaken(write: TakenWrite): void;
  sessionEnded(session: ZkSessionId, expired: boolean): void;
}

type Znodes = Map<string, ReferenceZnode>;
type Write = Extract<TreeCommand, { readonly kind: 'write' | 'multi' }>;

export class ReferenceTree implements ModuleReference {
  znodes: Znodes = new Map(
    ['/', '/zookeeper', '/zookeeper/config', '/zookeeper/quota'].map((path) => [path, znode(0, 0)]),
  );
  readonly sessions = new Map<ZkSessionId, ReferenceSession>();
  private readonly listener: ReferenceTreeListener;
  private zxid = 0;
  private attachments = 0;
  private clockEpoch = 0;

  constructor(listener: ReferenceTreeListener) {
    this.listener = listener;
  }

  apply(command: StateCommand): { readonly kind: string } {
    const done = this.run(command as TreeCommand);
    return { ...done, zxid: this.zxid } as { readonly kind: string };
  }

  private run(command: TreeCommand): { readonly kind: string } {
    switch (command.kind) {
      case 'write':
        return { kind: 'written', outcome: this.write(command, [command.operation])[0] } as { kind: string };
      case 'multi':
        return { kind: 'multiWritten', outcomes: this.write(command, command.operations) } as {
          kind: string;
        };
      case 'createSession':
        if (this.sessions.has(command.session)) return { kind: 'attachmentRefused' };
        this.zxid++;
        return this.attach(command.session, command.password);
      case 'attachSession':
        if (this.sessions.get(command.session)?.password !== command.password)
          return { kind: 'attachmentRefused' };
        return this.attach(command.session, command.password);
      case 'closeSession':
        return this.end(command.session, command.attachment, false);
      case 'expireSession':
        if (command.epoch < this.clockEpoch) return { kind: 'attachmentRefused' };
        this.clockEpoch = command.epoch;
        return this.end(command.session, command.attachment, true);
      case 'announceClock':
        this.clockEpoch = Math.max(this.clockEpoch, command.epoch);
        return { kind: 'clockAnnounced' };
      case 'import':
        throw new Error('simulated clients import nothing');
      case 'reap':
        throw new Error('simulated clients create no containers and no TTL znodes');
    }
  }

  private attach(session: ZkSessionId, password: string): { readonly kind: string } {
    const attachment = ++this.attachments;
    this.sessions.set(session, { password, attachment });
    return { kind: 'sessionAttached', attachment } as { kind: string };
  }

  private end(session: ZkSessionId, attachment: number, expired: boolean): { readonly kind: string } {
    if (this.sessions.get(session)?.attachment !== attachment) return { kind: 'attachmentRefused' };
    this.zxid++;
    for (const [path, { owner }] of [...this.znodes]) if (owner === session) this.remove(this.znodes, path);
    this.sessions.delete(session);
    this.listener.sessionEnded(session, expired);
    return { kind: 'sessionEnded' };
  }

  private write(command: Write, operations: readonly ZnodeOperation[]): readonly ZnodeOutcome[] {
    this.zxid++;
    const session = this.sessions.get(command.session);
    if (session?.attachment !== command.attachment)
      return failedAt(operations, 0, session === undefined ? -112 : -118);
    const copy: Znodes = new Map([...this.znodes].map(([path, one]) => [path, { ...one }]));
    let outcomes: ZnodeOutcome[] = [];
    for (const operation of operations) {
      const outcome = this.operate(copy, operation, command);
      outcomes.push(outcome);
      if (outcome.kind !== 'refused') continue;
      outcomes = failedAt(operations, outcomes.length - 1, outcome.error);
      break;
    }
    if (outcomes.every(({ kind }) => kind !== 'refused')) this.znodes = copy;
    const { attachment, timeMs } = command;
    this.listener.writeTaken({ session: command.session, attachment, number: timeMs, outcomes });
    return outcomes;
  }

  private operate(znodes: Znodes, operation: ZnodeOperation, { timeMs, session }: Write): ZnodeOutcome {
    if (operation.kind === 'create') return this.create(znodes, operation, timeMs, session);
    const found = znodes.get(operation.path);
    if (found === undefined) return refused(-101);
    const current = operation.kind === 'setAcl' ? found.aversion : found.version;
    if (operation.version !== -1 && operation.version !== current) return refused(-103);
    switch (operation.kind) {
      case 'check':
        return { kind: 'checked' };
      case 'delete':
        if (childrenOf(znodes, operation.path).length > 0) return refused(-111);
        this.remove(znodes, operation.path);
        return { kind: 'deleted' };
      case 'setData':
        Object.assign(found, {
          data: operation.data,
          version: found.version + 1,
          mzxid: this.zxid,
          mtimeMs: timeMs,
        });
        return { kind: 'set', stat: statOf(znodes, operation.path) };
      case 'setAcl':
        found.aversion++;
        return { kind: 'set', stat: statOf(znodes, operation.path) };
    }
  }

  private create(
    znodes: Znodes,
    operation: Extract<ZnodeOperation, { readonly kind: 'create' }>,
    timeMs: number,
    session: ZkSessionId,
  ): ZnodeOutcome {
    const parent = znodes.get(parentOf(operation.path));
    if (parent === undefined) return refused(-101);
    const suffix = operation.isSequential ? String(parent.creations).padStart(10, '0') : '';
    const path = operation.path + suffix;
    if (znodes.has(path)) return refused(-110);
    if (parent.owner !== NO_SESSION) return refused(-108);
    const owner = operation.lifetime.kind === 'ephemeral' ? session : NO_SESSION;
    znodes.set(path, { ...znode(this.zxid, timeMs), data: operation.data, owner });
    parent.creations++;
    parent.pzxid = this.zxid;
    return { kind: 'created', path, stat: statOf(znodes, path) };
  }

  private remove(znodes: Znodes, path: string): void {
    znodes.delete(path);
    znodes.get(parentOf(path))!.pzxid = this.zxid;
  }
}

function znode(zxid: number, timeMs: number): ReferenceZnode {
  return {
    data: new Uint8Array(0),
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctimeMs: timeMs,
    mtimeMs: timeMs,
    version: 0,
    aversion: 0,
    creations: 0,
    owner: NO_SESSION,
  };
}

export function statOf(znodes: ReadonlyMap<string, ReferenceZnode>, path: string): ZnodeStat {
  const { czxid, mzxid, pzxid, ctimeMs, mtimeMs, version, aversion, creations, owner, data } =
    znodes.get(path)!;
  const childCount = childrenOf(znodes, path).length;
  const cversion = 2 * creations - childCount;
  const counters = {
    version,
    cversion,
    aversion,
    ephemeralOwner: owner,
    dataLength: data?.length ?? 0,
    childCount,
  };
  return { czxid, mzxid, pzxid, ctimeMs, mtimeMs, ...counters };
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

function childrenOf(znodes: ReadonlyMap<string, ReferenceZnode>, path: string): string[] {
  return [...znodes.keys()].filter((other) => other !== '/' && parentOf(other) === path);
}

function refused(error: TreeErrorCode): { readonly kind: 'refused'; readonly error: TreeErrorCode } {
  return { kind: 'refused', error };
}

function failedAt(
  operations: readonly ZnodeOperation[],
  failed: number,
  error: TreeErrorCode,
): ZnodeOutcome[] {
  return operations.map((_, at) => refused(at < failed ? 0 : at === failed ? error : -2));
}
