/** The checks and tools of an upgrade, in their order. `UpgradeAttempt` does its part in the log (PG15). */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { segmentName, segmentStart } from '@synod/coordination/postgres/log/positions.ts';
import { UpgradeAttempt, type UpgradeOrder } from '@synod/coordination/postgres/roles/upgrade-attempt.ts';
import { seedLog } from '../roles/founding.ts';
import type { Primary } from '../roles/primary.ts';
import { faultOf } from '../server/builds.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { mendDatabases, refuseReplication, surveyDatabases } from './databases.ts';
import { DECISION_BYTES_MAX } from './limits.ts';
import { checkMembers, defaultMajor, meetMembers, type UpgradeRouter } from './member-checks.ts';
import { checkFiles, rehearseSchema, upgradeFiles } from './pg-upgrade.ts';
import { Workbench } from './workbench.ts';

export interface UpgradeSite {
  readonly router: UpgradeRouter;
  readonly primary: Primary;
  readonly server: ServerProcess;
  /** Of the members, by their ids. */
  readonly names: Readonly<Record<string, string>>;
}

export function beginAttempt(site: UpgradeSite, order: UpgradeOrder): UpgradeAttempt {
  const aborting = new AbortController();
  return new UpgradeAttempt({
    id: randomUUID(),
    order,
    supervisor: site.router.supervisor,
    primary: site.primary,
    work: (attempt) => checkAndUpgrade(attempt, site, aborting.signal),
    abort: (reason) => aborting.abort(reason),
  });
}

async function checkAndUpgrade(
  attempt: UpgradeAttempt,
  { router, server, names }: UpgradeSite,
  signal: AbortSignal,
): Promise<void> {
  const { order, progress, say } = attempt;
  const { parts } = router.supervisor;
  const { fromMajor } = progress;
  const aborted = once(signal, 'abort');
  const unlessAborted = <Result>(work: Promise<Result>): Promise<Result> =>
    Promise.race([work, aborted.then(() => Promise.reject(signal.reason))]);
  if (order.major === fromMajor) return say(`The database has PostgreSQL ${fromMajor} already.`);
  const members = await unlessAborted(meetMembers(router, names));
  const major = order.major ?? defaultMajor(fromMajor, members);
  if (major < fromMajor)
    throw new Error(`There is no way back to PostgreSQL ${major}, except by a dump or a backup`);
  if (major === fromMajor)
    return say(
      `The database has PostgreSQL ${major}, and no member knows a later version. To upgrade, install one, and add it to --postgres-bin where that is set.`,
    );
  say(`Checking PostgreSQL ${major} at every member.`);
  await refuseReplication(server);
  const survey = await unlessAborted(surveyDatabases(server));
  const programs = await unlessAborted(checkMembers(router, members, { major, survey }));
  const fault = faultOf(programs.version);
  if (fault !== undefined) say(`Warning: ${fault}.`);
  const show = (detail: string): void => {
    progress.detail = detail;
  };
  await Workbench.use(parts, programs, signal, async (bench) => {
    say('Running the checks of pg_upgrade.');
    await checkFiles(bench, show);
    if (order.rehearses) {
      say(`Loading the schema into an empty PostgreSQL ${major}.`);
      await Workbench.use(parts, programs, signal, rehearseSchema);
    }
    if (order.isCheck)
      return say(
        `All checks have passed for the upgrade from ${fromMajor} to ${major}. Run "synod backup create" just before it.`,
      );
    await refuseReplication(server);
    say('Stopping the primary. The main address is closed from here on.');
    await attempt.freeze();
    say('Running pg_upgrade.');
    await upgradeFiles(bench, show);
    await bench.withServer(async (upgraded) => {
      await refuseReplication(upgraded);
      await mendDatabases(bench, upgraded, { say, show });
      await copyAndDecide(attempt, bench, upgraded, { bytes: survey.bytes, show });
    });
  });
}

async function copyAndDecide(
  attempt: UpgradeAttempt,
  { parts: { archive } }: Workbench,
  server: ServerProcess,
  { bytes, show }: { readonly bytes: number; readonly show: (detail: string) => void },
): Promise<void> {
  const { state } = archive;
  const { isRestored, initialPassword, capacities } = databaseOf(state);
  const mebibytes = (count: number): number => Math.ceil(count / 2 ** 20);
  attempt.say(
    'Copying the upgraded database to the members. It is compressed first, which takes the longest.',
  );
  const { base, database } = await seedLog(
    server,
    attempt.reign,
    { isRestored, initialPassword },
    {
      compressed: (count) =>
        show(`Compressed ${mebibytes(count)} of about ${mebibytes(Math.max(count, bytes))} MiB`),
      sent: (count, all) => show(`Copied ${mebibytes(count)} of ${mebibytes(all)} MiB`),
    },
  );
  const lsn = segmentStart(base.startLsn);
  if (base.endLsn - lsn > DECISION_BYTES_MAX || lsn <= state.endLsn)
    throw new Error(
      'The upgraded server has written unexpected WAL. Try again without shared_preload_libraries',
    );
  const segment = join(server.directory.data, 'pg_wal', segmentName(base.timeline, lsn));
  const wal = await buffer(createReadStream(segment, { end: base.endLsn - lsn - 1 }));
  await attempt.decide({ kind: 'upgrade', database: { ...database, capacities }, base, lsn }, wal);
}
