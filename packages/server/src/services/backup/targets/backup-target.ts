/** A place for the files of backups. Its methods reject with messages for the operator. */

export interface BackupTarget {
  /** As the operator gave it. */
  readonly address: string;
  /** Empty if there is no such folder. */
  list(folder: string): Promise<TargetFile[]>;
  /** Undefined: there is no such file. Gives fewer bytes if the file ends before the span does. */
  read(path: string, span?: FileSpan, version?: string): Promise<Buffer | undefined>;
  /** The file appears whole or not at all, and is durable when this resolves. */
  write(path: string, bytes: Uint8Array): Promise<void>;
  /** Succeeds also if there is no such file. */
  remove(path: string): Promise<void>;
  keepFree?(space: KeptFree): void;
  /** Whether the answers so far show that deleted and overwritten files are kept. */
  hasVersions?(): boolean;
  /** Whether a deletion would keep the file that was written last. It would not while the bucket's versioning is suspended. */
  keepsWrites?(): boolean;
  /** The versions that are no longer current, newest first. Undefined: the target does not tell. */
  keptVersions?(folder: string): Promise<FileVersion[] | undefined>;
  /** Undefined: the file has no Object Lock. */
  retentionOf?(path: string): Promise<FileRetention | undefined>;
  /** Succeeds also if the file is locked for longer. */
  retain?(path: string, retention: FileRetention): Promise<void>;
}

export interface FileVersion extends TargetFile {
  readonly version: string;
}

export interface FileRetention {
  /** As S3 names it. */
  readonly mode: string;
  /** By the target's clock. */
  readonly untilMs: number;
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
