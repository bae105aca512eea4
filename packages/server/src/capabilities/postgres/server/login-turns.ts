/**
 * Shares a server's logins between addresses. A login takes one of `max_connections` before the client has shown a password.
 * So only a few may be under way, and one whose client is silent makes way for one that waits.
 */
import type { Duplex } from 'node:stream';
import { LOGIN_STALL_MS, LOGIN_TURN_MS, LOGINS_MAX, WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import { sourceOf } from '@synod/network/sockets/connection-budget.ts';
import { MessageScanner } from '../wire/message-scanner.ts';
import { ANSWER, AUTHENTICATION, fatal, SQL_STATE, SqlFailure } from '../wire/messages.ts';

/** PostgreSQL's default for `superuser_reserved_connections`. */
const RESERVED_CONNECTIONS = 3;
const STALLED = new SqlFailure(
  SQL_STATE.cannotConnectNow,
  'this login made no progress while others waited. Connect again',
);

interface Login {
  readonly source: string;
  readonly socket: Duplex;
  /** When the server last asked the client for something. */
  askedAtMs: number;
  isDropped: boolean;
}

interface Waiter {
  readonly source: string;
  readonly untilMs: number;
  readonly begin: () => void;
  readonly reject: (error: Error) => void;
}

export class LoginTurns {
  private readonly connectionsMax: number;
  private readonly nowMs: () => number;
  /** Oldest first, as are the waiters. */
  private readonly logins = new Set<Login>();
  private readonly waiters = new Set<Waiter>();
  private connections = 0;
  private timer: NodeJS.Timeout | undefined;

  constructor(maxConnections: number, nowMs: () => number = () => performance.now()) {
    this.connectionsMax = maxConnections - RESERVED_CONNECTIONS;
    this.nowMs = nowMs;
  }

  /** Call it for every connection that takes one of `max_connections`. */
  count(socket: Duplex): void {
    this.connections++;
    socket.once('close', () => {
      this.connections--;
      this.review();
    });
  }

  /** Calls `connect` when the address has its turn. Rejects if that takes long. The caller must read the socket at once. */
  take<Stream extends Duplex>(address: string | undefined, connect: () => Stream): Promise<Stream> {
    const source = sourceOf(address ?? '');
    return new Promise((resolve, reject) => {
      const begin = (): void => resolve(this.follow(source, connect()));
      this.waiters.add({ source, untilMs: this.nowMs() + LOGIN_TURN_MS, begin, reject });
      this.review();
    });
  }

  private follow<Stream extends Duplex>(source: string, socket: Stream): Stream {
    const login: Login = { source, socket, askedAtMs: Number.POSITIVE_INFINITY, isDropped: false };
    const end = (): void => {
      socket.off('data', scan).off('close', end);
      this.logins.delete(login);
      this.review();
    };
    const scanner = new MessageScanner([ANSWER.authentication], (type, body) => {
      if (type !== ANSWER.authentication) return;
      if (body.readInt32BE() === AUTHENTICATION.ok) end();
      else login.askedAtMs = this.nowMs();
    });
    const scan = (chunk: Buffer): void => scanner.scan(chunk);
    this.logins.add(login);
    return socket.on('data', scan).on('close', end);
  }

  private review(): void {
    while (this.waiters.size > 0) {
      const counts = new Map<string, number>();
      for (const { source } of this.logins) counts.set(source, (counts.get(source) ?? 0) + 1);
      const countOf = ({ source }: Login | Waiter): number => counts.get(source) ?? 0;
      const next = [...this.waiters].reduce((best, one) => (countOf(one) < countOf(best) ? one : best));
      // A server that is full of sessions says so itself, to one login at a time.
      const hasRoom = this.logins.size < LOGINS_MAX && this.connections < this.connectionsMax;
      if (!hasRoom && this.logins.size > 0) {
        this.dropStalled(countOf(next), countOf);
        break;
      }
      this.waiters.delete(next);
      try {
        next.begin();
      } catch (error) {
        next.reject(error as Error);
      }
    }
    if (this.waiters.size > 0) this.timer ??= setTimeout(() => this.tick(), WATCH_MS).unref();
  }

  private tick(): void {
    this.timer = undefined;
    this.review();
    for (const waiter of this.waiters) {
      if (waiter.untilMs > this.nowMs()) break;
      this.waiters.delete(waiter);
      waiter.reject(new Error('too many logins are under way'));
    }
  }

  /** Ends the oldest stalled login of the address with the most. Its place is free when PostgreSQL has closed the socket. */
  private dropStalled(nextCount: number, countOf: (login: Login) => number): void {
    const logins = [...this.logins];
    if (logins.some(({ isDropped }) => isDropped)) return;
    const isStalled = (login: Login): boolean =>
      this.nowMs() - login.askedAtMs >= LOGIN_STALL_MS[countOf(login) > nextCount ? 'forFewer' : 'forAny'];
    const [victim] = logins.filter(isStalled).sort((one, other) => countOf(other) - countOf(one));
    if (victim === undefined) return;
    victim.isDropped = true;
    victim.socket.push(fatal(STALLED));
    victim.socket.end();
    // A socket that nobody reads does not notice the server's end.
    setTimeout(() => victim.socket.destroy(), WATCH_MS).unref();
  }
}
