/** The production blob keeper at one simulated member, over all its lives. Everything that it waits for takes time. */

import { crc32c } from '@synod/consensus';
import type { CoordinationMember } from '@synod/coordination';
import { BackupHolds, type HoldPorts } from '@synod/coordination/control/backup-holds.ts';
import { BlobKeeper } from '@synod/coordination/files/blobs/blob-keeper.ts';
import type { BlobAnswer, BlobRequest, KeeperPorts } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { EventCourier } from '@synod/coordination/files/event-courier.ts';
import { FileService } from '@synod/coordination/files/file-service.ts';
import type { FileStatePort } from '@synod/coordination/files/model/blob-upkeep.ts';
import { FileRefusal, ignoreRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { BlobTuning } from '@synod/coordination/files/model/limits.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { SimulatedQuestions } from '../members/simulated-questions.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { World } from '../run/world.ts';
import type { FileChecker } from './file-checker.ts';
import { FileClient } from './file-client.ts';
import type { FileMutant } from './file-mutants.ts';
import { SimulatedBlobDisk } from './simulated-blob-disk.ts';

/** Small, so that every limit is reached. */
const TUNING: BlobTuning = {
  inlineBytesMax: 8,
  blobBytes: 32,
  blockBytes: 16,
  bufferedBytesMax: 40,
  trailingBytesMax: 64,
  roundMs: 300,
  silentMs: 1000,
  awayMs: 3000,
  sweepMs: 1000,
  surveyMs: 600_000,
  scrubMs: 6000,
};
/** The time of day runs so fast that trash expires within a world. */
const DAY_SPEED = 500;
const HOLD_SPEED = 10;
const CALL_TIMEOUT_MS = 2000;

export interface KeeperParts {
  readonly world: World;
  readonly checker: FileChecker;
  readonly random: SeededRandom;
  readonly mutant: FileMutant | undefined;
  readonly keepers: readonly SimulatedKeeper[];
  /** Stands for the list of members in group 0. */
  readonly listed: ReadonlySet<string>;
  readonly isCalm: boolean;
  readonly backups: { removing(disk: SimulatedBlobDisk, path: string): void };
  readonly spares: readonly string[];
  zoneOf(member: SimulatedMember): string | undefined;
  /** Ends the world if the work rejects. */
  watch(work: Promise<unknown>): void;
}

export class SimulatedKeeper {
  readonly member: SimulatedMember;
  /** Undefined: the member has not been added yet, or has been released. */
  disk: SimulatedBlobDisk | undefined;
  /** Of the running life. */
  holds: BackupHolds | undefined;
  private questions: SimulatedQuestions | undefined;
  private readonly around: KeeperParts;
  private life: CoordinationMember | undefined;
  private opened: BlobKeeper | undefined;

  constructor(member: SimulatedMember, around: KeeperParts) {
    this.member = member;
    this.around = around;
  }

  get keeper(): BlobKeeper | undefined {
    return this.life === this.member.life ? this.opened : undefined;
  }

  /** Starts and ends with the member's process. Most ends are power cuts. */
  follow(): void {
    const { member, around, disk } = this;
    if (this.life === member.life || disk === undefined) return;
    if (this.life !== undefined && around.random.chance(0.7)) {
      disk.cutPower(around.random);
      around.checker.checkCopies();
    }
    this.life = member.life;
    this.opened = undefined;
    this.questions?.end();
    this.questions = undefined;
    this.holds = undefined;
    if (member.life !== undefined) around.watch(this.live(member.life, disk));
  }

  /** Clients alone would seldom ask in the middle of an entry (F11). */
  glanceAmidEntry(): void {
    const { keeper, around } = this;
    if (keeper !== undefined && !this.life!.machine.isAtRest && around.random.chance(0.03))
      around.watch(new FileClient(keeper, around.checker, around.random).glance());
  }

  /** Ends the process, and gives the next one an empty disk or none. */
  destroyDisk(isReplaced: boolean): void {
    this.member.end(undefined);
    this.disk!.isDestroyed = true;
    this.disk = isReplaced ? new SimulatedBlobDisk() : undefined;
  }

  private async live(life: CoordinationMember, disk: SimulatedBlobDisk): Promise<void> {
    const { around } = this;
    this.holds = this.openHolds(life);
    const ports = this.ports(life, disk, this.holds);
    const keeper = await BlobKeeper.open(ports).catch((error: FileRefusal) => {
      if (error.code !== 'noSpace') throw error;
      this.member.end(undefined);
    });
    if (keeper === undefined) return;
    around.mutant?.keeper?.(keeper, life);
    this.opened = keeper;
    const client = () => new FileClient(keeper, around.checker, around.random).run(() => around.isCalm);
    await Promise.all([keeper.run(), client(), client(), this.bringEvents(life, ports)]);
  }

  /** A call to a target may fail before or after its effect, or take effect much later. */
  private async bringEvents(life: CoordinationMember, { state, sleep }: KeeperPorts): Promise<void> {
    const { around, member } = this;
    const { random, checker, world } = around;
    const courier = new EventCourier({
      state,
      sleep,
      source: `${member.id} ${world.queue.nowMs}`,
      isLeader: () => life.knownLeader === member.id,
      deliver: async (target, batch) => {
        await sleep(this.drawDelayMs());
        if (around.isCalm || random.chance(0.8)) {
          checker.events.deliver(target, batch);
          return await sleep(this.drawDelayMs()).then(() => undefined);
        }
        if (random.chance(0.5))
          world.queue.after(random.below(3000), () => checker.events.deliver(target, batch));
        return { isMissing: false, reason: 'no answer' };
      },
      dropped: () => {},
      timeOfDayMs: () => 0,
    });
    around.mutant?.courier?.(courier);
    for (;;) {
      around.watch(courier.round());
      await sleep(TUNING.roundMs);
    }
  }

  private openHolds(life: CoordinationMember): BackupHolds {
    const { member, around } = this;
    const questionsAt = (id: string) => around.keepers.find((one) => one.member.id === id)?.questions;
    this.questions = new SimulatedQuestions({ member, questionsAt, watch: around.watch });
    const ports: HoldPorts = {
      members: this.questions,
      reaches: (id) => questionsAt(id) !== undefined,
      listed: async () => Array.from(around.listed, (id) => ({ id })),
      // A hold that nobody ends must run out within the world.
      nowMs: () => member.clock.nowMs() * HOLD_SPEED,
      sleep: (milliseconds) => this.sleep(life, milliseconds / HOLD_SPEED),
      inBackground: around.watch,
    };
    return new BackupHolds(ports, 'hold-blobs');
  }

  private ports(life: CoordinationMember, disk: SimulatedBlobDisk, holds: BackupHolds): KeeperPorts {
    const { member, around } = this;
    const { checker } = around;
    const pass = () => this.sleep(life, this.drawDelayMs());
    return {
      member: member.id,
      zone: around.zoneOf(member),
      spares: async () => around.spares,
      tuning: TUNING,
      state: this.statePort(life, pass),
      disk: disk.open(pass, (path) => {
        checker.removing(disk, path);
        around.backups.removing(disk, path);
      }),
      isHeld: async () => holds.isHeld,
      call: (to, request) => this.call(life, to, request).finally(pass),
      roster: () => pass().then(() => ({ members: [...around.listed], voters: around.listed.size })),
      isLeader: async () => life.knownLeader === member.id,
      checksum: (bytes, seed) => crc32c(bytes, 0, bytes.length, seed),
      uniqueText() {
        const text = `t${checker.disks.size}`;
        checker.disks.set(text, disk);
        return text;
      },
      nowMs: () => member.clock.nowMs(),
      sleep: (milliseconds) => this.sleep(life, milliseconds),
      observe: () => {},
    };
  }

  private statePort(life: CoordinationMember, pass: () => Promise<void>): FileStatePort {
    const { around } = this;
    const { random, world } = around;
    const skewMs = random.below(300_000);
    const nowMs = (): number => Math.floor(world.queue.nowMs * DAY_SPEED) + skewMs;
    const service = new FileService(life.service, { nowMs, passedMs: nowMs });
    return {
      ask: (kind, question) => service.ask(kind, question).finally(pass),
      peek: (kind, question) => service.peek(kind, question).finally(pass),
      change: async (kind, change) => {
        await pass();
        if (around.isCalm || random.chance(0.95)) return await service.change(kind, change).finally(pass);
        // The proposal is given up, and reaches the log much later.
        around.watch(
          this.sleep(life, random.below(3000)).then(() => service.change(kind, change).catch(ignoreRefusal)),
        );
        throw new FileRefusal('outcomeUnknown');
      },
    };
  }

  private call(life: CoordinationMember, id: string, request: BlobRequest): Promise<BlobAnswer> {
    const { world, keepers, watch } = this.around;
    const other = keepers.find(({ member }) => member.id === id)!;
    const [here, there] = [this.member.place, other.member.place];
    return new Promise((resolve, reject) => {
      const { keeper } = other;
      const failsAfterMs = keeper === undefined ? 1 : CALL_TIMEOUT_MS;
      void this.sleep(life, failsAfterMs).then(() => reject(UNANSWERED));
      if (keeper === undefined || world.network.isCut(here, there)) return;
      const served = keeper.life.ports.sleep(this.drawDelayMs()).then(() => keeper.serve(request));
      watch(served.catch(ignoreRefusal));
      served.then((answer) => world.network.isCut(there, here) || resolve(answer), reject);
    });
  }

  private drawDelayMs(): number {
    const { random, isCalm } = this.around;
    return !isCalm && random.chance(0.02) ? random.below(800) : random.between(0.1, 3);
  }

  /** Never resolves if the life ends first. */
  private sleep(life: CoordinationMember, milliseconds: number): Promise<void> {
    const { member } = this;
    return new Promise((resolve) =>
      this.around.world.queue.after(milliseconds, () => member.run(() => member.life === life && resolve())),
    );
  }
}

const UNANSWERED = new FileRefusal('unavailable');
