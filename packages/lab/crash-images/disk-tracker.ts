/** Turns the system calls below one directory into changes of files and names, and notes when each became durable. */
import { resolve } from 'node:path';
import { Names } from './names.ts';
import { type DiskChange, type DiskHistory, ROOT } from './recording.ts';
import type { SystemCall } from './strace.ts';

interface OpenFile {
  readonly file: number;
  readonly path: string;
  /** Each write is durable when it returns. Other writes to the file are not. */
  readonly syncsWrites: boolean;
  position: number;
}

export class DiskTracker {
  readonly history: DiskHistory;
  private readonly root: string;
  private readonly names: Names;
  private readonly descriptors = new Map<number, OpenFile>();
  private lastFile: number;

  /** Continues `history`, which must describe what is in `root`. */
  constructor(root: string, history: DiskHistory = { changes: [], acknowledgements: [] }) {
    this.root = root;
    this.history = history;
    this.names = new Names(history.changes);
    this.lastFile = Math.max(ROOT, ...history.changes.map(({ file }) => file));
  }

  take(call: SystemCall): void {
    const open = this.descriptors.get(Number(call.words[0]));
    const verb = /^(open|mkdir|rename|link|unlink|rmdir)/.exec(call.name)?.[0];
    if (verb === undefined) {
      if (open !== undefined) this.useDescriptor(open, call);
      return;
    }
    const paths = call.strings.map((path) => resolve(open?.path ?? '/', path.toString()));
    if (!paths.every((path) => `${path}/`.startsWith(`${this.root}/`))) return;
    const [path, target] = paths.map((path) => path.slice(this.root.length).split('/').slice(1));
    if (verb === 'open') this.open(path!, call);
    else if (verb === 'mkdir') this.create(path!, true, call);
    else if (paths[0] !== paths[1]) {
      const from = verb === 'link' ? {} : { from: this.names.nameOf(path!) };
      const to = target === undefined ? {} : { to: this.names.nameOf(target) };
      this.add({ kind: 'name', ...this.names.find(path!)!, ...from, ...to }, call);
    }
  }

  private open(path: readonly string[], call: SystemCall): void {
    const flags = call.words.join();
    const file = this.names.find(path)?.file ?? this.create(path, false, call);
    if (flags.includes('O_TRUNC')) this.add({ kind: 'resize', file, size: 0 }, call);
    const syncsWrites = /O_D?SYNC/.test(flags);
    this.descriptors.set(call.result, { file, path: resolve(this.root, ...path), syncsWrites, position: 0 });
  }

  private create(path: readonly string[], isDirectory: boolean, call: SystemCall): number {
    const file = ++this.lastFile;
    this.add({ kind: 'name', file, isDirectory, to: this.names.nameOf(path) }, call);
    return file;
  }

  private useDescriptor(open: OpenFile, call: SystemCall): void {
    const { name, words, result } = call;
    const { file } = open;
    if (name === 'close') this.descriptors.delete(Number(words[0]));
    else if (name === 'lseek') open.position = result;
    else if (name === 'ftruncate') this.add({ kind: 'resize', file, size: Number(words[1]) }, call);
    else if (name.endsWith('sync')) this.sync(file, call);
    else {
      const isPositioned = name.startsWith('pwrite');
      const offset = isPositioned ? Number(words.at(-1)) : open.position;
      if (!isPositioned) open.position += result;
      const write = { kind: 'write', file, offset, bytes: Buffer.concat(call.strings, result) } as const;
      // The power may also fail during a write that syncs.
      if (open.syncsWrites)
        this.history.changes.push({ ...write, at: call.ended - 1, durableAt: call.ended });
      else this.add(write, call);
    }
  }

  /** Syncing a file does not sync its name. A rename belongs to the directory of the new name. */
  private sync(file: number, { began, ended }: SystemCall): void {
    for (const change of this.history.changes) {
      const owner = change.kind === 'name' ? (change.to ?? change.from)!.directory : change.file;
      if (owner === file && change.at < began) change.durableAt = Math.min(change.durableAt, ended);
    }
  }

  private add(change: DiskChange, { ended }: SystemCall): void {
    if (change.kind === 'name') this.names.apply(change);
    this.history.changes.push({ ...change, at: ended, durableAt: Infinity });
  }
}
