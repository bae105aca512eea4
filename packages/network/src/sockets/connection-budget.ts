/**
 * Limits the connections of clients: in total, so that file descriptors remain for the journal, the store and the
 * other members, and for each address, so that one client leaves room for others. Also limits connections that
 * have not shown yet whose they are.
 */
import { readFileSync } from 'node:fs';
import { isIPv6, type Socket } from 'node:net';

/** File descriptors that remain for files, peers and listeners: a share of all, and at least as many as etcd reserves. */
const RESERVED_SHARE = 1 / 4;
const RESERVED_MIN = 150;
const RESERVED_MAX = 4_096;
/** Assumed if the operating system does not tell the limit. */
const DESCRIPTORS_UNKNOWN = 10_240;
const CONNECTIONS_MIN = 16;
const CROWDED_MS = 10_000;
export const RAISE_OPEN_FILES = 'Raise the limit on open files (ulimit -n, or LimitNOFILE under systemd)';

export interface ConnectionLimits {
  /** Undefined: as many as the limit on open files allows. */
  readonly connectionsMax: number | undefined;
  /** Infinity: one address may use all connections. Otherwise it gets at most half of them. */
  readonly connectionsPerAddressMax: number;
}

export class ConnectionBudget {
  /** For metrics. Only rises. */
  refusedCount = 0;
  private readonly totalMax: number;
  private readonly totalRemedy: string;
  private readonly perAddressMax: number;
  private readonly perAddressRemedy: string;
  /** The system gives out the lowest free number. So a socket with this one proves that the process has as many open. */
  private readonly descriptorMax: number;
  private readonly onRefused: (remoteAddress: string, reason: string) => void;
  private total = 0;
  /** The total at which descriptors last ran short. It holds for a while, because a displaced connection frees a low number. */
  private crowded = { total: 0, untilMs: 0 };
  /** Connections by source, oldest first. Unix sockets have none. */
  private readonly bySource = new Map<string, Set<Socket>>();

  constructor(
    limits: ConnectionLimits,
    onRefused: (remoteAddress: string, reason: string) => void,
    descriptorLimit: () => number = openFilesLimit,
  ) {
    const { connectionsMax, connectionsPerAddressMax } = limits;
    this.totalMax = connectionsMax ?? withoutReserve(descriptorLimit());
    this.totalRemedy = connectionsMax === undefined ? RAISE_OPEN_FILES : 'Raise --max-client-connections';
    this.descriptorMax = withoutReserve(openFilesLimit());
    this.perAddressMax = Number.isFinite(connectionsPerAddressMax)
      ? Math.max(1, Math.min(connectionsPerAddressMax, Math.floor(this.totalMax / 2)))
      : connectionsPerAddressMax;
    this.perAddressRemedy =
      this.perAddressMax < connectionsPerAddressMax
        ? `, which is half of all. ${this.totalRemedy}`
        : ' (--max-client-connections-per-address). Raise that flag';
    this.onRefused = onRefused;
  }

  /** Counts a connection until it is closed. `false`: there are too many, and it was closed. */
  admit(socket: Socket): boolean {
    const { remoteAddress } = socket;
    const source = remoteAddress === undefined ? undefined : sourceOf(remoteAddress);
    const own = (source === undefined ? undefined : this.bySource.get(source)) ?? new Set<Socket>();
    if (own.size >= this.perAddressMax)
      return this.refuse(
        socket,
        `this address has ${this.perAddressMax} connections already${this.perAddressRemedy}`,
      );
    const shortage = this.shortage(socket);
    if (shortage !== undefined && !this.displaceOther(own.size, shortage))
      return this.refuse(socket, shortage);
    this.total++;
    if (source !== undefined) this.bySource.set(source, own.add(socket));
    socket.once('close', () => {
      this.total--;
      own.delete(socket);
      if (own.size === 0 && this.bySource.get(source!) === own) this.bySource.delete(source!);
    });
    return true;
  }

  private shortage(socket: Socket & { readonly _handle?: { readonly fd?: number } }): string | undefined {
    if (this.total >= this.totalMax)
      return `there are ${this.totalMax} connections of clients already. ${this.totalRemedy}`;
    if (this.total < CONNECTIONS_MIN) return undefined;
    if ((socket._handle?.fd ?? 0) >= this.descriptorMax)
      this.crowded = { total: this.total, untilMs: performance.now() + CROWDED_MS };
    else if (this.total < this.crowded.total || performance.now() > this.crowded.untilMs) return undefined;
    return `this process has ${this.descriptorMax} files and connections open, and needs the rest for itself. ${RAISE_OPEN_FILES}`;
  }

  /**
   * Closes a connection of the address that has most, if that has far more. It prefers one that was never used, then the newest.
   * The first connection of an address may also displace an unused one of any other.
   */
  private displaceOther(ownCount: number, reason: string): boolean {
    const most = largest(this.bySource.values());
    const hasFarMore = most.size >= Math.max(ownCount + 2, 2 * ownCount);
    if (!hasFarMore && ownCount > 0) return false;
    for (const sockets of hasFarMore ? [most] : this.bySource.values()) {
      const all = [...sockets];
      const victim = all.find(({ bytesRead }) => bytesRead === 0) ?? (hasFarMore ? all.at(-1) : undefined);
      if (victim === undefined) continue;
      sockets.delete(victim);
      this.refuse(victim, `it made way for an address that has fewer, because ${reason}`);
      return true;
    }
    return false;
  }

  private refuse(socket: Socket, reason: string): false {
    this.refusedCount++;
    this.onRefused(socket.remoteAddress ?? 'unknown', reason);
    socket.on('error', () => {});
    socket.destroy();
    return false;
  }
}

/**
 * Connections that have not shown yet whose they are. A newcomer always gets in. If there are too many then, the address
 * with the most loses its oldest.
 */
export class UnprovedSockets {
  private readonly countMax: number;
  private readonly onDropped: (remoteAddress: string) => void;
  private readonly sources = new Map<Socket, string>();
  /** Oldest first. */
  private readonly bySource = new Map<string, Set<Socket>>();

  constructor(countMax: number, onDropped: (remoteAddress: string) => void = () => {}) {
    this.countMax = countMax;
    this.onDropped = onDropped;
  }

  get size(): number {
    return this.sources.size;
  }

  countOf(source: string): number {
    return this.bySource.get(source)?.size ?? 0;
  }

  /** Counts a connection until it is released or closed. */
  admit(socket: Socket): true {
    const source = sourceOf(socket.remoteAddress ?? '');
    this.sources.set(socket, source);
    this.bySource.set(source, (this.bySource.get(source) ?? new Set<Socket>()).add(socket));
    socket.once('close', () => this.release(socket));
    if (this.sources.size <= this.countMax) return true;
    const [victim] = largest(this.bySource.values());
    this.release(victim!);
    this.onDropped(victim!.remoteAddress ?? 'unknown');
    victim!.destroy();
    return true;
  }

  release(socket: Socket): void {
    const source = this.sources.get(socket);
    if (source === undefined) return;
    this.sources.delete(socket);
    const own = this.bySource.get(source)!;
    own.delete(socket);
    if (own.size === 0) this.bySource.delete(source);
  }
}

/** Of equal ones, the first. */
function largest(sets: Iterable<Set<Socket>>): Set<Socket> {
  let most = new Set<Socket>();
  for (const sockets of sets) if (sockets.size > most.size) most = sockets;
  return most;
}

function withoutReserve(descriptors: number): number {
  const reserved = Math.min(RESERVED_MAX, Math.max(RESERVED_MIN, Math.floor(descriptors * RESERVED_SHARE)));
  return Math.max(CONNECTIONS_MIN, descriptors - reserved);
}

/** What counts as one client: an IPv4 address in either notation, or the /64 network of an IPv6 address. */
export function sourceOf(remoteAddress: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(remoteAddress)?.[1];
  if (mapped !== undefined) return mapped;
  const plain = remoteAddress.replace(/%.*$/, '');
  if (!isIPv6(plain)) return remoteAddress;
  const [head = '', tail] = plain.split('::');
  const words = (text: string): string[] => (text === '' ? [] : text.split(':'));
  const after = tail === undefined ? [] : words(tail);
  const zeros = Array.from({ length: Math.max(0, 8 - words(head).length - after.length) }, () => '0');
  return `${[...words(head), ...zeros, ...after].slice(0, 4).join(':')}::/64`;
}

/** The soft limit on open files, which Node raises to the hard one when it starts. */
export function openFilesLimit(
  read: () => string = () => readFileSync('/proc/self/limits', 'latin1'),
): number {
  try {
    const soft = /^Max open files\s+(\d+|unlimited)/m.exec(read())?.[1];
    if (soft === 'unlimited') return Number.POSITIVE_INFINITY;
    return soft === undefined ? DESCRIPTORS_UNKNOWN : Number(soft);
  } catch {
    return DESCRIPTORS_UNKNOWN;
  }
}
