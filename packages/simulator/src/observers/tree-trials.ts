/** What the observers' tree must do in a world without other faults. Each trial throws RuleBroken. */
import { latin1Encode } from '@synod/consensus';
import { CHILDREN_MAX, FRESH_TIMEOUTS, LEVELS_MAX } from '@synod/consensus/observer/limits.ts';
import { key, putCommand } from '@synod/coordination';
import type { ConnectedSession } from '@synod/coordination/tree/session-connection.ts';
import { zkSessionId } from '@synod/coordination/tree/znode.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import type { SimulatedObserver } from '../members/simulated-observer.ts';
import { require } from '../model/rule-broken.ts';
import { whoLags } from '../run/convergence.ts';
import type { World } from '../run/world.ts';

const STEP_MS = 50;
const SETTLE_MS = 120_000;
const ANSWER_MS = 10_000;
const ORPHANED_MS_MAX = 5_000;
const SESSION_MS = 6_000;
/** Longer than a session, and than an observer counts as present. */
const PARENT_DOWN_MS = 10_000;
/** For the ticks and messages of three levels. */
const SLACK_MS = 700;

export class TreeTrials {
  readonly world: World;
  private sessions = 0;

  constructor(world: World) {
    this.world = world;
  }

  /** Runs the world until nothing is missing. @returns how long that took */
  demand(rule: string, limitMs: number, missing: () => string | undefined | false): number {
    let passedMs = 0;
    for (; passedMs < limitMs && missing(); passedMs += STEP_MS) this.world.advance(STEP_MS);
    require(!missing(), rule, () => `after ${limitMs} ms ${missing()}`);
    return passedMs;
  }

  childrenOf({ place }: SimulatedMember): SimulatedObserver[] {
    return this.world.observers.filter(({ parent }) => parent === place);
  }

  below(parent: SimulatedMember): SimulatedObserver[] {
    return this.world.observers.filter((observer) => this.above(observer).includes(parent));
  }

  /** Its parent first. Ends with a member, unless the way is broken or too long. */
  above(observer: SimulatedObserver): SimulatedMember[] {
    const { members, observers } = this.world;
    const way: SimulatedMember[] = [];
    for (let place = observer.parent; place !== undefined && way.length < LEVELS_MAX; ) {
      const next = observers[place - observers[0]!.place];
      way.push(next ?? members[place]!);
      place = next?.parent;
    }
    return way;
  }

  /** Observers whose parent is in another zone. */
  get farCount(): number {
    return this.world.observers.filter((observer) => this.above(observer)[0]?.zone !== observer.zone).length;
  }

  settle(): number {
    const { observers, commandLog } = this.world;
    return this.demand('O4', SETTLE_MS, () => whoLags(observers, commandLog.last) ?? this.flaw());
  }

  /** A put at each of these must succeed. */
  write(servers: readonly SimulatedMember[], value = 'v'): number {
    const waiting = new Set(servers);
    for (const server of servers)
      server.life!.service.submit(putCommand(key('trial'), latin1Encode(value)), {
        complete: (result) => {
          require(result.kind === 'put', 'O6', () =>
            `a put at m${server.place} ends with ${JSON.stringify(result)}`);
          waiting.delete(server);
        },
      });
    return this.demand('O6', ANSWER_MS, () => waiting.size > 0 && 'a put has no answer');
  }

  /**
   * O7: the parent dies. Those below it keep their sessions, and stay present for the leader, which is what `serfHealth` follows.
   * @returns the time until each of its children is fed by another
   */
  orphan(parent: SimulatedMember, how: 'silently' | 'closingLinks'): number {
    const { world } = this;
    const [orphans, below] = [this.childrenOf(parent), this.below(parent)];
    const { registrar } = world.settledLeader().observers!;
    const absent = (): string | undefined => below.find(({ id }) => !registrar!.isPresent(id))?.id;
    this.demand('O7', ANSWER_MS, () => absent() && `the leader has not heard of ${absent()}`);
    const sessions = this.connect([...new Set([...orphans, ...below.slice(-CHILDREN_MAX)])]);
    const endMs = world.queue.nowMs + PARENT_DOWN_MS;
    const watch = (): void => {
      require(absent() === undefined, 'O7', () =>
        `${absent()} counts as absent after the death of m${parent.place}`);
      for (const session of sessions) session.heard();
      if (world.queue.nowMs + SESSION_MS / 6 < endMs) world.queue.after(SESSION_MS / 6, watch);
    };
    watch();
    world.injector.downUntilMs[parent.place] = endMs;
    parent.end({ survival: 0 });
    if (how === 'closingLinks') for (const { place } of orphans) world.network.reset(place, parent.place);
    const tookMs = this.demand('O7', ORPHANED_MS_MAX, () => {
      const orphan = orphans.find((one) => !this.above(one)[0]?.life?.replica.children.includes(one.id));
      return orphan && `m${orphan.place} has no parent in place of m${parent.place}`;
    });
    world.runUntil(endMs);
    for (const session of sessions) session.leave();
    return tookMs;
  }

  /** O5: cuts `top` and those below it from all others. @returns the time until none of these observers reports a leader */
  cutOff(top: SimulatedMember): number {
    const { network, shape } = this.world;
    const island = [top, ...this.below(top)];
    const mend = network.separate(island.map(({ place }) => place));
    const timeoutMs =
      shape.tickMs * Math.max(...island.map(({ life }) => life!.replica.electionTimeoutTicks));
    const tookMs = this.demand('O5', FRESH_TIMEOUTS * timeoutMs + SLACK_MS, () => {
      const fooled = island.find(({ isObserver, life }) => isObserver && life!.knownLeader !== undefined);
      return fooled && `m${fooled.place} reports a leader, although m${top.place} is cut off`;
    });
    mend();
    return tookMs;
  }

  private connect(observers: readonly SimulatedObserver[]): ConnectedSession[] {
    const sessions: ConnectedSession[] = [];
    for (const { place, life } of observers) {
      const session = zkSessionId(`7${`${++this.sessions}`.padStart(15, '0')}`);
      life!.service.connectSession(
        { module: 'tree', kind: 'createSession', session, password: 'p', timeoutMs: SESSION_MS },
        { lost: () => require(false, 'O7', () => `m${place} loses a session while it moves`) },
        { complete: (answer) => answer.kind === 'sessionConnected' && sessions.push(answer) },
      );
    }
    this.demand('O7', ANSWER_MS, () => sessions.length < observers.length && 'a session has not begun');
    return sessions;
  }

  private flaw(): string | undefined {
    const { servers, observers, shape } = this.world;
    const leader = this.world.leader();
    if (leader === undefined) return 'there is no leader';
    const hasFollowers = leader.core!.status().progress.length > 0;
    for (const observer of observers) {
      const way = this.above(observer);
      if (way.at(-1)?.isObserver !== false)
        return `m${observer.place} is not within ${LEVELS_MAX} levels of a member`;
      if (!way[0]!.life?.replica.children.includes(observer.id)) return `nobody feeds m${observer.place}`;
      if (way[0] === leader && hasFollowers) return `the leader feeds m${observer.place}`;
    }
    const childrenMax = shape.paces.childrenMax ?? CHILDREN_MAX;
    const crowded = servers.find(
      ({ life }) => life !== undefined && life.replica.children.length > childrenMax,
    );
    if (crowded !== undefined) return `m${crowded.place} has more than ${childrenMax} children`;
    // With few places, a member may have none for a zone.
    if (childrenMax < CHILDREN_MAX) return undefined;
    // The log must enter each zone once.
    const farMax = new Set(observers.map(({ zone }) => zone)).size + observers.length / 3;
    return this.farCount > farMax ? `${this.farCount} observers have a parent in another zone` : undefined;
  }
}
