/** A tree on a backend in memory, with a client that answers in short: a path, a stat in words, or the number of an error. */
import assert from 'node:assert/strict';
import { ByteReader, ByteWriter } from '@synod/consensus';
import { MemoryBackend, type Revision, UNMETERED } from '@synod/coordination';
import type { Tree } from '../../src/tree/tree.ts';
import type {
  TreeChange,
  TreeCommand,
  TreeResult,
  ZnodeLifetime,
  ZnodeOperation,
  ZnodeOutcome,
} from '../../src/tree/tree-commands.ts';
import { treeModule } from '../../src/tree/tree-module.ts';
import {
  type Acl,
  NO_SESSION,
  OPEN_ACL,
  PERMISSION,
  type ZkIdentity,
  type ZkSessionId,
  type ZnodeStat,
  zkSessionId,
} from '../../src/tree/znode.ts';

const ENTRY = {
  index: 1,
  current: 1 as Revision,
  meter: UNMETERED,
  deleteKeys: (): never => assert.fail('the tree has no keys'),
} as never;

export const utf8 = (text: string): string => Buffer.from(text, 'utf8').toString('latin1');
export const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'));

export class TreeUnderTest {
  readonly backend = new MemoryBackend();
  tree: Tree = this.open();
  readonly changes: TreeChange[] = [];

  /** Sends the command through its bytes, as the log does. */
  apply(command: TreeCommand): TreeResult {
    const writer = new ByteWriter();
    treeModule.write(writer, command);
    const reader = new ByteReader(writer.finish());
    const read = treeModule.read(reader, reader.u8());
    reader.end();
    const steps = this.tree.applyInSteps(ENTRY, read);
    if (steps === undefined) return this.tree.apply(ENTRY, read);
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  /** Opens the rows anew, as after a restart. */
  restart(): void {
    this.tree.beforeCommit();
    this.tree = this.open();
  }

  private open(): Tree {
    const tree = treeModule.open({
      backend: this.backend,
      state: () => ({ current: treeModule.revisedIn }),
    } as never);
    tree.load();
    tree.listen((change) => this.changes.push(change));
    return tree;
  }
}

const PERSISTENT: ZnodeLifetime = { kind: 'persistent' };

export interface CreateOptions {
  readonly data?: Uint8Array | null;
  readonly acl?: Acl;
  readonly lifetime?: ZnodeLifetime;
  readonly isSequential?: boolean;
}

export function create(path: string, options: CreateOptions = {}): ZnodeOperation {
  const { data = bytes(''), acl = OPEN_ACL, lifetime = PERSISTENT, isSequential = false } = options;
  return { kind: 'create', path, data, acl, lifetime, isSequential };
}

export const remove = (path: string, version = -1): ZnodeOperation => ({ kind: 'delete', path, version });
export const set = (path: string, data = 'x', version = -1): ZnodeOperation => ({
  kind: 'setData',
  path,
  data: bytes(data),
  version,
});
export const check = (path: string, version = -1): ZnodeOperation => ({ kind: 'check', path, version });

let sessions = 0;

export class TreeClient {
  readonly session: ZkSessionId = zkSessionId((++sessions).toString(16).padStart(16, '0'));
  readonly world: TreeUnderTest;
  attachment = 0;
  identities: readonly ZkIdentity[] = [{ scheme: 'ip', id: '127.0.0.1' }];
  enforcesQuotas = true;
  timeMs = 1_000;

  constructor(world: TreeUnderTest) {
    this.world = world;
    const { session } = this;
    this.attached(
      world.apply({ module: 'tree', kind: 'createSession', session, password: 'p', timeoutMs: 5 }),
    );
  }

  /** @returns whether the session could be taken over */
  attach(password = 'p'): boolean {
    const { session } = this;
    return this.attached(
      this.world.apply({ module: 'tree', kind: 'attachSession', session, password, timeoutMs: 5 }),
    );
  }

  close(): string {
    const { session, attachment } = this;
    return this.world.apply({ module: 'tree', kind: 'closeSession', session, attachment }).kind;
  }

  do(operation: ZnodeOperation): string | number {
    const result = this.world.apply({ module: 'tree', kind: 'write', ...this.origin, operation });
    assert.equal(result.kind, 'written');
    return shortly(result.outcome);
  }

  multi(...operations: ZnodeOperation[]): (string | number)[] {
    const result = this.world.apply({ module: 'tree', kind: 'multi', ...this.origin, operations });
    assert.equal(result.kind, 'multiWritten');
    return result.outcomes.map(shortly);
  }

  create(path: string, options?: CreateOptions): string | number {
    const answer = this.do(create(path, options));
    return typeof answer === 'string' ? answer.split(' ')[0]! : answer;
  }

  stat(path: string, permissions: number = PERMISSION.read): string | number {
    const found = this.world.tree.find(path, permissions, this.identities);
    return typeof found === 'number' ? found : inWords(found);
  }

  data(path: string): string | number | null {
    const found = this.world.tree.find(path, PERMISSION.read, this.identities);
    if (typeof found === 'number') return found;
    return found.data === null ? null : Buffer.from(found.data).toString('latin1');
  }

  private get origin() {
    const { session, attachment, identities, enforcesQuotas, timeMs } = this;
    return { session, attachment, identities, enforcesQuotas, timeMs };
  }

  private attached(result: TreeResult): boolean {
    if (result.kind === 'sessionAttached') this.attachment = result.attachment;
    return result.kind === 'sessionAttached';
  }
}

function shortly(outcome: ZnodeOutcome): string | number {
  switch (outcome.kind) {
    case 'created':
      return `${outcome.path} ${inWords(outcome.stat)}`;
    case 'set':
      return inWords(outcome.stat);
    case 'refused':
      return outcome.error;
    default:
      return outcome.kind;
  }
}

function inWords(stat: ZnodeStat): string {
  const owner = stat.ephemeralOwner === NO_SESSION ? '-' : 'owner';
  return `v${stat.version} c${stat.cversion} a${stat.aversion} ${owner} len${stat.dataLength} kids${stat.childCount}`;
}
