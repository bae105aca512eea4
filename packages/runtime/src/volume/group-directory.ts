/** Where a group other than group 0 keeps its state and snapshots. Its journal lies beside that of group 0. */
import { resolve } from 'node:path';

export function isGroupName(name: string): boolean {
  return /^[a-z0-9-]+$/.test(name);
}

export function groupDirectory(dataDirectory: string, name: string): string {
  return resolve(dataDirectory, 'groups', name);
}
