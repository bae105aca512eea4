/** Who asks for what: a queue and a tally for each kind of request of each client, in bounded memory. */
import { sourceOf } from '@synod/network/sockets/connection-budget.ts';
import { FairShare } from './fair-share.ts';
import { LANES_MAX, LONG_WAIT_MS, NEWEST_FIRST_MS, PERIOD_MS, REPORT_ROWS } from './limits.ts';

export interface RequestKind {
  /** Begins with the protocol, as in `etcd Range`. It comes from a table of the server, and never from a client. */
  readonly name: string;
  /** Renewals, health checks and an operator's commands. They get half of the time, however many others wait. */
  readonly isUrgent?: boolean;
  /** Its memory counts apart, so that it leaves room for the other requests of its owner. */
  readonly hasOwnShare?: boolean;
}

export interface RequestOrigin {
  /** Empty: the cluster itself. */
  readonly namespace: string;
  /** Empty: unknown, as without authentication. */
  readonly user: string;
  /** Undefined: a Unix socket, or a client in this process. */
  readonly address: string | undefined;
  readonly kind: RequestKind;
}

export interface LaneJob {
  readonly lane: RequestLane;
  readonly run: () => void;
  /** Once it is over, the job only cleans up. */
  readonly request: { readonly isOver: boolean } | undefined;
}

/** A user at one address. */
export class LaneClient extends FairShare<LaneJob> {
  /** With its namespace. */
  readonly user: string;
  readonly address: string;
  /** Whose share of the memory its requests take. */
  readonly owner: string;
  readonly lanes = new Map<RequestKind, RequestLane>();

  constructor(parent: Group, user: string, address: string) {
    super(parent);
    this.user = user;
    this.address = address;
    this.owner = user === '' || user.endsWith('/') ? address : user;
  }
}

export class RequestLane extends FairShare<LaneJob> {
  readonly client: LaneClient;
  readonly kind: RequestKind;
  /** Its namespace and protocol. */
  readonly windowName: string;
  /** Since the last period began. */
  requests = 0;
  busyMs = 0;
  before = { requests: 0, busyMs: 0 };
  /** A request that has waited for long must look its lane up again. */
  isForgotten = false;
  private gaveUpMs = Number.NEGATIVE_INFINITY;

  constructor(client: LaneClient, kind: RequestKind, namespace: string) {
    super(client);
    this.client = client;
    this.kind = kind;
    this.windowName = `${namespace} ${kind.name.split(' ', 1)[0]}`;
  }

  /** A request has ended while it waited. */
  leftWaiting(sinceMs: number, nowMs: number): void {
    if (nowMs - sinceMs >= LONG_WAIT_MS) this.gaveUpMs = nowMs;
  }

  /** The oldest requests would soon give up too. If they were served first, nearly all answers would come too late. */
  isNewestFirst(nowMs: number): boolean {
    return nowMs - this.gaveUpMs < NEWEST_FIRST_MS;
  }

  protected override passesOver({ request }: LaneJob, nowMs: number): boolean {
    return this.isNewestFirst(nowMs) && request?.isOver !== true;
  }
}

class Group<Child = unknown> extends FairShare<LaneJob> {
  readonly children = new Map<string, Child>();
}

type User = Group<LaneClient>;
type Namespace = Group<User>;

export interface LoadRow {
  readonly name: string;
  readonly requestsPerSecond: number;
  /** The share of the thread's time, from 0 to 1. It leaves out replication, and the applying of writes. */
  readonly busyShare: number;
}

/** The heaviest first. */
export type LoadTables = Readonly<Record<'users' | 'addresses' | 'kinds', readonly LoadRow[]>>;

const LOCAL = 'local';
const OTHERS = 'others';

export class Lanes {
  readonly root = new FairShare<LaneJob>();
  private readonly urgent = new Group<Namespace>(this.root);
  private readonly ordinary = new Group<Namespace>(this.root);
  /** What addresses of IPv6 count as. */
  private readonly sources = new Map<string, string>();
  private readonly all = new Set<RequestLane>();
  private periodBeganMs: number;
  private lastPeriodBeganMs: number;

  constructor(nowMs: number) {
    this.periodBeganMs = nowMs;
    this.lastPeriodBeganMs = nowMs;
  }

  of({ namespace, user, address, kind }: RequestOrigin): RequestLane {
    const users = groupIn(groupIn(kind.isUrgent ? this.urgent : this.ordinary, namespace), user);
    let source = this.sourceOf(address);
    if (this.all.size >= LANES_MAX && !users.children.has(source)) source = OTHERS;
    let client = users.children.get(source);
    if (client === undefined) {
      client = new LaneClient(users, namespace === '' ? user : `${namespace}/${user}`, source);
      users.children.set(source, client);
    }
    let lane = client.lanes.get(kind);
    if (lane === undefined) {
      lane = new RequestLane(client, kind, namespace);
      client.lanes.set(kind, lane);
      this.all.add(lane);
    }
    return lane;
  }

  sourceOf(address = LOCAL): string {
    if (!address.includes(':')) return address;
    let source = this.sources.get(address);
    if (source === undefined) {
      if (this.sources.size >= LANES_MAX) this.sources.clear();
      source = sourceOf(address);
      this.sources.set(address, source);
    }
    return source;
  }

  /** Begins a new period if one is due. */
  age(nowMs: number): void {
    if (nowMs - this.periodBeganMs < PERIOD_MS) return;
    const wasIdle = nowMs - this.periodBeganMs >= 2 * PERIOD_MS;
    this.lastPeriodBeganMs = wasIdle ? nowMs - PERIOD_MS : this.periodBeganMs;
    this.periodBeganMs = nowMs;
    for (const lane of this.all) {
      const { requests, busyMs } = wasIdle ? { requests: 0, busyMs: 0 } : lane;
      lane.before = { requests, busyMs };
      lane.requests = 0;
      lane.busyMs = 0;
      if (requests > 0 || busyMs > 0 || lane.hasJobs) continue;
      lane.isForgotten = true;
      lane.client.lanes.delete(lane.kind);
      this.all.delete(lane);
    }
    prune(this.urgent);
    prune(this.ordinary);
  }

  tables(nowMs: number): LoadTables {
    this.age(nowMs);
    const spanMs = Math.max(1_000, nowMs - this.lastPeriodBeganMs);
    const sum = (lanes: readonly RequestLane[], column: 'requests' | 'busyMs'): number =>
      lanes.reduce((total, lane) => total + lane[column] + lane.before[column], 0) / spanMs;
    const table = (nameOf: (lane: RequestLane) => string): LoadRow[] =>
      Array.from(Map.groupBy(this.all, nameOf), ([name, lanes]) => ({
        name,
        requestsPerSecond: 1_000 * sum(lanes, 'requests'),
        busyShare: sum(lanes, 'busyMs'),
      }))
        .sort((a, b) => b.busyShare - a.busyShare)
        .slice(0, REPORT_ROWS);
    return {
      users: table(({ client }) => client.user),
      addresses: table(({ client }) => client.address),
      kinds: table(({ kind }) => kind.name),
    };
  }
}

function groupIn<Child>(parent: Group<Group<Child>>, name: string): Group<Child> {
  let group = parent.children.get(name);
  if (group === undefined) {
    group = new Group(parent);
    parent.children.set(name, group);
  }
  return group;
}

/** Removes the branches without lanes. @returns whether nothing is left */
function prune(branch: Group | LaneClient): boolean {
  if (branch instanceof LaneClient) return branch.lanes.size === 0;
  for (const [name, child] of branch.children) if (prune(child as Group)) branch.children.delete(name);
  return branch.children.size === 0;
}
