/** The floor of free disk as capabilities use it (docs/operate/disk.md). */

export interface DiskFigures {
  readonly directory: string;
  readonly freeBytes: number;
  readonly floorBytes: number;
}

/** Commands of a group's service are checked by the service. This is for everything else that a capability writes. */
export interface HostDisk {
  /**
   * Measures now, in any directory that exists. Resolves to the reason and the remedy if this many more bytes do not fit. The
   * floor counts if the member writes to the same file system.
   */
  refusalIn(directory: string, bytes: number): Promise<string | undefined>;
  /**
   * Why this many more bytes do not fit above the floor at some running member that stores this group. Uses the last
   * measurements, so it costs nearly nothing.
   */
  shortage(group: string | undefined, bytes?: number): string | undefined;
  /** Of this member's fullest disk with files of this group, as last measured. Undefined: group 0. */
  figures(group: string | undefined): DiskFigures;
  /** Counts bytes that are on their way to the disk as used, until the returned function is called. */
  expect(bytes: () => number): () => void;
}
