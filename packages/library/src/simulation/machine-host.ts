/** The computer of one simulated member. It runs the production `MachineMember`, and keeps its disk when that ends. */
import { type Lane, type MemberId, memberId } from '@synod/consensus';
import type { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import { SimulatedDisk } from '@synod/simulator/world/simulated-disk.ts';
import { type AnyMachine, isOnDisk } from '../machine/application.ts';
import { describeDifference } from '../machine/comparison.ts';
import { TICKS_PER_ELECTION } from '../machine/limits.ts';
import { MachineMember, type MachineMemberEvent, type MachineMemberParts } from '../machine-member.ts';
import type { CommandLedger } from './command-ledger.ts';
import { messageOf } from './kept-values.ts';
import { CAUSES } from './likely-causes.ts';
import { LIBRARY_FAULT, type MachineWorld } from './machine-world.ts';
import { type StoreRecord, WatchedDiskMachine } from './watched-disk-machine.ts';
import { WatchedFunctions } from './watched-functions.ts';
import { MemberGlobals } from './watched-machine.ts';

export interface HostParts {
  readonly world: MachineWorld;
  readonly ledger: CommandLedger;
  /** The present members. */
  readonly hosts: readonly MachineHost[];
  makeMachine(release: number, globals: MemberGlobals): AnyMachine;
  /** Creates a real directory if it does not exist. */
  directoryOf(name: string): string;
}

interface Life {
  readonly member: MachineMember;
  readonly watched: WatchedFunctions | WatchedDiskMachine;
  /** Rejects the clients' calls, which a crashed member never ends. */
  readonly calls: Set<(error: Error) => void>;
  isOpen: boolean;
}

export const ELECTION_MS = 1_000;
export const MEMBER_ENDED = 'The member has ended';
const SEGMENT_BYTES = 64 * 1024;
const WALL_CLOCK_ERROR_MS = 2_000;

/** Only a founder has this id. The cluster chooses that of a later member. */
export function factsAt(place: number): { id: string; name: string; peerUrls: [string] } {
  const name = `m${place + 1}`;
  return { id: String(place + 1).padStart(16, '0'), name, peerUrls: [`http://${name}:2380`] };
}

export class MachineHost {
  readonly id: MemberId;
  readonly name: string;
  readonly place: number;
  /** The factory of its next start. */
  release = 0;
  /** See `WatchedMachineParts`. */
  isCompared = true;
  /** It crashes once, just after this function of a machine on disk or this event of the member. */
  crashesAfter: string | undefined;
  /** Undefined while it is down. */
  life: Life | undefined;
  private readonly around: HostParts;
  private readonly random: SeededRandom;
  private readonly disk: SimulatedDisk;
  private readonly store: StoreRecord = { committedIndex: 0, highestIndex: 0, isRestoring: false };
  /** Rises with each end. Jobs planned under another number do nothing. */
  private lifeNumber = 0;

  constructor(around: HostParts, place: number, id = factsAt(place).id) {
    const { world } = around;
    this.around = around;
    this.place = place;
    this.id = memberId(id);
    this.name = factsAt(place).name;
    this.random = world.randomFor(this.name);
    this.disk = new SimulatedDisk({
      random: this.random,
      nowMs: () => world.queue.nowMs,
      later: (delayMs, job) => this.later(delayMs, job),
    });
    world.network.join(this);
  }

  /** Undefined unless it takes calls. */
  get member(): MachineMember | undefined {
    return this.life?.isOpen ? this.life.member : undefined;
  }

  /** Rejects with MEMBER_ENDED if the member is down, or ends first. */
  call<Value>(work: (member: MachineMember) => Promise<Value>): Promise<Value> {
    const { life } = this;
    return new Promise((resolve, reject) => {
      if (!life?.isOpen) throw new Error(MEMBER_ENDED);
      life.calls.add(reject);
      void work(life.member)
        .then(resolve, reject)
        .then(() => life.calls.delete(reject));
    });
  }

  start(): void {
    if (this.life !== undefined) return;
    const { world } = this.around;
    world.note(
      `${this.name} starts${world.plan.factories.length > 1 ? ` with release ${this.release + 1}` : ''}`,
    );
    const watched = this.watchedMachine();
    const life: Life = {
      member: new MachineMember(this.memberParts(watched)),
      watched,
      calls: new Set(),
      isOpen: false,
    };
    this.life = life;
    this.disk.slowness = this.random.pick([1, 1, 10]);
    const tick = (): void => {
      life.member.tick();
      this.later(ELECTION_MS / TICKS_PER_ELECTION, tick);
    };
    const causes = watched instanceof WatchedDiskMachine ? [CAUSES.open, CAUSES.shared] : [];
    life.member.open().then(
      () => {
        life.isOpen = true;
        this.later(0, tick);
      },
      (error) => world.fail({ what: `${this.name} cannot start: ${messageOf(error)}`, causes, error }),
    );
  }

  crash(): void {
    if (this.life === undefined) return;
    const losesPower = this.random.chance(0.7);
    this.around.world.note(`${this.name} ${losesPower ? 'loses power' : 'is killed'}`);
    this.around.world.counts.crashes++;
    this.end();
    if (losesPower) this.disk.cutPower(this.random.pick([0, 0.5, 0.9]));
    else {
      this.disk.endProcess();
      for (const other of this.around.hosts) other.peerUnreachable(this.id);
    }
  }

  /** Closes the member in good order. `life` is undefined when that is done. */
  async close(): Promise<void> {
    const life = this.life!;
    this.around.world.note(`${this.name} closes`);
    life.isOpen = false;
    await life.member.close();
    this.later(0, () => {
      this.end();
      this.disk.endProcess();
    });
  }

  /** Nothing of the present start runs any more. */
  end(): void {
    const { life } = this;
    if (life === undefined) return;
    this.life = undefined;
    this.lifeNumber++;
    this.around.world.network.leave(this.place);
    for (const reject of life.calls) reject(new Error(MEMBER_ENDED));
    if (life.watched instanceof WatchedDiskMachine) this.around.world.spawn(life.watched.close());
  }

  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void {
    this.life?.member.receive(from, lane, bytes);
  }

  peerUnreachable(peer: MemberId): void {
    this.later(0, () => this.member?.replica?.peerUnreachable(peer));
  }

  private later(delayMs: number, job: () => void): void {
    const plannedIn = this.lifeNumber;
    this.around.world.queue.after(delayMs, () => plannedIn === this.lifeNumber && job());
  }

  private watchedMachine(): Life['watched'] {
    const { name: member, release, store, random, around } = this;
    const globals = new MemberGlobals(around.world, `${member} start ${this.lifeNumber}`);
    const machine = around.makeMachine(release, globals);
    const parts = {
      world: around.world,
      ledger: around.ledger,
      member,
      release,
      globals,
      isCompared: () => this.isCompared,
    };
    if (!isOnDisk(machine)) return new WatchedFunctions(machine, parts);
    return new WatchedDiskMachine(machine, parts, {
      store,
      random,
      sleep: (milliseconds) => new Promise((resolve) => this.later(milliseconds, resolve)),
      returned: (name) => this.passed(name),
    });
  }

  private passed(point: string): void {
    if (point !== this.crashesAfter) return;
    this.crashesAfter = undefined;
    this.later(this.random.chance(0.5) ? 0 : this.random.skewed(0, 60), () => this.crash());
  }

  private memberParts(machine: Life['watched']): MachineMemberParts {
    const { place, random, around } = this;
    const { world, hosts } = around;
    const { plan, network, queue } = world;
    const clockErrorMs = random.below(WALL_CLOCK_ERROR_MS);
    const note = (message: string): void => world.note(`${this.name}: ${message}`);
    const warn = (message: string): void => {
      world.warnings.add(message);
      note(message);
    };
    return {
      ...factsAt(place),
      machine,
      machineDirectory: machine instanceof WatchedDiskMachine ? around.directoryOf(this.name) : '',
      identity: {
        memberId: this.id,
        clusterId: '00000000000051c2',
        founders: Array.from({ length: plan.members }, (_, at) => factsAt(at)),
      },
      protocol: plan.protocol,
      whenDiffers: plan.whenDiffers,
      electionTimeoutMs: ELECTION_MS,
      disk: this.disk,
      clock: { nowMs: () => queue.nowMs, defer: (job) => this.later(0, job) },
      transport: network.transportOf(place),
      peers: () =>
        network
          .peersOf(place)
          .filter(({ peer }) => hosts.some(({ id, member }) => id === peer && member !== undefined)),
      wallClockMs: () => world.dateMs + clockErrorMs,
      random: () => random.next(),
      salt: random.below(2 ** 31),
      log: { debug: () => undefined, info: note, warn, error: warn },
      observe: (event) => this.observe(event),
      replicaOptions: {
        segmentBytes: SEGMENT_BYTES,
        trimming: {
          snapshotCount: random.whole(8, 60),
          catchUpEntries: random.whole(2, 12),
          laggardLogBytesMax: 0,
        },
      },
    };
  }

  private observe(event: MachineMemberEvent): void {
    const { world, ledger } = this.around;
    this.passed(event.kind);
    if (event.kind === 'roleChanged' && event.role === 'leader') world.note(`${this.name} leads`);
    else if (event.kind === 'snapshotReceived' && event.ok) {
      world.counts.snapshots++;
      world.note(`${this.name} receives the state at index ${event.index}`);
    } else if (event.kind === 'failed')
      world.fail({ what: `${this.name} stopped: ${event.reason}`, causes: [] });
    else if ((event.kind === 'differs' || event.kind === 'digestsDiffer') && this.isCompared)
      world.fail({
        what: `The members' own comparison found that ${this.name} differs in ${describeDifference(event.difference)}.`,
        at: ledger.lines[ledger.positionAt(event.difference.index) - 1],
        causes: [
          '`stateDigest` differs for equal states, or shows a difference that no query shows.',
          CAUSES.outside,
          LIBRARY_FAULT,
        ],
      });
  }
}
