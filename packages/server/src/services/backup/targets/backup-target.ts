/** A place for the files of backups. Its methods reject with messages for the operator. */

export interface BackupTarget {
  /** As the operator gave it. */
  readonly address: string;
  /** Empty if there is no such folder. */
  list(folder: string): Promise<TargetFile[]>;
  /** Undefined: there is no such file. Gives fewer bytes if the file ends before the span does. */
  read(path: string, span?: FileSpan): Promise<Buffer | undefined>;
  /** The file appears whole or not at all, and is durable when this resolves. */
  write(path: string, bytes: Uint8Array): Promise<void>;
  /** Succeeds also if there is no such file. */
  remove(path: string): Promise<void>;
  keepFree?(space: KeptFree): void;
}

/** The space that must stay free on a member's disk. */
export interface KeptFree {
  /** As `stat` numbers them. */
  readonly devices: readonly number[];
  readonly bytes: number;
}

export interface TargetFile {
  /** Without the folder. */
  readonly name: string;
  readonly bytes: number;
  /** By the target's clock. */
  readonly modifiedMs: number;
}

export interface FileSpan {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}
