/** `synod debug`. */

import { rm, writeFile } from 'node:fs/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { CallFailure } from '@synod/client/call-failure.ts';
import { dial } from '@synod/client/dial.ts';
import { type Endpoint, parseEndpoint } from '@synod/client/endpoint.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pathWithHome } from '../../../base/flags/home-path.ts';
import { disclosedText } from '../../../base/log/disclosure.ts';
import { releaseCommit } from '../../../base/release/release-commit.ts';
import { releaseVersion } from '../../../base/release/release-version.ts';
import { ARCHIVE_END, archiveEntry } from '../../../services/backup/backup-archive.ts';
import {
  type DebugReport,
  DIAGNOSTIC_CALLS,
  PROFILE_MS_MAX,
  REPORT_MS_MAX,
} from '../../../services/diagnostics/declared-calls.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure, callFailureText } from '../../../terminal/commands/command-failure.ts';
import { durationFlag } from '../../../terminal/commands/flags.ts';
import { checkFormat, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import { printable } from '../../../terminal/process/help-layout.ts';
import { SLOW_NETWORK_GRACE_MS } from '../ask-health.ts';
import { askEach } from '../every-endpoint.ts';

interface Subject {
  readonly ID: string;
  readonly name: string;
  readonly clientURLs: readonly string[];
}

export const debug = clientCommand({
  usage: '[options] [file]',
  description:
    'Writes the version, settings, health, metrics, last log lines and a processor profile of every member to one .tar.gz file. It leaves out secrets, values, and the names of keys and users. It shows addresses and directories. It needs the root role, and no leader.',
  flags: { profile: durationFlag('length of the profiles, at most 30s; 0s takes none', { default: 5_000 }) },
  places: ['file'],
  examples: ['synod debug', 'synod debug --profile 20s slow-writes.tar.gz'],
  graceMs: SLOW_NETWORK_GRACE_MS,
  async run(context) {
    const { client, flags } = context;
    checkFormat(context);
    if (flags.profile < 0 || flags.profile > PROFILE_MS_MAX)
      throw badArguments('--profile must be between 0s and 30s');
    const takenAt = new Date().toISOString();
    const folder = `synod-debug-${takenAt.replace(/[-:]|\.\d+/g, '')}`;
    const path = pathWithHome(firstWord(context, 'at most one file', { min: 0 }) || `${folder}.tar.gz`);
    await write(path, '', 'wx');
    try {
      const subjects = await subjectsOf(client);
      const reports = await Promise.all(
        subjects.map((one) => reportOf(client, one, Math.round(flags.profile))),
      );
      const notes = subjects.flatMap(({ ID, name }, at) =>
        reports[at]!.notes.map((note) => `${name || ID}: ${disclosedText(note)}`),
      );
      const entry = (names: readonly string[], bytes: Uint8Array): Buffer =>
        archiveEntry({ name: [folder, ...names.map(fileName)].join('/'), owner: '', bytes });
      const summary = { takenAt, release: releaseVersion(), commit: releaseCommit(), notes };
      const entries = subjects.flatMap(({ ID, name }, at) =>
        Object.entries(reports[at]!.files).map(([file, content]) =>
          entry([`${name.slice(0, 24)}-${ID}`, file], gunzipSync(Buffer.from(content, 'base64'))),
        ),
      );
      if (entries.length === 0)
        throw new CommandFailure(
          EXIT_FAILED,
          `no member gave a report, so nothing was written. Remove the cause, or send the members' logs instead.\n${notes.map(printable).join('\n')}`,
        );
      const first = entry(['summary.json'], Buffer.from(`${JSON.stringify(summary, undefined, 2)}\n`));
      await write(path, gzipSync(Buffer.concat([first, ...entries, ARCHIVE_END])), 'w');
      const advice = `Wrote ${path}. It shows addresses and directories, so read it before you share it.`;
      return report(context, { path, notes }, [...notes.map(printable), advice]);
    } catch (error) {
      await rm(path, { force: true });
      throw error;
    }
  },
});

/** All members, and the observer that answers, if one does. */
async function subjectsOf(client: EtcdClient): Promise<readonly Subject[]> {
  const { members, header } = await client.call(RPC.memberList, {}, { isLocal: true });
  const ID = header?.member_id;
  if (ID === undefined || members.some((member) => member.ID === ID)) return members;
  return [...members, { ID, name: 'observer', clientURLs: [] }];
}

/** A witness can be asked only through another member, and a member that is cut off only at its own address. */
async function reportOf(
  client: EtcdClient,
  { ID, clientURLs }: Subject,
  profileMs: number,
): Promise<DebugReport> {
  const ask = (asked: EtcdClient) =>
    callOwn(
      asked,
      DIAGNOSTIC_CALLS,
      'report',
      { member: ID, profileMs },
      { waitMs: profileMs + REPORT_MS_MAX },
    );
  const hasFiles = ({ files }: DebugReport): boolean => Object.keys(files).length > 0;
  const relayed = await ask(client).catch((error: unknown): DebugReport => {
    if (!(error instanceof CallFailure) || error.status.code === STATUS.permissionDenied) throw error;
    return { files: {}, notes: [`It gave no report: ${callFailureText(error)}`] };
  });
  if (hasFiles(relayed)) return relayed;
  const direct = await askEach(client, await listening(client, clientURLs), ask);
  const own = direct.flatMap((asked) => (asked.kind === 'answer' ? asked.answer : [])).find(hasFiles);
  return own === undefined
    ? relayed
    : { ...own, notes: ['It answered only at its own address.', ...own.notes] };
}

/** A call would try a closed port again and again, until its timeout. */
async function listening({ options }: EtcdClient, urls: readonly string[]): Promise<Endpoint[]> {
  const tryOnce = async (endpoint: Endpoint): Promise<Endpoint[]> => {
    const socket = await dial(endpoint, { tls: options.tls, timeoutMs: options.dialTimeoutMs });
    if ('kind' in socket) return [];
    socket.destroy();
    return [endpoint];
  };
  return (await Promise.all(urls.flatMap((url) => parseEndpoint(url) ?? []).map(tryOnce))).flat();
}

/** A member's name must not lead out of the archive's folder. */
function fileName(name: string): string {
  return name.replace(/[^\w.-]|^\./g, '_');
}

async function write(path: string, content: string | Uint8Array, flag: string): Promise<void> {
  await writeFile(path, content, { flag, mode: 0o600 }).catch(({ message }: Error) => {
    throw new CommandFailure(
      EXIT_FAILED,
      `cannot write ${path} (${message}): name a new file in a folder that you may write to`,
    );
  });
}
