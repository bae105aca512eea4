/** Writes the store and the journal of a group other than 0 from a backup: for a new member, or beside a running one. */
import { join } from 'node:path';
import { groupNumber, JOURNAL_DIRECTORY } from '@synod/consensus';
import { type BackupFacts, BackupImage, SHIPPED_MODULES } from '@synod/coordination';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { EndRecordingDisk } from '@synod/runtime/storage/journal-end.ts';
import type { MemberConfig } from '../host/member-config.ts';
import type { GroupPlanting } from '../services/namespaces/namespace-parts.ts';
import { beginJournal, fillStore, type JournalOwner } from './restore-backup.ts';
import { openBackend } from './storage.ts';

/** Gives a running member the only copy of a new group with all modules. */
export async function plantGroup(
  { config, identity }: { readonly config: MemberConfig; readonly identity: MemberIdentity },
  { directory, pieces, change, found }: GroupPlanting,
): Promise<void> {
  const { appliedIndex } = await fillGroupStore(
    directory,
    pieces,
    (store) => new BackupImage(store, change, { modules: SHIPPED_MODULES }),
  );
  const self = { id: identity.memberId };
  const cluster = { clusterId: identity.clusterId, founders: [self], self };
  await beginGroupJournal({ ...config, cluster }, directory, { appliedIndex, number: await found() });
}

export function fillGroupStore(
  directory: string,
  pieces: AsyncIterable<Uint8Array>,
  imageFor: Parameters<typeof fillStore>[2],
): Promise<BackupFacts> {
  const backend = openBackend({ directory }, () => {});
  return fillStore(backend, pieces, imageFor).finally(() => backend.close());
}

export async function beginGroupJournal(
  member: JournalOwner & { readonly dataDirectory: string; readonly journalDirectory?: string | undefined },
  directory: string,
  { appliedIndex, number }: { readonly appliedIndex: number; readonly number: number },
): Promise<void> {
  const journals = member.journalDirectory ?? join(member.dataDirectory, JOURNAL_DIRECTORY);
  makeDirectory(journals);
  const disk = new EndRecordingDisk(directory, { [JOURNAL_DIRECTORY]: journals });
  await beginJournal(disk, member, { appliedIndex, group: groupNumber(number) }).finally(() => disk.close());
}
