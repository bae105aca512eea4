/** Creates a member's data directory from a backup of the whole cluster (docs/internals/spec/backup.md). */
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { groupNumber, JOURNAL_DIRECTORY } from '@synod/consensus';
import {
  BASE_MODULES,
  type BackupFacts,
  BackupImage,
  type GroupRecord,
  putGroupRecord,
  SHIPPED_MODULES,
  StateModules,
  UNCHANGED_REVISION,
} from '@synod/coordination';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { BackupProblem } from '../backup/backup-problem.ts';
import type { BackupManifest, StoredPart } from '../backup/repository/manifest.ts';
import type { BackupRepository } from '../backup/repository/repository.ts';
import { CAPABILITIES } from '../capabilities/list.ts';
import type { RestoredPart, RestoreSite } from '../contract/backup.ts';
import { groupDirectory, isGroupName } from '../groups/group-directory.ts';
import { EndRecordingDisk } from '../storage/journal-end.ts';
import { beginJournal, createDataDirectory, fillStore, type RestoredMember } from './restore-backup.ts';
import { openBackend } from './storage.ts';

export interface ClusterRestoration extends RestoredMember {
  readonly repository: BackupRepository;
  readonly manifest: BackupManifest;
}

/** Leaves nothing behind if it fails. @throws BackupProblem, StartFailure */
export async function restoreCluster(given: ClusterRestoration): Promise<BackupFacts> {
  const { repository, manifest, progress, interrupted } = given;
  const [broken] = repository.brokenPacks(manifest, await repository.packSizes());
  if (broken !== undefined) throw broken;
  // Members that were restored from different backups must never meet (B6).
  const clusterId = hash('sha256', given.cluster.clusterId + manifest.id).slice(0, 16);
  const member = { ...given, cluster: { ...given.cluster, clusterId } };
  let bytes = 0;
  const restored = (part: StoredPart): RestoredPart => ({
    ...part,
    async *read() {
      for await (const piece of repository.read(part)) {
        if (interrupted.aborted) throw new BackupProblem('interrupted');
        bytes += piece.length;
        progress(bytes / manifest.bytes);
        yield piece;
      }
    },
  });
  const [main, ...others] = manifest.parts;
  return await createDataDirectory(member, `the backup ${manifest.id}`, async (directory, { backend }) => {
    const groups: GroupRecord[] = [];
    const site = siteIn(directory, member, groups);
    for (const [name, parts] of Map.groupBy(others, ({ capability }) => capability)) {
      const restore = CAPABILITIES.find((capability) => capability.name === name)?.restore;
      if (restore === undefined) throw new BackupProblem(`the backup has ${name}, which needs a newer Synod`);
      await restore(parts.map(restored), site);
    }
    return await fillStore(backend, restored(main!).read(), (store) => {
      for (const group of groups) putGroupRecord(store, group);
      return new BackupImage(store, member.change, { modules: SHIPPED_MODULES });
    });
  });
}

/** @param groups gets the records of the groups that are founded */
function siteIn(dataDirectory: string, member: RestoredMember, groups: GroupRecord[]): RestoreSite {
  const { clusterId, founders, self } = member.cluster;
  const site: RestoreSite = {
    clusterId,
    members: founders.map(({ id }) => id).sort(),
    self: self.id,
    directoryOf(name) {
      if (!isGroupName(name)) throw new BackupProblem(`the backup has a group ${JSON.stringify(name)}`);
      makeDirectory(groupDirectory(dataDirectory, name));
      return groupDirectory(dataDirectory, name);
    },
    async foundGroup(name, appliedIndex) {
      const number = groups.length + 1;
      groups.push({ name, number, founders: site.members, hosts: [] });
      const journals = member.journalDirectory ?? join(dataDirectory, JOURNAL_DIRECTORY);
      makeDirectory(journals);
      const disk = new EndRecordingDisk(site.directoryOf(name), { [JOURNAL_DIRECTORY]: journals });
      await beginJournal(disk, member, { appliedIndex, group: groupNumber(number) }).finally(() =>
        disk.close(),
      );
    },
    async restoreStore(part, list, rewrite) {
      const modules = new StateModules([...BASE_MODULES, ...list]);
      const backend = openBackend({ directory: site.directoryOf(part.name) }, () => {});
      const { appliedIndex } = await fillStore(backend, part.read(), (store) => {
        const rows = rewrite?.(store);
        const image = new BackupImage(rows ?? store, UNCHANGED_REVISION, { modules });
        return {
          write: (piece) => image.write(piece),
          end() {
            rows?.end();
            return image.end();
          },
        };
      }).finally(() => backend.close());
      await site.foundGroup(part.name, appliedIndex);
    },
  };
  return site;
}
