/** A command's temporary directory for a copy of the cluster's data. It goes however the command ends, and never fills its disk. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import type { Writable } from 'node:stream';
import { floorOf, mebibytes, spaceNow } from '@synod/runtime/volume/volume-space.ts';
import { NEAR_FACTOR } from '../base/disk/limits.ts';

/** The pipe closes however the command ends. Its servers are ending then too, and may still write. */
const REMOVE_AT_END = 'read line; for attempt in 1 2 3 4 5 6 7 8 9; do rm -rf "$1" && break; sleep 1; done';

export class ScratchDirectory {
  /** Only this user may enter it. */
  readonly path: string;
  private readonly remover: ChildProcessByStdio<Writable, null, null>;

  constructor(name: string) {
    this.path = mkdtempSync(resolve(tmpdir(), `${name}-`));
    this.remover = spawn('/bin/sh', ['-c', REMOVE_AT_END, name, this.path], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    }).on('error', () => {});
  }

  /** @param floorBytes of a member that may share this disk @throws Error if the copy must go */
  checkRoom(floorBytes: number, neededBytes = 0): void {
    const space = spaceNow(this.path);
    const keptBytes = NEAR_FACTOR * Math.max(floorBytes, floorOf(space, undefined));
    if (space.freeBytes - neededBytes < keptBytes)
      throw new Error(
        `the copy does not fit into ${tmpdir()}, where ${mebibytes(keptBytes)} must stay free. Set TMPDIR to a directory with more room, or use another machine`,
      );
  }

  async remove(): Promise<void> {
    await rm(this.path, { recursive: true, force: true, maxRetries: 5 }).finally(() =>
      this.remover.stdin.end(),
    );
  }
}
