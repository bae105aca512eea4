/**
 * The images that a power cut at one moment can leave. What was synced stays. Of the rest, each change of a name is
 * kept or lost, and each sector and each file size has any value that it had since its last sync, all independently.
 */
import type { SeededRandom } from '../harness/seeded-random.ts';
import { type Image, isNeverSynced } from './image.ts';
import { Names } from './names.ts';
import type { DiskHistory, TimedChange } from './recording.ts';

const SECTOR_BYTES = 512;
/** A file grows by blocks of this size during a long write. */
const BLOCK_BYTES = 4096;

/** The values that something may have on the disk, oldest first. */
type Choice<Value = unknown> = readonly Value[];
type Chooser = <Value>(choice: Choice<Value>) => Value;

interface FileChoices {
  /** As in the page cache, padded with zeros. */
  readonly cached: Buffer;
  readonly size: Choice<number>;
  /** The sectors that were written and not synced, by offset. */
  readonly sectors: ReadonlyMap<number, Choice<Buffer>>;
}

/**
 * The moment before each sync returns, and the end; latest first. They cover all prefixes of the history: between two
 * syncs the possible images and the acknowledgements only grow.
 */
export function cutTimes({ changes }: DiskHistory): number[] {
  const syncs = changes.map(({ durableAt }) => durableAt).filter((at) => at > 0 && at < Infinity);
  return [END, ...new Set(syncs.map((at) => at - 1).sort((a, b) => b - a))];
}

export const END = Number.MAX_SAFE_INTEGER;

export class PowerCut {
  /** Whether each change of a name is kept. */
  private readonly names = new Map<TimedChange, Choice<boolean>>();
  private readonly files = new Map<number, FileChoices>();
  /** The open choices, without those of files that are never synced: one group for the names, and one for each file. */
  private readonly groups: readonly (readonly Choice[])[];

  constructor(history: DiskHistory, time: number) {
    const changes = history.changes.filter(({ at }) => at <= time);
    const durable = changes.filter(({ durableAt }) => durableAt <= time);
    const byFile = Map.groupBy(changes, ({ file }) => file);
    const nameChoices: Choice[] = [];
    const groups = [nameChoices];
    for (const change of changes) {
      if (change.kind !== 'name') continue;
      const isKept = change.durableAt <= time ? [true] : [false, true];
      this.names.set(change, isKept);
    }
    // Only what has a durable name, or may get one, can be in an image.
    const gains = changes.filter((change) => change.kind === 'name' && change.to && change.durableAt > time);
    const named = new Set([...new Names(durable).files(), ...gains.map(({ file }) => file)]);
    for (const file of named) {
      const own = byFile.get(file)!;
      const choices = fileChoices(own, time);
      this.files.set(file, choices);
      if (own.some((change) => change.kind === 'name' && isNeverSynced(change.to?.name ?? ''))) continue;
      groups.push([choices.size, ...choices.sectors.values()]);
      nameChoices.push(...own.map((change) => this.names.get(change) ?? []));
    }
    this.groups = groups.map((group) => group.filter((choice) => choice.length > 1));
  }

  /** The number of images, counting equal ones. */
  get count(): number {
    return this.groups.flat().reduce((product, choice) => product * choice.length, 1);
  }

  /** Nothing is lost, as when only the process dies. */
  newest(): Image {
    return this.image((choice) => choice.at(-1)!);
  }

  /** All images if there are at most `countMax`. Otherwise that many: both extremes, and a sample. */
  *images(countMax: number, random: SeededRandom): Generator<Image> {
    const { count } = this;
    if (count <= countMax) {
      for (let number = 0; number < count; number++) yield this.numbered(number);
      return;
    }
    yield this.numbered(0);
    yield this.newest();
    for (let made = 2; made < countMax; made++) yield this.sample(random);
  }

  /** Tossing a coin for each sector would almost never leave a write nearly complete, so each group follows a pattern. */
  sample(random: SeededRandom): Image {
    const places = new Map<Choice, number>();
    for (const group of this.groups) {
      const pivot = random.below(group.length);
      const isNewest = random.pick<(place: number) => boolean>([
        () => true,
        () => random.chance(0.5),
        () => random.chance(0.9),
        (place) => place < pivot,
        (place) => place >= pivot,
        (place) => place !== pivot,
      ]);
      for (const [place, choice] of group.entries())
        places.set(choice, isNewest(place) ? choice.length - 1 : random.below(choice.length - 1));
    }
    const usuallyNewest = (choice: Choice): number => (random.chance(0.7) ? -1 : random.below(choice.length));
    return this.image((choice) => choice.at(places.get(choice) ?? usuallyNewest(choice))!);
  }

  /** Files that are never synced lose nothing. That is the hardest case, because they then claim the most. */
  private numbered(number: number): Image {
    const places = new Map<Choice, number>();
    for (const choice of this.groups.flat()) {
      places.set(choice, number % choice.length);
      number = Math.floor(number / choice.length);
    }
    return this.image((choice) => choice.at(places.get(choice) ?? -1)!);
  }

  private image(choose: Chooser): Image {
    const kept = [...this.names].filter(([, isKept]) => choose(isKept)).map(([change]) => change);
    const image = new Map<string, Buffer | 'directory'>();
    for (const [path, { file, isDirectory }] of new Names(kept).walk()) {
      const { cached, size, sectors } = this.files.get(file)!;
      const bytes = sectors.size === 0 ? cached : Buffer.from(cached);
      for (const [offset, sector] of sectors) bytes.set(choose(sector), offset);
      image.set(path, isDirectory ? 'directory' : bytes.subarray(0, choose(size)));
    }
    return image;
  }
}

function fileChoices(changes: readonly TimedChange[], time: number): FileChoices {
  const cached = Buffer.alloc(roundUp(Math.max(...changes.map(endOf)), SECTOR_BYTES));
  const sectors = new Map<number, Buffer[]>();
  const sectorAt = (offset: number): Buffer => Buffer.from(cached.subarray(offset, offset + SECTOR_BYTES));
  let sizes = [0];
  for (const change of changes) {
    if (change.kind === 'name') continue;
    const isDurable = change.durableAt <= time;
    const size = sizes.at(-1)!;
    const end = endOf(change);
    // Bytes that are cut off read as zeros if the file grows again.
    const { offset, bytes } =
      change.kind === 'write' ? change : { offset: end, bytes: Buffer.alloc(Math.max(0, size - end)) };
    const touched = multiples(SECTOR_BYTES, offset - (offset % SECTOR_BYTES), offset + bytes.length);
    for (const at of touched) {
      if (isDurable) sectors.delete(at);
      else if (!sectors.has(at)) sectors.set(at, [sectorAt(at)]);
    }
    cached.set(bytes, offset);
    for (const at of isDurable ? [] : touched) {
      const newest = sectorAt(at);
      const versions = sectors.get(at)!;
      if (!newest.equals(versions.at(-1)!)) versions.push(newest);
    }
    if (change.kind === 'resize')
      sizes = isDurable ? [end] : [...sizes.filter((older) => older !== end), end];
    else if (end > size) sizes.push(...multiples(BLOCK_BYTES, size + 1, end), end);
    if (isDurable) sizes = sizes.filter((older) => older >= end);
  }
  return { cached, size: sizes, sectors };
}

function endOf(change: TimedChange): number {
  if (change.kind === 'name') return 0;
  return change.kind === 'write' ? change.offset + change.bytes.length : change.size;
}

/** From `from` up to, but not including, `to`. */
function multiples(step: number, from: number, to: number): number[] {
  const found: number[] = [];
  for (let at = roundUp(from, step); at < to; at += step) found.push(at);
  return found;
}

function roundUp(value: number, step: number): number {
  return Math.ceil(value / step) * step;
}
