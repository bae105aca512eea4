/**
 * The list of members as this member last knew it. A member that starts must find the others before it learns what is committed, and its
 * saved state may be from before they moved.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { isListedMember, type ListedMember } from '@synod/runtime/transport/cluster-question.ts';

const FILE = 'peers.json';
const VERSION = 1;

/** The list only adds addresses to try, so a file that cannot be read counts as empty. */
export function readLastMembers(directory: string): ListedMember[] {
  try {
    const { version, members } = JSON.parse(readFileSync(join(directory, FILE), 'utf8'));
    return version === VERSION ? members.filter(isListedMember) : [];
  } catch {
    return [];
  }
}

/** @throws Error of the file system */
export function writeLastMembers(directory: string, members: readonly ListedMember[]): void {
  writeWhole(join(directory, FILE), `${JSON.stringify({ version: VERSION, members })}\n`);
}
