/**
 * What the tree promises to its clients: the writes of a session take effect in the order sent (Z4), ephemeral znodes exist exactly
 * while their session lives (Z3, C19), no answer in a session is older than one before it (Z5), and a client hears of a change
 * before it sees it (Z6).
 */
import type { TreeChange, ZnodeOutcome } from '@synod/coordination/tree/tree-commands.ts';
import type { ZkSessionId } from '@synod/coordination/tree/znode.ts';
import type { ReferenceTreeListener, TakenWrite } from '../model/reference-tree.ts';
import { require } from '../model/rule-broken.ts';

export interface TreePromisesPorts {
  readonly nowMs: () => number;
  /** By how much clocks may have shortened a session by now: drift and jumps. */
  readonly clockErrorMs: () => number;
}

export class TreePromises implements ReferenceTreeListener {
  /** Writes whose order was checked, answers that were compared, and sessions that expired. */
  readonly tally = { writes: 0, answers: 0, expiries: 0 };
  /** Nothing fails, and no client is silent. Written by the world that knows it. */
  isCalm = false;
  private readonly ports: TreePromisesPorts;
  private readonly lastTaken = new Map<ZkSessionId, TakenWrite>();
  private readonly outcomes = new Map<string, string>();
  /** When the end of a session was committed. */
  private readonly endedMs = new Map<ZkSessionId, number>();
  private readonly connected = new Set<ZkSessionId>();

  constructor(ports: TreePromisesPorts) {
    this.ports = ports;
  }

  /** Only the sessions of clients that number their writes are checked. */
  connects(session: ZkSessionId): void {
    this.connected.add(session);
  }

  writeTaken(write: TakenWrite): void {
    const { session, attachment, number, outcomes } = write;
    if (!this.connected.has(session)) return;
    const last = this.lastTaken.get(session);
    this.lastTaken.set(session, write);
    this.outcomes.set(`${session}/${number}`, describeOutcomes(outcomes));
    if (last === undefined) return;
    this.tally.writes++;
    const isNext = last.attachment === attachment ? number === last.number + 1 : number > last.number;
    require(isNext, 'Z4', () =>
      `write ${number} of session ${session} took effect after ${last.number} (attachments ${attachment} and ${last.attachment})`);
  }

  sessionEnded(session: ZkSessionId, expired: boolean): void {
    if (!this.connected.has(session)) return;
    this.endedMs.set(session, this.ports.nowMs());
    if (!expired) return;
    this.tally.expiries++;
    require(!this.isCalm, 'C19', () => `session ${session} expired although its client kept sending`);
  }

  /** A member serves a client in this session. */
  served(session: ZkSessionId): void {
    const endedMs = this.endedMs.get(session) ?? Number.POSITIVE_INFINITY;
    const lateMs = this.ports.nowMs() - endedMs - this.ports.clockErrorMs();
    require(lateMs <= 0, 'Z3', () =>
      `a client was served ${lateMs.toFixed(0)} ms after its session ${session} had ended`);
  }

  /** A client got the answer to a write. */
  answered(session: ZkSessionId, number: number, outcomes: readonly ZnodeOutcome[]): void {
    this.tally.answers++;
    const given = describeOutcomes(outcomes);
    const expected = this.outcomes.get(`${session}/${number}`);
    require(given === expected, 'C4', () =>
      `write ${number} of session ${session} was answered\n  ${given}\nbut the log implies\n  ${expected}`);
  }
}

function describeOutcomes(outcomes: readonly ZnodeOutcome[]): string {
  return outcomes.map(describeOutcome).join('; ');
}

export function describeOutcome(outcome: ZnodeOutcome): string {
  const { kind } = outcome;
  if (kind === 'refused') return `refused ${outcome.error}`;
  if (kind !== 'created' && kind !== 'set') return kind;
  const facts = Object.entries(outcome.stat).sort(([one], [other]) => (one < other ? -1 : 1));
  return `${kind}${kind === 'created' ? ` ${outcome.path}` : ''} ${facts.map(([name, value]) => `${name}=${value}`).join(' ')}`;
}

/** A znode as a client last saw it or heard of it. Undefined: it was not there. */
type Seen = number | undefined;

/** What one connection knows from reads, answers and changes that its member told. */
export class TreeView {
  /** The highest zxid of an answer. Rises, also over connections of the session. */
  zxid: number;
  private readonly znodes = new Map<string, Seen>();
  private toldZxid = 0;
  reads = 0;

  constructor(zxid: number) {
    this.zxid = zxid;
  }

  told(change: TreeChange): void {
    if (change.kind === 'replaced') this.znodes.clear();
    if (!('path' in change)) return;
    this.toldZxid = change.zxid;
    this.znodes.set(change.path, change.kind === 'deleted' ? undefined : change.zxid);
  }

  /** `mzxid`: undefined if the znode is not there. */
  read(path: string, mzxid: Seen, zxid: number): void {
    this.reads++;
    this.answered(zxid);
    if (this.znodes.has(path))
      require(this.znodes.get(path) === mzxid, 'Z6', () =>
        `a client saw ${path} at ${mzxid}, but last heard of it at ${this.znodes.get(path)}`);
    this.znodes.set(path, mzxid);
  }

  /** The member answers with the zxid of its state. */
  answered(zxid: number): void {
    require(zxid >= this.zxid, 'Z5', () => `a client that had seen ${this.zxid} got an answer of ${zxid}`);
    this.zxid = zxid;
  }

  wrote(zxid: number): void {
    this.answered(zxid);
    require(this.toldZxid >= zxid, 'Z6', () =>
      `a client got the answer to its change ${zxid}, but last heard of ${this.toldZxid}`);
  }
}
