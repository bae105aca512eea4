/** The directory tree that a list of changes produces. */
import { type DiskChange, type Name, type NameChange, ROOT } from './recording.ts';

export type Inode = Pick<NameChange, 'file' | 'isDirectory'>;

export class Names {
  private readonly directories = new Map<number, Map<string, Inode>>();

  constructor(changes: readonly DiskChange[]) {
    for (const change of changes) if (change.kind === 'name') this.apply(change);
  }

  apply({ file, isDirectory, from, to }: NameChange): void {
    if (from !== undefined) this.entriesOf(from.directory).delete(from.name);
    if (to !== undefined) this.entriesOf(to.directory).set(to.name, { file, isDirectory });
  }

  /** `path` lists the names from the root. Its directory must exist. */
  nameOf(path: readonly string[]): Name {
    return { directory: this.find(path.slice(0, -1))!.file, name: path.at(-1)! };
  }

  find(path: readonly string[]): Inode | undefined {
    if (path.length === 0) return { file: ROOT, isDirectory: true };
    const { directory, name } = this.nameOf(path);
    return this.entriesOf(directory).get(name);
  }

  /** Everything that has a name, even in a directory that has none. */
  *files(): Generator<number> {
    for (const entries of this.directories.values()) for (const { file } of entries.values()) yield file;
  }

  /** Everything that can be reached from the root, sorted, each directory before its contents. */
  *walk(directory = ROOT, prefix = ''): Generator<[path: string, inode: Inode]> {
    const entries = this.entriesOf(directory);
    for (const name of [...entries.keys()].sort()) {
      const inode = entries.get(name)!;
      yield [prefix + name, inode];
      if (inode.isDirectory) yield* this.walk(inode.file, `${prefix}${name}/`);
    }
  }

  private entriesOf(directory: number): Map<string, Inode> {
    if (!this.directories.has(directory)) this.directories.set(directory, new Map());
    return this.directories.get(directory)!;
  }
}
