/**
 * A client of the tree as ZooKeeper's are: it sends writes without waiting for answers, keeps its session alive, moves between
 * members with it, and hears of changes.
 */
import type { CoordinationMember } from '@synod/coordination';
import type { OrderedRequests } from '@synod/coordination/service/service-api.ts';
import type { ConnectedSession } from '@synod/coordination/tree/session-connection.ts';
import type { TreeResult, ZnodeOperation } from '@synod/coordination/tree/tree-commands.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import {
  ALL_PERMISSIONS,
  NO_SESSION,
  OPEN_ACL,
  type ZkSessionId,
  zkSessionId,
} from '@synod/coordination/tree/znode.ts';
import { type TreePromises, TreeView } from '../checkers/tree-promises.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from '../world/event-queue.ts';

export const SESSION_TIMEOUT_MS = 4_000;
const PAUSE_MAX_MS = 400;
const BURST_MAX = 6;
const PATHS = ['/a', '/b', '/a/x', '/a/y', '/b/z', '/b/z/w'];

export interface TreeClientParts {
  readonly number: number;
  readonly queue: EventQueue;
  readonly random: SeededRandom;
  readonly members: readonly SimulatedMember[];
  readonly promises: TreePromises;
}

interface Connection {
  readonly member: SimulatedMember;
  readonly life: CoordinationMember;
  readonly session: ZkSessionId;
  readonly connected: ConnectedSession;
  readonly requests: OrderedRequests;
  readonly view: TreeView;
  readonly stopListening: () => void;
}

export class TreeClient {
  /** Connections that took an existing session over. */
  moves = 0;
  reads = 0;
  /** The client neither closes its session nor falls silent. */
  isSteady = false;
  private readonly parts: TreeClientParts;
  private session: ZkSessionId | undefined;
  private sessions = 0;
  private connection: Connection | undefined;
  /** Connects so far. An answer to an earlier one comes to a closed connection. */
  private attempts = 0;
  private isConnecting = false;
  /** The number of the last write. */
  private lastWrite = 0;
  private zxid = 0;
  private isStopped = true;

  constructor(parts: TreeClientParts) {
    this.parts = parts;
  }

  start(): void {
    this.isStopped = false;
    this.continueAfter(this.parts.random.below(PAUSE_MAX_MS));
  }

  /** The client says nothing more, not even that it goes. */
  stop(): void {
    this.isStopped = true;
    this.disconnect();
  }

  private continueAfter(milliseconds: number): void {
    this.parts.queue.after(1 + milliseconds, () => {
      if (this.isStopped) return;
      this.continueAfter(this.step());
    });
  }

  /** @returns the pause until the next step */
  private step(): number {
    const { random, promises } = this.parts;
    const { connection } = this;
    const pauseMs = random.below(PAUSE_MAX_MS);
    if (connection === undefined || connection.member.life !== connection.life) {
      this.disconnect();
      this.connect();
      return pauseMs;
    }
    if (!connection.connected.heard()) return pauseMs;
    promises.served(connection.session);
    const dice = random.below(100);
    if (dice < 50) this.write(connection, random.whole(1, BURST_MAX));
    else if (dice < 92) this.read(connection);
    else if (dice < 97) this.connect();
    else if (!this.isSteady && dice < 98) this.close(connection);
    else if (!this.isSteady) return 1.5 * SESSION_TIMEOUT_MS;
    return pauseMs;
  }

  /** Requests that are on their way stay there, as if the old connection's packets were late. */
  private connect(): void {
    if (this.isConnecting) return;
    const member = this.parts.random.pick(this.parts.members);
    const { life } = member;
    if (life === undefined) return;
    const isNew = this.session === undefined;
    this.session ??= this.newSession();
    const { session } = this;
    const attempt = ++this.attempts;
    this.isConnecting = true;
    // A member that stops answers nothing.
    this.parts.queue.after(SESSION_TIMEOUT_MS / 2, () => {
      if (attempt === this.attempts) this.isConnecting = false;
    });
    const kind = isNew ? 'createSession' : 'attachSession';
    const command = { module: 'tree', kind, session, password: 'p', timeoutMs: SESSION_TIMEOUT_MS } as const;
    let current: Connection | undefined;
    const lost = (): void => {
      if (this.connection === current) this.disconnect();
    };
    const complete = (answer: { readonly kind: string } | ConnectedSession): void => {
      const connected = answer.kind === 'sessionConnected' ? (answer as ConnectedSession) : undefined;
      if (attempt !== this.attempts || this.isStopped) {
        connected?.leave();
        return;
      }
      this.isConnecting = false;
      if (connected === undefined) {
        // Whether a new session exists may be unknown.
        if (isNew || answer.kind === 'attachmentRefused') this.session = undefined;
        return;
      }
      if (!isNew) this.moves++;
      this.disconnect();
      // Z5 holds within a session. The connection that has just ended may have seen more, in an earlier one.
      if (isNew) this.zxid = 0;
      current = this.open(member, life, session, connected);
      this.connection = current;
    };
    life.service.connectSession(command, { lost }, { complete });
  }

  private newSession(): ZkSessionId {
    const id = this.parts.number * 0x10000 + ++this.sessions;
    const session = zkSessionId(id.toString(16).padStart(16, '0'));
    this.parts.promises.connects(session);
    this.zxid = 0;
    return session;
  }

  private open(
    member: SimulatedMember,
    life: CoordinationMember,
    session: ZkSessionId,
    connected: ConnectedSession,
  ): Connection {
    const tree = life.machine.state(treeModule);
    const view = new TreeView(this.zxid);
    view.answered(tree.zxid);
    const stopListening = tree.listen((change) => {
      view.told(change);
      if (change.kind !== 'sessionEnded') return;
      const [left] = tree.ephemeralsOf(change.session, '');
      require(left === undefined, 'Z3', () => `${left} outlives its session ${change.session}`);
    });
    return {
      member,
      life,
      session,
      connected,
      requests: life.service.openOrderedRequests(),
      view,
      stopListening,
    };
  }

  private disconnect(): void {
    const { connection } = this;
    if (connection === undefined) return;
    this.connection = undefined;
    this.zxid = connection.view.zxid;
    this.reads += connection.view.reads;
    connection.connected.leave();
    connection.requests.close();
    connection.stopListening();
  }

  private close(connection: Connection): void {
    const { session, connected, requests } = connection;
    connected.leave();
    const { attachment } = connected;
    requests.submitTo(
      treeModule,
      { module: 'tree', kind: 'closeSession', session, attachment },
      { complete: () => {} },
    );
    connection.stopListening();
    this.connection = undefined;
    this.session = undefined;
  }

  private read({ life, view, session, member }: Connection): void {
    const path = this.parts.random.pick(PATHS);
    life.service.ask(
      treeModule,
      false,
      (tree) => {
        if (this.connection?.view !== view || member.life !== life) return;
        this.parts.promises.served(session);
        const found = tree.find(path, ALL_PERMISSIONS, []);
        const isThere = typeof found === 'object';
        view.read(path, isThere ? found.mzxid : undefined, tree.zxid);
        if (isThere && found.ephemeralOwner !== NO_SESSION)
          require(tree.session(found.ephemeralOwner) !== undefined, 'Z3', () =>
            `${path} is there, but its session ${found.ephemeralOwner} is not`);
      },
      { complete: () => {} },
    );
  }

  private write(connection: Connection, count: number): void {
    for (let left = count; left > 0 && this.connection === connection; left--) this.writeOnce(connection);
  }

  private writeOnce(connection: Connection): void {
    const { random } = this.parts;
    const { session, connected, requests } = connection;
    const timeMs = ++this.lastWrite;
    const origin = {
      session,
      attachment: connected.attachment,
      timeMs,
      identities: [],
      enforcesQuotas: false,
    };
    const operations = Array.from({ length: random.chance(0.3) ? random.whole(2, 4) : 1 }, () =>
      drawOperation(random),
    );
    const [operation] = operations;
    const command =
      operations.length === 1
        ? ({ module: 'tree', kind: 'write', ...origin, operation: operation! } as const)
        : ({ module: 'tree', kind: 'multi', ...origin, operations } as const);
    requests.submitTo(treeModule, command, {
      complete: (answer) => {
        if (answer.kind === 'written' || answer.kind === 'multiWritten')
          this.answered(connection, timeMs, answer);
        else if (this.connection === connection) this.disconnect();
      },
    });
  }

  private answered(
    connection: Connection,
    number: number,
    result: Extract<TreeResult, { readonly kind: 'written' | 'multiWritten' }>,
  ): void {
    const outcomes = result.kind === 'written' ? [result.outcome] : result.outcomes;
    const isCurrent = this.connection === connection;
    const [first] = outcomes;
    if (first?.kind === 'refused' && (first.error === -112 || first.error === -118)) {
      if (isCurrent) this.disconnect();
      return;
    }
    this.parts.promises.answered(connection.session, number, outcomes);
    if (!isCurrent) return;
    const isChanged = outcomes.some(({ kind }) => kind !== 'refused' && kind !== 'checked');
    if (isChanged) connection.view.wrote(result.zxid);
    else connection.view.answered(result.zxid);
  }
}

export function drawOperation(random: SeededRandom): ZnodeOperation {
  const path = random.pick(PATHS);
  const data = new Uint8Array(random.below(4));
  const version = random.pick([-1, -1, 0, 1]);
  const dice = random.below(10);
  if (dice < 2) return { kind: 'delete', path, version };
  if (dice < 4) return { kind: 'setData', path, data, version };
  if (dice < 5) return { kind: 'check', path, version };
  const lifetime = { kind: random.chance(0.4) ? 'ephemeral' : 'persistent' } as const;
  return { kind: 'create', path, data, acl: OPEN_ACL, lifetime, isSequential: random.chance(0.2) };
}
