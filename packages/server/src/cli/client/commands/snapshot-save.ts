/** `synod snapshot save`: writes a snapshot to a file as the server sends it, and checks its digest. */

import { createHash } from 'node:crypto';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CallFailure } from '@synod/client/call-failure.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import { streamedAnswers } from '@synod/client/streamed-answers.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pathWithHome } from '../../../base/flags/home-path.ts';
import { BACKUP_CALLS } from '../../../services/backup/taking/declared-calls.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure, callFailureText } from '../../../terminal/commands/command-failure.ts';
import { EXIT_ABORTED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import type { Terminal } from '../../../terminal/process/terminal.ts';
import { sizeText } from '../writers/go-formats.ts';

const OWNER_ONLY = 0o600;
/** Sync often: one large sync at the end would block other writers on this disk, such as a member. */
const UNSYNCED_BYTES_MAX = 4 * 1024 * 1024;
const SECTOR_BYTES = 512;

export const snapshotSave = clientCommand({
  usage: '<file>',
  description: `Saves the state of the cluster's main log: keys, leases, users, sessions, services and all else in it. Data in other logs is not saved: stored files, the SQL database, and most messages. "synod backup create" saves everything. --endpoints must name exactly one member. The file appears only when it is complete.`,
  flags: {},
  places: ['file'],
  examples: ['synod --endpoints 10.0.0.1:2379 snapshot save backup.db'],
  async run({ words, globals, isGiven, client, terminal, say }) {
    const [path, ...more] = words.map(pathWithHome);
    if (path === undefined || more.length > 0) throw badArguments('snapshot save expects one argument');
    if (client.options.endpoints.length > 1)
      throw badArguments(
        `snapshot must be requested to one selected node, not multiple ${client.options.endpoints.map(({ text }) => text).join(',')}`,
      );
    const partial = `${path}.part`;
    const file = await openNew(partial);
    // No time limit, unless the user sets one.
    const timeoutMs = isGiven('command-timeout') ? globals['command-timeout'] : undefined;
    let version = '';
    try {
      version = await save(client, file, { terminal, timeoutMs });
      await file.datasync();
      await file.close();
      await rename(partial, path);
      const directory = await open(dirname(path));
      await directory.sync();
      await directory.close();
    } catch (error) {
      // It may be closed already.
      await file.close().catch(() => undefined);
      await rm(partial, { force: true });
      if (error instanceof CommandFailure) throw error;
      const why = error instanceof CallFailure ? callFailureText(error) : (error as Error).message;
      throw new CommandFailure(EXIT_ABORTED, `could not save ${path} (${why})`);
    }
    say(`Snapshot saved at ${path}\n`);
    if (version !== '') say(`Server version ${version}\n`);
    const groups = await otherGroups(client);
    if (groups.length > 0)
      terminal.error(
        `Warning: the snapshot has only the main log. It lacks all data in ${groups.join(', ')}. \`synod backup create\` saves everything.\n`,
      );
    return EXIT_OK;
  },
});

/** None for a server that does not tell. */
async function otherGroups(client: EtcdClient): Promise<readonly string[]> {
  return await callOwn(client, BACKUP_CALLS, 'groups', {}).then(
    ({ groups }) => groups,
    // That is the refusal of an observer.
    ({ status }: CallFailure) =>
      status?.code === STATUS.failedPrecondition ? ['the other groups of the members'] : [],
  );
}

/** Replaces an existing file, which could have another owner or mode. */
async function openNew(path: string): Promise<FileHandle> {
  try {
    await rm(path, { force: true });
    return await open(path, 'wx', OWNER_ONLY);
  } catch (error) {
    throw new CommandFailure(EXIT_ABORTED, `could not open ${path} (${(error as Error).message})`);
  }
}

/** Resolves to the server's version, or '' if the server does not send it. @throws CallFailure, CommandFailure */
async function save(
  client: EtcdClient,
  file: FileHandle,
  { terminal, timeoutMs }: { readonly terminal: Terminal; readonly timeoutMs: number | undefined },
): Promise<string> {
  const tail = new DigestTail();
  let serverVersion = '';
  let bytes = 0;
  let unsynced = 0;
  for await (const piece of streamedAnswers(client, RPC.snapshot, {}, { timeoutMs, isLocal: true })) {
    const { blob, remaining_bytes, version } = piece;
    serverVersion ||= version;
    await file.writeFile(blob);
    tail.add(blob);
    bytes += blob.length;
    unsynced += blob.length;
    if (unsynced >= UNSYNCED_BYTES_MAX) {
      await file.datasync();
      unsynced = 0;
    }
    const total = bytes + remaining_bytes;
    if (total > 0) terminal.progress(`${Math.floor((100 * bytes) / total)} % of ${sizeText(total)}`);
  }
  terminal.progress('');
  if (bytes === 0) throw new CommandFailure(EXIT_ABORTED, 'the server sent an empty snapshot');
  // The store's size is a multiple of a sector. If 32 bytes follow, they are the digest of the bytes before them.
  if (bytes % SECTOR_BYTES === DIGEST_BYTES && !tail.isRight())
    throw new CommandFailure(
      EXIT_ABORTED,
      'the snapshot is damaged: its SHA-256 is wrong. Ask another member.',
    );
  return serverVersion;
}

const DIGEST_BYTES = 32;

/** Compares the last 32 bytes of a stream with the SHA-256 of all bytes before them. */
class DigestTail {
  private readonly hash = createHash('sha256');
  private last: Buffer = Buffer.alloc(0);

  add(piece: Uint8Array): void {
    const joined = Buffer.concat([this.last, piece]);
    const settled = Math.max(0, joined.length - DIGEST_BYTES);
    this.hash.update(joined.subarray(0, settled));
    this.last = joined.subarray(settled);
  }

  isRight(): boolean {
    return this.hash.digest().equals(this.last);
  }
}
