/**
 * A world whose members run the file store. To the usual faults it adds those of the disks of blobs, and members that come
 * and go.
 */

import { blobPath } from '@synod/coordination/files/blobs/blob-shelf.ts';
import { isMemberNeeded } from '@synod/coordination/files/blobs/store-health.ts';
import { filesModule } from '@synod/coordination/files/state/files-module.ts';
import type { FilesCommand } from '@synod/coordination/files/state/files-state.ts';
import { assertFileInvariants } from '@synod/coordination/files/state/invariants.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { require } from '../model/rule-broken.ts';
import type { SimulatedModule } from '../model/simulated-module.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { AsyncRun } from '../run/async-run.ts';
import { World, type WorldOptions } from '../run/world.ts';
import type { Settle } from '../run/world-kind.ts';
import { FileChecker } from './file-checker.ts';
import { FileClient } from './file-client.ts';
import type { FileMutant } from './file-mutants.ts';
import { auditRows } from './row-audit.ts';
import { SimulatedBackups } from './simulated-backups.ts';
import { SimulatedBlobDisk } from './simulated-blob-disk.ts';
import { type KeeperParts, SimulatedKeeper } from './simulated-keeper.ts';

const FAULTS_MS = 15_000;
/** Until then clients end what they have begun. */
const WINDING_DOWN_MS = 3_000;
const CALM_MS = 25_000;
const STEP_MS = 500;

export class FileWorld implements KeeperParts {
  readonly world: World;
  readonly checker = new FileChecker();
  readonly random: SeededRandom;
  readonly mutant: FileMutant | undefined;
  readonly keepers: SimulatedKeeper[];
  readonly listed = new Set<string>();
  readonly struck = { crashes: 0, harmedBlobs: 0, wipedDisks: 0, fullDisks: 0, added: 0, removed: 0 };
  readonly backups: SimulatedBackups;
  /** Their keepers count as those of spares. They vote all the same. */
  readonly spares: readonly string[];
  isCalm = false;
  private readonly hasBackups: boolean;
  private readonly time: AsyncRun;
  private readonly unlisted: SimulatedKeeper[];
  /** The first so many members lie in one zone, and the rest in another. 0: there are no zones. */
  private readonly easternCount: number;

  constructor(options: WorldOptions, settle: Settle) {
    this.random = new SeededRandom(options.seed, 'files');
    this.mutant = options.mutant;
    this.backups = new SimulatedBackups(this, new SeededRandom(options.seed, 'backups'));
    this.hasBackups = options.seed % 4 === 3;
    this.easternCount = options.seed % 3 === 0 ? 1 + (options.seed % 2) : 0;
    const members = options.members ?? this.random.pick([3, 4, 4, 5]);
    this.world = new World({
      ...options,
      members,
      clients: 0,
      errands: false,
      modules: [this.simulatedModule()],
    });
    this.time = new AsyncRun(this.world, settle);
    this.keepers = this.world.members.map((member) => new SimulatedKeeper(member, this));
    this.spares = options.seed % 5 === 4 ? this.world.members.slice(0, 3).map(({ id }) => id) : [];
    this.unlisted = [...this.keepers];
    for (let count = this.random.whole(3, members); count > 0; count--) this.addMember();
    this.mutant?.state?.(this.checker.head);
  }

  readonly watch = (work: Promise<unknown>): void => this.time.watch(work);

  zoneOf({ place }: SimulatedMember): string | undefined {
    if (this.easternCount === 0) return undefined;
    return place < this.easternCount ? 'east' : 'west';
  }

  /** Rejects with RuleBroken for the first rule that breaks. */
  async run(): Promise<void> {
    const { world, checker } = this;
    for (const member of world.members) member.start();
    world.injector.plan(world.faults);
    if (this.hasBackups) this.watch(this.backups.run((milliseconds) => this.time.sleep(milliseconds)));
    while (world.queue.nowMs < FAULTS_MS) {
      await this.advance(this.random.below(2 * STEP_MS));
      this.strike();
    }
    this.isCalm = true;
    world.injector.heal();
    await this.advance(WINDING_DOWN_MS);
    await this.demand(() => this.unrest());
    await this.demand(() => this.blobInOneZone(), 'W7');
    await this.demand(() => this.blobOnlyOnSpares(), 'H10');
    await this.demand(() => checker.events.missing(), 'F18');
    let isRead = false;
    const { keeper } = this.keepers.find(({ disk }) => disk !== undefined)!;
    this.watch(
      new FileClient(keeper!, checker, this.random).readAll(true).then(() => {
        isRead = true;
      }),
    );
    await this.demand(() => (isRead ? undefined : 'a read does not end'));
    checker.checkCopies();
    auditRows(checker.head.store.tables);
  }

  private simulatedModule(): SimulatedModule {
    const open: typeof filesModule.open = (host) => {
      const state = filesModule.open(host);
      this.mutant?.state?.(state);
      return state;
    };
    return {
      module: { ...filesModule, open },
      createReference: () => ({
        apply: (command) => this.checker.apply(this.world.commandLog.last, command as FilesCommand),
      }),
    };
  }

  private async advance(milliseconds: number): Promise<void> {
    await this.time.advance(milliseconds, () => {
      for (const keeper of this.keepers) {
        keeper.follow();
        keeper.glanceAmidEntry();
      }
    });
    assertFileInvariants(this.checker.head.store.tables);
    this.releaseRemoved();
    // Here a member without a keeper still votes, but it cannot do the leader's upkeep.
    if (this.keepers.some(({ member, disk }) => disk === undefined && member === this.world.leader()))
      this.world.administrator.transfer(this.random.below(this.keepers.length));
  }

  private async demand(missing: () => string | undefined, rule = 'F10'): Promise<void> {
    const { queue } = this.world;
    for (const untilMs = queue.nowMs + CALM_MS; missing() !== undefined; await this.advance(STEP_MS))
      require(queue.nowMs < untilMs, rule, () => `after everything healed, ${missing()}`);
  }

  private unrest(): string | undefined {
    if (this.leaving() !== undefined) return 'a removed member is not released';
    if (this.keepers.some(({ disk, keeper }) => disk !== undefined && keeper === undefined))
      return 'a keeper does not open';
    const applied = this.world.members.map(({ life }) => life?.machine.appliedIndex);
    if (applied.some((index) => index !== this.world.commandLog.last)) return 'a member lags';
    return this.checker.unrest();
  }

  private blobInOneZone(): string | undefined {
    const { checker } = this;
    const zonesOf = (has: (disk: SimulatedBlobDisk) => boolean): number =>
      new Set(this.keepers.filter(({ disk }) => disk && has(disk)).map(({ member }) => this.zoneOf(member)))
        .size;
    const blob = checker
      .blobs()
      .find(
        ({ have }) =>
          zonesOf((disk) => have.some((number) => checker.diskOf(number) === disk)) < zonesOf(() => true),
      );
    return blob && `${blobPath(blob)} lies in one zone`;
  }

  private blobOnlyOnSpares(): string | undefined {
    const { checker } = this;
    const ofVoters = this.keepers.flatMap(({ disk, member }) =>
      this.spares.includes(member.id) ? [] : (disk ?? []),
    );
    const blob = checker
      .blobs()
      .find(({ have }) => !ofVoters.some((disk) => have.some((number) => checker.diskOf(number) === disk)));
    return blob && ofVoters.length > 0 ? `${blobPath(blob)} lies only on spares` : undefined;
  }

  /** Data is harmed only when the last harm has been repaired, because two at once may lose a write. */
  private strike(): void {
    const { random, checker, struck } = this;
    const victim = random.pick(this.keepers.filter(({ member }) => this.listed.has(member.id)));
    const disk = victim.disk!;
    const kind = random.pick([
      ...Object.keys(struck),
      'harmedBlobs',
      'harmedBlobs',
      'none',
      'none',
    ]) as keyof typeof struck;
    const mayHarm = this.leaving() === undefined && checker.canBearHarm;
    const paths = checker
      .blobs()
      .map(blobPath)
      .filter((path) => disk.hasDurably(path));
    if (kind === 'crashes') victim.member.end({ survival: 0.5 });
    else if (kind === 'harmedBlobs' && mayHarm && paths.length > 0)
      for (const path of random.shuffled(paths).slice(0, 8)) disk.harm(path, random);
    else if (kind === 'wipedDisks' && mayHarm) victim.destroyDisk(true);
    else if (kind === 'fullDisks' && disk.capacityBytes > 0) this.fill(disk);
    else if (kind === 'added' && this.unlisted.length > 0) this.addMember();
    else if (kind === 'removed' && mayHarm && this.listed.size > 3) this.listed.delete(victim.member.id);
    else return;
    struck[kind]++;
    // Otherwise the scrub would nearly always come before a reader.
    if (kind === 'harmedBlobs' && victim.keeper !== undefined && random.chance(0.5))
      this.watch(new FileClient(victim.keeper, checker, random).readAll(false));
  }

  private fill(disk: SimulatedBlobDisk): void {
    const { capacityBytes } = disk;
    disk.capacityBytes = 0;
    this.world.queue.after(this.random.below(WINDING_DOWN_MS), () => {
      disk.capacityBytes = capacityBytes;
    });
  }

  private addMember(): void {
    const keeper = this.unlisted.shift()!;
    keeper.disk = new SimulatedBlobDisk();
    this.listed.add(keeper.member.id);
  }

  private leaving(): SimulatedKeeper | undefined {
    return this.keepers.find(({ disk, member }) => disk !== undefined && !this.listed.has(member.id));
  }

  /** The operator destroys the disk as soon as the leader lets the member go. */
  private releaseRemoved(): void {
    const leaving = this.leaving();
    const view = this.keepers.find(({ member }) => member === this.world.leader())?.keeper?.life.watch.view;
    if (leaving !== undefined && view !== undefined && !isMemberNeeded(view, leaving.member.id))
      leaving.destroyDisk(false);
  }
}
