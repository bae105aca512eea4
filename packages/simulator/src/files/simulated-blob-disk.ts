/** A directory of blobs in memory. Operations take time, and a power cut undoes changes of names that were not synced. */
import { blobNamed } from '@synod/coordination/files/blobs/blob-format.ts';
import type { BlobDisk } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';

export class SimulatedBlobDisk {
  readonly files = new Map<string, Uint8Array>();
  /** What is certain to survive a power cut. */
  readonly durable = new Map<string, Uint8Array>();
  /** Paths that a fault has damaged or deleted, until they are written again. */
  readonly harmed = new Set<string>();
  capacityBytes = 20_000;
  isDestroyed = false;

  /** For one life. `pass` lets time pass, and never resolves if the life ends meanwhile. */
  open(pass: () => Promise<void>, removing: (path: string) => void): BlobDisk {
    const { files } = this;
    const busy = new Set<string>();
    const later = <Result>(job: () => Result) => pass().then(job);
    const changing = async (path: string, job: () => void): Promise<void> => {
      const name = path.split('/')[1]!;
      require(!busy.has(name) || blobNamed(name) === undefined, 'F7', () =>
        `two jobs change ${name} at once`);
      busy.add(name);
      await later(job).finally(() => busy.delete(name));
    };
    return {
      writeSynced: (path, bytes) =>
        changing(path, () => {
          if (bytes.length > this.freeBytes) throw new FileRefusal('noSpace');
          files.set(path, bytes.slice());
        }),
      rename: (from, to) =>
        changing(to, () => {
          require(files.has(from), 'F7', () => `another job has taken ${from}`);
          files.set(to, files.get(from)!);
          files.delete(from);
        }),
      remove: (path) =>
        changing(path, () => {
          if (files.has(path)) removing(path);
          files.delete(path);
        }),
      syncNames: (directory) => later(() => this.persist((path) => path.startsWith(`${directory}/`))),
      read: (path, offset, length) => later(() => files.get(path)?.slice(offset, offset + length)),
      size: (path) => later(() => files.get(path)?.length),
      list: (directory) => later(() => this.list(directory)),
      freeBytes: () => later(() => this.freeBytes),
    };
  }

  hasDurably(path: string): boolean {
    return this.files.has(path) && this.durable.has(path);
  }

  cutPower(random: SeededRandom): void {
    this.persist(() => random.chance(0.3));
    this.files.clear();
    for (const [path, bytes] of this.durable) this.files.set(path, bytes);
  }

  /** Flips a bit of a file, cuts it short, or deletes it. */
  harm(path: string, random: SeededRandom): void {
    const bytes = this.files.get(path)!.slice();
    const at = random.below(bytes.length);
    bytes[at]! ^= 1;
    const harmed = random.pick([bytes, bytes, bytes.subarray(0, at), undefined]);
    for (const files of [this.files, this.durable])
      if (harmed === undefined) files.delete(path);
      else files.set(path, harmed);
    this.harmed.add(path);
  }

  private get freeBytes(): number {
    let free = this.capacityBytes;
    for (const { length } of this.files.values()) free -= length;
    return Math.max(0, free);
  }

  private list(directory: string): string[] {
    const paths = Array.from(this.files.keys(), (path) => path.split('/'));
    if (directory === '.') return [...new Set(paths.map(([first]) => first!))];
    return paths.filter(([first]) => first === directory).map(([, name]) => name!);
  }

  private persist(isChosen: (path: string) => boolean): void {
    for (const path of new Set([...this.files.keys(), ...this.durable.keys()])) {
      const bytes = this.files.get(path);
      if (bytes === this.durable.get(path) || !isChosen(path)) continue;
      if (bytes === undefined) this.durable.delete(path);
      else {
        this.durable.set(path, bytes);
        this.harmed.delete(path);
      }
    }
  }
}
