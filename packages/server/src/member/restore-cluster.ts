/** Creates a member's data directory from a backup of the whole cluster (docs/internals/spec/backup.md). */

import { hash } from 'node:crypto';
import { latin1Decode } from '@synod/consensus';
import {
  BASE_MODULES,
  type BackupFacts,
  BackupImage,
  type GroupRecord,
  placementsModule,
  putGroupRecord,
  SHIPPED_MODULES,
  type StateModule,
  StateModules,
  UNCHANGED_REVISION,
} from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { namespaceOfGroup, namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { groupDirectory, isGroupName } from '@synod/runtime/volume/group-directory.ts';
import type { RestoredPart, RestoreSite, RowRewrite, RowSink } from '../host/contract/backup.ts';
import type { Capability } from '../host/contract/capability.ts';
import { BackupProblem } from '../services/backup/backup-problem.ts';
import type { BackupManifest, StoredPart } from '../services/backup/repository/manifest.ts';
import type { BackupRepository } from '../services/backup/repository/repository.ts';
import { NAMESPACES, restoreNamespaces } from '../services/namespaces/namespace-backup.ts';
import { createDataDirectory, fillStore, type RestoredMember } from './restore-backup.ts';
import { type ChoiceFlags, RestoreChoice } from './restore-choice.ts';
import { type CopyOrder, withoutSecrets } from './restore-copy.ts';
import { beginGroupJournal, fillGroupStore } from './restore-group.ts';

export interface ClusterRestoration extends RestoredMember {
  readonly capabilities: readonly Capability[];
  readonly repository: BackupRepository;
  readonly manifest: BackupManifest;
  readonly choice?: ChoiceFlags;
  /** Only for a cluster of one member, because the state gets random bytes. */
  readonly copy?: CopyOrder | undefined;
}

export interface RestoredCluster extends BackupFacts {
  readonly parts: readonly StoredPart[];
  /** Capabilities and namespaces. */
  readonly leftOut: readonly string[];
  /** What the operator must know, in sentences. */
  readonly notes: readonly string[];
}

/** Leaves nothing behind if it fails. @throws BackupProblem, StartFailure */
export async function restoreCluster(given: ClusterRestoration): Promise<RestoredCluster> {
  const { repository, manifest, progress, interrupted } = given;
  const [main, ...all] = manifest.parts;
  const choice = new RestoreChoice(given.capabilities, all, given.choice ?? {});
  const others = all.filter((part) => choice.keepsPart(part));
  const parts = [main!, ...others];
  const totalBytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  const [broken] = repository.brokenPacks(manifest, await repository.packSizes());
  // The pack may be one that only the left-out parts need. Otherwise reading finds it.
  if (broken !== undefined && others.length === all.length) throw broken;
  // Members that were restored from different backups, or from different parts of one, must never meet (B6).
  const clusterId = hash('sha256', given.cluster.clusterId + manifest.id + choice.mark).slice(0, 16);
  const member = { ...given, cluster: { ...given.cluster, clusterId } };
  let bytes = 0;
  const restored = (part: StoredPart): RestoredPart => ({
    ...part,
    async *read() {
      for await (const piece of repository.read(part)) {
        if (interrupted.aborted) throw new BackupProblem('interrupted');
        bytes += piece.length;
        progress(bytes / totalBytes);
        yield piece;
      }
    },
  });
  const owners: Pick<Capability, 'name' | 'restore' | 'leaveOut'>[] = [
    ...given.capabilities,
    { name: NAMESPACES, restore: restoreNamespaces },
  ];
  const unknown = others.find((part) => !owners.some(({ name }) => name === part.capability));
  if (unknown !== undefined)
    throw new BackupProblem(`the backup has ${unknown.name}, which needs a newer Synod`);
  const notes: string[] = [];
  const ofCopy = given.copy === undefined ? [] : [await withoutSecrets(given.capabilities, given.copy)];
  const facts = await createDataDirectory(
    member,
    `the backup ${manifest.id}`,
    async (directory, { backend }) => {
      const changes: MainChanges = { groups: [], rewrites: [...ofCopy], dropped: [] };
      const site = siteIn(directory, member, changes, { notes, ofCopy });
      for (const { name, restore, leaveOut } of owners)
        if (choice.leftOut.includes(name)) await leaveOut?.(site);
        else await restore?.(others.filter(({ capability }) => capability === name).map(restored), site);
      site.dropFromMain([namespacesModule, placementsModule], (key) => {
        const name = latin1Decode(key);
        return namespaceOfGroup(name) !== undefined && !choice.keepsPart({ capability: NAMESPACES, name });
      });
      // Watchers must learn that the history is gone.
      const marksCompacted = member.change.marksCompacted || changes.dropped.includes(keyspaceModule);
      return await fillStore(backend, restored(main!).read(), (store) => {
        for (const group of changes.groups) putGroupRecord(store, group);
        return imageInto(store, changes.rewrites, SHIPPED_MODULES, { ...member.change, marksCompacted });
      });
    },
  );
  return { ...facts, parts, leftOut: choice.leftOut, notes };
}

/** What the capabilities have asked of group 0, which is restored last. */
interface MainChanges {
  readonly groups: GroupRecord[];
  readonly rewrites: RowRewrite[];
  readonly dropped: StateModule[];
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
  { groups, rewrites, dropped }: MainChanges,
  { notes, ofCopy }: { readonly notes: string[]; readonly ofCopy: readonly RowRewrite[] },
): RestoreSite {
  const { clusterId, founders, self } = member.cluster;
  const site: RestoreSite = {
    clusterId,
    members: founders.map(({ id }) => id).sort(),
    self: self.id,
    isCopy: ofCopy.length > 0,
    tell: (note) => void notes.push(note),
    idOf: (name) => founders.find((founder) => founder.name === name)?.id,
    rewriteMain: (rewrite) => void rewrites.push(rewrite),
    dropFromMain(modules, matches = () => true) {
      const tables = new Set(modules.flatMap((module) => module.tables.map(({ number }) => number)));
      dropped.push(...modules);
      rewrites.push((store) => ({
        put(table, key, value) {
          if (!tables.has(table) || !matches(key)) store.put(table, key, value);
        },
        end() {},
      }));
    },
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
        imageInto(store, [...ofCopy, ...(rewrite ? [rewrite] : [])], modules, change),
      );
      await site.foundGroup(part.name, appliedIndex);
    },
  };
  return site;
}
