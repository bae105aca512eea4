/** Creates a member's data directory from a backup of the whole cluster (docs/internals/spec/backup.md). */

import { hash } from 'node:crypto';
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
import { namespaceOfGroup } from '@synod/coordination/namespaces/namespaces-module.ts';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { groupDirectory, isGroupName } from '../engine/groups/group-directory.ts';
import type { RestoredPart, RestoreSite, RowRewrite, RowSink } from '../host/contract/backup.ts';
import type { Capability } from '../host/contract/capability.ts';
import { BackupProblem } from '../services/backup/backup-problem.ts';
import type { BackupManifest, StoredPart } from '../services/backup/repository/manifest.ts';
import type { BackupRepository } from '../services/backup/repository/repository.ts';
import { NAMESPACES, restoreNamespaces } from '../services/namespaces/namespace-backup.ts';
import { createDataDirectory, fillStore, type RestoredMember } from './restore-backup.ts';
import { beginGroupJournal, fillGroupStore } from './restore-group.ts';

export interface ClusterRestoration extends RestoredMember {
  readonly capabilities: readonly Capability[];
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
  const owners = [...given.capabilities, { name: NAMESPACES, restore: restoreNamespaces }];
  const unknown = others.find((part) => !owners.some(({ name }) => name === part.capability));
  if (unknown !== undefined)
    throw new BackupProblem(`the backup has ${unknown.name}, which needs a newer Synod`);
  return await createDataDirectory(member, `the backup ${manifest.id}`, async (directory, { backend }) => {
    const changes: MainChanges = { groups: [], rewrites: [] };
    const site = siteIn(directory, member, changes);
    for (const { name, restore } of owners)
      await restore?.(others.filter(({ capability }) => capability === name).map(restored), site);
    return await fillStore(backend, restored(main!).read(), (store) => {
      for (const group of changes.groups) putGroupRecord(store, group);
      return imageInto(store, changes.rewrites, SHIPPED_MODULES, member.change);
    });
  });
}

/** What the capabilities have asked of group 0, which is restored last. */
interface MainChanges {
  readonly groups: GroupRecord[];
  readonly rewrites: RowRewrite[];
}

function imageInto(
  store: RowSink,
  rewrites: readonly RowRewrite[],
  modules: StateModules,
  change = UNCHANGED_REVISION,
): Pick<BackupImage, 'write' | 'end'> {
  const stages: ReturnType<RowRewrite>[] = [];
  for (const rewrite of rewrites) stages.unshift(rewrite(stages[0] ?? store));
  const image = new BackupImage(stages[0] ?? store, change, { modules });
  return {
    write: (piece) => image.write(piece),
    end() {
      for (const stage of stages) stage.end();
      return image.end();
    },
  };
}

function siteIn(
  dataDirectory: string,
  member: RestoredMember,
  { groups, rewrites }: MainChanges,
): RestoreSite {
  const { clusterId, founders, self } = member.cluster;
  const site: RestoreSite = {
    clusterId,
    members: founders.map(({ id }) => id).sort(),
    self: self.id,
    idOf: (name) => founders.find((founder) => founder.name === name)?.id,
    rewriteMain: (rewrite) => void rewrites.push(rewrite),
    directoryOf(name) {
      if (!isGroupName(name)) throw new BackupProblem(`the backup has a group ${JSON.stringify(name)}`);
      makeDirectory(groupDirectory(dataDirectory, name));
      return groupDirectory(dataDirectory, name);
    },
    async foundGroup(name, appliedIndex) {
      const number = groups.length + 1;
      groups.push({ name, number, founders: site.members, hosts: [] });
      await beginGroupJournal({ ...member, dataDirectory }, site.directoryOf(name), { appliedIndex, number });
    },
    async restoreStore(part, list, rewrite) {
      const modules = new StateModules([...BASE_MODULES, ...list]);
      // Clients see the revision of a namespace, as they see that of group 0.
      const change = namespaceOfGroup(part.name) === undefined ? UNCHANGED_REVISION : member.change;
      const { appliedIndex } = await fillGroupStore(site.directoryOf(part.name), part.read(), (store) =>
        imageInto(store, rewrite ? [rewrite] : [], modules, change),
      );
      await site.foundGroup(part.name, appliedIndex);
    },
  };
  return site;
}
