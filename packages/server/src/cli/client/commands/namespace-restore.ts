/** `synod namespace restore`: brings one namespace from a backup of a cluster into a running cluster. */

import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import type { BackupManifest, StoredPart } from '../../../services/backup/repository/manifest.ts';
import { NAMESPACE_CALLS } from '../../../services/namespaces/declared-calls.ts';
import { PIECE_BYTES_MAX, PIECE_WAIT_MS } from '../../../services/namespaces/limits.ts';
import { NAMESPACES, type NamespaceFacts } from '../../../services/namespaces/namespace-backup.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { textFlag } from '../../../terminal/commands/flags.ts';
import { callService, firstWord } from '../../../terminal/commands/own-commands.ts';
import { backupToRestore, KEY_FLAG, warnOfGaps, withRepository } from '../backup/backup-command.ts';
import { RESTORE_FLAGS, revisionChangeOf } from '../backup/restore-flags.ts';
import { BACKUP_FLAG } from './backup.ts';
import { NO_AUTH_FLAG, reportServing, SETTING_FLAGS, settingsOf } from './namespace.ts';

export const namespaceRestore = clientCommand({
  usage: '<name> <target> [options]',
  description:
    'Changes nothing else in the cluster. The namespace has its former settings and users, unless options say otherwise. Its name and its port must be free.',
  flags: {
    as: textFlag('its new name; empty: the same'),
    ...SETTING_FLAGS,
    ...NO_AUTH_FLAG,
    'bump-revision': RESTORE_FLAGS['bump-revision'],
    'mark-compacted': RESTORE_FLAGS['mark-compacted'],
    ...BACKUP_FLAG,
    ...KEY_FLAG,
  },
  places: ['text', 'file'],
  examples: [
    'synod namespace restore events /mnt/backups --bump-revision 1000000000 --mark-compacted',
    'synod namespace restore events s3://backups/synod --as events-before --port 5379',
  ],
  graceMs: PIECE_WAIT_MS,
  run(context) {
    const { flags, terminal, words } = context;
    const former = firstWord(context, 'the name of a namespace and a target', { min: 2, max: 2 });
    const given = Object.entries(settingsOf(flags)).filter(([, value]) => value !== undefined);
    const change = revisionChangeOf(flags);
    return withRepository({ ...context, words: words.slice(1) }, {}, async (repository, progress) => {
      const manifest = await backupToRestore(repository, flags.backup, terminal);
      const { part, facts } = partOf(manifest, former);
      const name = flags.as || former;
      const input = { ...facts, name, ...Object.fromEntries(given), isOpen: flags['no-auth'] };
      const begun = await callService(context, NAMESPACE_CALLS, 'restore', input);
      const { group, member } = begun;
      let offset = 0;
      const send = async (piece: Buffer): Promise<void> => {
        if (terminal.interrupted.aborted) throw new BackupProblem('interrupted');
        await callService(context, NAMESPACE_CALLS, 'fill', {
          group,
          member,
          offset,
          base64: piece.toString('base64'),
          ...change,
        });
        offset += piece.length;
        progress(offset / part.bytes);
      };
      try {
        for await (const piece of inPieces(repository.read(part))) await send(piece);
        await send(Buffer.alloc(0));
      } catch (error) {
        await callService(context, NAMESPACE_CALLS, 'delete', { name, group }).catch(() =>
          terminal.error(`Run \`synod namespace delete ${name}\` before you try again.\n`),
        );
        throw error;
      }
      warnOfGaps(terminal, manifest);
      return await reportServing(context, begun, `restored from backup ${manifest.id}`);
    });
  },
});

/** @throws BackupProblem */
function partOf({ id, parts }: BackupManifest, name: string): { part: StoredPart; facts: NamespaceFacts } {
  const all = parts.flatMap((part) =>
    part.capability === NAMESPACES ? { part, facts: part.facts as NamespaceFacts } : [],
  );
  const found = all.find(({ facts }) => facts.name === name);
  if (found === undefined)
    throw new BackupProblem(
      `the backup ${id} has no namespace ${JSON.stringify(name)}. It has ${all.map(({ facts }) => facts.name).join(', ') || 'none'}. \`synod backup list\` shows the other backups`,
    );
  if (found.facts.version !== 1) throw new BackupProblem(`the namespace ${name} needs a newer Synod`);
  return found;
}

/** None is empty, and all but the last are full. */
async function* inPieces(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let waiting = Buffer.alloc(0);
  for await (const chunk of chunks)
    for (waiting = Buffer.concat([waiting, chunk]); waiting.length >= PIECE_BYTES_MAX; ) {
      yield waiting.subarray(0, PIECE_BYTES_MAX);
      waiting = waiting.subarray(PIECE_BYTES_MAX);
    }
  if (waiting.length > 0) yield waiting;
}
