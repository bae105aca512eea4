/** What the blob keeper of one member needs from its platform. The server and the simulator implement it. */
import type { BlobId, FileSpace, FileStatePort } from '../model/blob-upkeep.ts';
import type { BlobTuning } from '../model/limits.ts';

/** Files by relative path. A failure rejects with a `FileRefusal`: `noSpace` or `unavailable`. */
export interface BlobDisk {
  /** Makes the content durable, but not the name. */
  writeSynced(path: string, bytes: Uint8Array): Promise<void>;
  /** Replaces the target. Here and in `writeSynced`, a missing directory is created durably. */
  rename(from: string, to: string): Promise<void>;
  /** Makes the names in a directory durable. */
  syncNames(directory: string): Promise<void>;
  /** Fewer bytes at the end of the file. Undefined: there is no such file. */
  read(path: string, offset: number, length: number): Promise<Uint8Array | undefined>;
  size(path: string): Promise<number | undefined>;
  remove(path: string): Promise<void>;
  list(directory: string): Promise<string[]>;
  /** The bytes that blobs may still take. */
  freeBytes(): Promise<number>;
}

export interface SizedBlob extends BlobId {
  readonly size: number;
}

export type BlobRequest =
  | { readonly kind: 'probe' }
  /** `bytes` is the blob's file. The answer is its receipt. */
  | { readonly kind: 'store'; readonly blob: SizedBlob; readonly bytes: Uint8Array }
  | { readonly kind: 'fetch'; readonly blob: SizedBlob; readonly block: number };

export interface BlobAnswer {
  readonly disk: number;
  readonly freeBytes: number;
  /** Undefined: the member has no zone, or runs an earlier release. An answer to `fetch` may lack it. */
  readonly zone?: string | undefined;
  /** For `fetch`: the block with its checksum. */
  readonly bytes?: Uint8Array | undefined;
}

export interface ClusterRoster {
  readonly members: readonly string[];
  /** Voters that have started at least once. */
  readonly voters: number;
}

export type KeeperEvent =
  | { readonly kind: 'written' | 'read' | 'copied' | 'scrubbed'; readonly bytes: number }
  | { readonly kind: 'damaged' | 'collected' | 'detached'; readonly path: string }
  /** The trash of a bucket until that time was given up. */
  | {
      readonly kind: 'gaveWay';
      readonly bytes: number;
      readonly bucket: string;
      readonly space: FileSpace;
      readonly untilMs: number;
    };

export interface KeeperPorts {
  readonly member: string;
  readonly zone?: string | undefined;
  readonly tuning: BlobTuning;
  readonly state: FileStatePort;
  readonly disk: BlobDisk;
  /** Passes a request to another member's `BlobKeeper.serve`. Rejects with a `FileRefusal`, at the latest after a timeout. */
  call(member: string, request: BlobRequest): Promise<BlobAnswer>;
  roster(isLinearizable: boolean): Promise<ClusterRoster>;
  /** The members that should hand their blobs over, although they stay in the cluster. */
  drained?(): Promise<readonly string[]>;
  spares?(): Promise<readonly string[]>;
  isLeader(): Promise<boolean>;
  /** Whether a backup reads the blobs of an earlier state, so that no garbage may be deleted. */
  isHeld?(): Promise<boolean>;
  /** Commits this member's store of names and small files, and measures it. A quota of 0 is none. */
  storeSize?(): Promise<{
    readonly usedBytes: number;
    readonly quotaBytes: number;
    readonly hasAlarm: boolean;
  }>;
  /** A checksum of 32 bits that continues from `seed`. */
  checksum(bytes: Uint8Array, seed: number): number;
  /** Printable ASCII that no other call returns, on any machine. */
  uniqueText(): string;
  /** Monotonic. */
  nowMs(): number;
  sleep(milliseconds: number): Promise<void>;
  observe(event: KeeperEvent): void;
}
