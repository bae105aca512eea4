/** The program of one scheduled backup: it writes the backup, verifies it and prunes the target. */

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';
import { passphrasesIn } from '../../../base/flags/passphrase-file.ts';
import { CallChannel, type ChannelLetter } from '../../../engine/threads/call-channel.ts';
import type { BackupPlan } from '../../../host/member-config.ts';
import { BackupProblem, EMPTY_TARGET } from '../backup-problem.ts';
import { actionsOver } from '../repository/backup-feed.ts';
import { checkTarget, keptVersionsWarning } from '../repository/check-target.ts';
import { createBackup } from '../repository/create-backup.ts';
import { gapsAfter, spansOf } from '../repository/kept-logs.ts';
import { pruneAfter } from '../repository/prune.ts';
import { BackupRepository, EmptyTarget } from '../repository/repository.ts';
import { parseRetention } from '../repository/retention.ts';
import type { BackupTarget } from '../targets/backup-target.ts';
import { openTarget } from '../targets/open-target.ts';
import type { BackupJob, BackupOutcome, CallsOfBackupWorker, CallsOfSchedule } from './backup-process.ts';

const interruption = new AbortController();
const schedule = new CallChannel<CallsOfSchedule>({
  served: { run, interrupt: () => interruption.abort() } satisfies CallsOfBackupWorker,
  errorClasses: [],
  post: (letters) => process.send!(letters, undefined, {}, () => {}),
});

process.title = 'synod backup';
try {
  // This process shares the machine with its member.
  setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  // When the memory runs out, Linux would kill the largest process, which is the member.
  if (process.platform === 'linux') writeFileSync('/proc/self/oom_score_adj', '1000');
} catch {
  // A sandbox may forbid it. The backup matters more than its priority.
}
process.on('message', (letters: ChannelLetter[]) => schedule.receive(letters));
// A terminal and some service managers signal all processes of a member.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
// An orderly exit would wait for a hanging mount.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));

async function run(job: BackupJob): Promise<BackupOutcome> {
  const { plan, temporaryDirectory, lastCheck } = job;
  const repository = await openRepository(job);
  const missingId = missingIn(await repository.ids(), job);
  const { lostDescription } = repository;
  const troubles = lostDescription
    ? [`The last backup had to repair the target: ${lostDescription.message}`]
    : [];
  const summary = await createBackup({
    repository,
    member: actionsOver(schedule.remote.act),
    isScheduled: true,
    // One lost file must not leave everything else without backups. Such a backup counts as failed.
    allowsGaps: true,
    damaged: lastCheck.damaged,
    temporaryDirectory,
    progress: schedule.tell.progress,
    warn: (text, { isCertain }) => (isCertain ? troubles.push(text) : schedule.tell.log(text)),
    interrupted: interruption.signal,
  });
  const { id, bytes, writtenBytes } = summary;
  const note = (what: string) => (error: Error) => void troubles.push(`${what}: ${error.message}`);
  schedule.tell.progress({ doing: 'verifying', share: 1, bytes, writtenBytes });
  const share = plan.intervalMs / plan.verifyPeriodMs;
  const check =
    plan.verifyPeriodMs === 0
      ? undefined
      : await checkTarget(repository, { id, share, last: lastCheck }).catch(
          note('The last backup could not be verified'),
        );
  let spans: BackupOutcome['spans'];
  // A backup that may be damaged must not displace a sound one.
  if (plan.verifyPeriodMs === 0 || check?.verifiedId === id) {
    const manifest = await repository.manifest(id);
    spans = spansOf(manifest.parts);
    troubles.push(...gapsAfter(job.saved ?? [], manifest));
    const pruned = await pruneAfter(repository, summary, parseRetention(plan.retention)).catch(
      note('Old backups could not be removed'),
    );
    if (pruned?.hindrance) schedule.tell.log(`not all old backups are removed: ${pruned.hindrance}`);
  }
  const hit = await keptVersionsWarning(repository).catch(note('The target could not be checked'));
  if (hit !== undefined) troubles.push(hit);
  return { summary, missingId, check, troubles, spans, keyWarning: await repository.keyWarning() };
}

function missingIn(ids: readonly string[], { expectedIds, lastId }: BackupJob): string | undefined {
  // A leader may have pruned the expected backup, and died before it recorded its own.
  const hasSuccessor = (ids.at(-1) ?? '') > lastId;
  return hasSuccessor || expectedIds.some((id) => ids.includes(id)) ? undefined : expectedIds.at(-1);
}

async function openRepository({ plan, mayCreate }: BackupJob): Promise<BackupRepository> {
  const target = watched(openTarget(plan.target, process.env));
  return await BackupRepository.open(target, passphrasesOf(plan), { creates: mayCreate }).catch((error) => {
    if (!(error instanceof EmptyTarget)) throw error;
    throw new BackupProblem(
      `${plan.target} ${EMPTY_TARGET}. Mount it again. To start afresh, run \`synod backup create\` for this target on this member`,
    );
  });
}

/** The key file may have changed since the member started. It may also have been a pipe. */
function passphrasesOf({ keyFile, passphrases }: BackupPlan): readonly string[] {
  if (passphrases.length > 0 && !statSync(keyFile, { throwIfNoEntry: false })?.isFile()) return passphrases;
  return passphrasesIn(
    { text: keyFile, origin: '--backup-key-file' },
    { readFile: readFileSync, workingDirectory: '' },
  );
}

/** The member hears of each request first, because a hanging mount can block this whole process. */
function watched(target: BackupTarget): BackupTarget {
  async function watch<Result>(request: () => Promise<Result>): Promise<Result> {
    const number = await schedule.remote.beginRequest();
    return await request().finally(() => schedule.tell.endRequest(number));
  }
  return {
    address: target.address,
    keepFree: (space) => target.keepFree?.(space),
    list: (folder) => watch(() => target.list(folder)),
    hasVersions: () => target.hasVersions?.() === true,
    keepsWrites: () => target.keepsWrites?.() === true,
    keptVersions: (folder) => watch(async () => target.keptVersions?.(folder)),
    retentionOf: (path) => watch(async () => target.retentionOf?.(path)),
    retain: (path, retention) => watch(async () => target.retain?.(path, retention)),
    read: (path, span, version) => watch(() => target.read(path, span, version)),
    write: (path, bytes) => watch(() => target.write(path, bytes)),
    remove: (path) => watch(() => target.remove(path)),
  };
}
