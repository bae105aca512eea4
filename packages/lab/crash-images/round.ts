/** One round: records a workload, checks its crash images, and then the images of crashes during recovery. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../harness/seeded-random.ts';
import { digestOf, type Image, writeImage } from './image.ts';
import { Judge } from './judge.ts';
import { type Member, membersOf } from './members.ts';
import { cutTimes, END, PowerCut } from './power-cut.ts';
import { afterCrash, type Recording, recordRestarts, recordWorkload } from './record.ts';
import type { Job } from './recorded-process.ts';
import { acknowledgedBy, type DiskHistory } from './recording.ts';
import { recover } from './recover.ts';
import { WORKLOADS } from './workloads.ts';

export interface RoundOptions extends Pick<Job, 'directory' | 'workload' | 'protocol' | 'seed' | 'plant'> {
  /** A moment with more images is sampled. */
  readonly imagesPerCutMax: number;
  /**
   * Moments after which the recovery is recorded too, once after a kill and once after a power cut: the first ones of a
   * short workload, random ones of a long one.
   */
  readonly restarts: number;
  /** Moments at which all members lose power, and then start as whole members. */
  readonly wholeStarts: number;
}

export class Tally {
  /** Digests of the images that passed. */
  readonly images = new Set<string>();
  imagesOfRecovery = 0;
  cuts = 0;
  sampledCuts = 0;
  wholeStarts = 0;
}

/** A member did not survive a legal crash. Any other error is a failure of the tool. */
export class Violation extends Error {}

const WHOLE_START_TIMEOUT_MS = 120_000;

/** In memory if possible: the syncs of a real disk would take most of the time. */
export function makeRoundDirectory(): string {
  return mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'synod-crash-'));
}

/** @throws Violation */
export async function runRound(options: RoundOptions, tally: Tally): Promise<void> {
  const { directory, workload, protocol, seed, plant } = options;
  const { size, creates, removes } = WORKLOADS[workload]!;
  const job = { directory, workload, protocol, seed, plant, size, hasJournalDirectory: seed % 2 === 0 };
  const recording = await recordWorkload(job);
  const names = recording.disks.flatMap(({ changes }) => changes).filter((change) => change.kind === 'name');
  for (const name of creates)
    assert.ok(
      names.some(({ to }) => to && name.test(to.name)),
      `${workload} did not create ${name}`,
    );
  for (const name of removes)
    assert.ok(
      names.some(({ from }) => from && name.test(from.name)),
      `${workload} did not remove ${name}`,
    );
  await new Round(options, job, recording, tally).run();
}

class Round {
  private readonly options: RoundOptions;
  private readonly job: Job;
  private readonly disks: readonly DiskHistory[];
  private readonly tally: Tally;
  private readonly members: readonly Member[];
  private readonly judge: Judge;
  private readonly random: SeededRandom;

  constructor(options: RoundOptions, job: Job, recording: Recording, tally: Tally) {
    this.options = options;
    this.job = job;
    this.disks = recording.disks;
    this.tally = tally;
    this.members = membersOf(job);
    this.judge = new Judge(recording, this.members[0]!.config);
    this.random = new SeededRandom(job.seed);
  }

  async run(): Promise<void> {
    for (const [place, disk] of this.disks.entries()) await this.checkImages(place, disk, 'workload.trace');
    for (const { time } of this.moments(this.options.wholeStarts)) await this.startWhole(time);
    const { restarts: count, workload } = this.options;
    const moments = WORKLOADS[workload]!.isShort
      ? this.moments(Infinity).reverse().slice(0, count)
      : this.moments(count);
    const restarts = moments.flatMap(({ place, disk, time }) => [
      { place, history: afterCrash(disk, time) },
      { place, history: afterCrash(disk, time, new PowerCut(disk, time).sample(this.random)) },
    ]);
    if (restarts.length === 0) return;
    await recordRestarts(this.job, restarts);
    const before = this.tally.images.size;
    for (const { place, history } of restarts) await this.checkImages(place, history, 'restarts.trace');
    this.tally.imagesOfRecovery += this.tally.images.size - before;
  }

  private moments(count: number): { place: number; disk: DiskHistory; time: number }[] {
    const all = this.disks.flatMap((disk, place) => cutTimes(disk).map((time) => ({ place, disk, time })));
    while (all.length > count) all.splice(this.random.below(all.length), 1);
    return all;
  }

  private async checkImages(place: number, history: DiskHistory, trace: string): Promise<void> {
    const { config, disk } = this.members[place]!;
    const { imagesPerCutMax } = this.options;
    // Times run backwards, so an image is checked at the moment when the most was acknowledged.
    const checked = new Set<string>();
    for (const time of cutTimes(history)) {
      const cut = new PowerCut(history, time);
      const acknowledgements = acknowledgedBy(history, time);
      this.tally.cuts++;
      if (cut.count > imagesPerCutMax) this.tally.sampledCuts++;
      for (const image of cut.images(imagesPerCutMax, this.random)) {
        const digest = digestOf(image);
        if (checked.has(digest)) continue;
        checked.add(digest);
        await withImages(new Map([[disk, image]]), describe(time, trace), () =>
          recover(config, (recovered) => this.judge.checkRecovered(recovered, acknowledgements)),
        );
        this.tally.images.add(digest);
      }
    }
  }

  private async startWhole(time: number): Promise<void> {
    const { members, disks } = this;
    const images = new Map(
      disks.map((disk, place) => [members[place]!.disk, new PowerCut(disk, time).sample(this.random)]),
    );
    const serve = async (): Promise<void> => {
      await Promise.all(members.map((member) => member.start()));
      await this.judge.checkServing(
        members,
        disks.flatMap((disk) => acknowledgedBy(disk, time)),
      );
    };
    const late = sleep(WHOLE_START_TIMEOUT_MS, 'the members do not serve', { ref: false }).then(assert.fail);
    await withImages(images, describe(time, 'workload.trace'), () =>
      Promise.race([serve(), late]).finally(() => Promise.all(members.map((member) => member.stop()))),
    );
    this.tally.wholeStarts++;
  }
}

/** Recovery changes the files, so a failure leaves the images as they were before it. */
async function withImages(
  images: ReadonlyMap<string, Image>,
  moment: string,
  check: () => Promise<void>,
): Promise<void> {
  for (const [disk, image] of images) writeImage(image, disk);
  try {
    await check();
  } catch (cause) {
    for (const [disk, image] of images) writeImage(image, disk);
    throw new Violation(
      `${(cause as Error).message}\nThe power failed at ${moment}, and left ${[...images.keys()].join(', ')}.`,
      { cause },
    );
  }
}

function describe(time: number, trace: string): string {
  return `${time === END ? 'the end' : `line ${time}`} of ${trace}`;
}
