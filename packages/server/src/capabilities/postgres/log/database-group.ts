/** The group of the present database. A database that follows a removed one has another group, so the two never meet (PG16). */
import { globSync } from 'node:fs';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import type { HostDisk } from '../../../base/disk/disk-api.ts';
import { GROUP_NAME } from '../settings/settings.ts';

/** For code that names the group `GROUP_NAME`, whichever database it has. */
export function diskOfGroup(disk: HostDisk, group: string): HostDisk {
  return {
    refusalIn: (directory, bytes) => disk.refusalIn(directory, bytes),
    expect: (bytes) => disk.expect(bytes),
    shortage: (_, bytes) => disk.shortage(group, bytes),
    figures: () => disk.figures(group),
  };
}

/** For a command, which sees only the member's files. */
export function newestHome(dataDirectory: string): string {
  const names = globSync(`${GROUP_NAME}-[0-9]*`, { cwd: groupDirectory(dataDirectory, '') });
  names.sort((one, other) => one.localeCompare(other, 'en', { numeric: true }));
  return groupDirectory(dataDirectory, names.at(-1) ?? GROUP_NAME);
}
