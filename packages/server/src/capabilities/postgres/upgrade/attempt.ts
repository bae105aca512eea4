/** One attempt of a primary to upgrade the database, from the checks to the deciding entry (PG15). */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf, type WalCommand, type WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import { segmentName, segmentStart } from '@synod/coordination/postgres/log/positions.ts';
import { seedLog } from '../roles/founding.ts';
import type { Primary } from '../roles/primary.ts';
import type { RoleParts } from '../roles/role-parts.ts';
import type { RunningUpgrade, UpgradeOrder, UpgradeProgress } from '../roles/upgrade-terms.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { mendDatabases, refuseReplication, surveyDatabases } from './databases.ts';
import { DECISION_BYTES_MAX } from './limits.ts';
import { checkMembers, defaultMajor, meetMembers, type UpgradeRouter } from './member-checks.ts';
import { checkFiles, rehearseSchema, upgradeFiles } from './pg-upgrade.ts';
import { Workbench } from './workbench.ts';

interface ServingPrimary {
  readonly primary: Primary;
  readonly server: ServerProcess;
}

export class UpgradeAttempt implements RunningUpgrade {
  readonly order: UpgradeOrder;
  readonly progress: UpgradeProgress;
  readonly ended: Promise<void>;
  private readonly router: UpgradeRouter;
  private readonly parts: RoleParts;
  private readonly serving: ServingPrimary;
  private readonly aborting = new AbortController();
  private readonly aborted = once(this.aborting.signal, 'abort');
  /** Only moves forward. */
  private stage: 'checking' | 'ready' | 'stopped' = 'checking';

  /** @param names of the members, by their ids */
  constructor(
    router: UpgradeRouter,
    serving: ServingPrimary,
    order: UpgradeOrder,
    names: Readonly<Record<string, string>>,
  ) {
    this.router = router;
    this.parts = router.supervisor.parts;
    this.serving = serving;
    this.order = order;
    this.progress = {
      id: randomUUID(),
      member: this.parts.self,
      reign: serving.primary.reign.number,
      fromMajor: databaseOf(this.parts.archive.state).major,
      lines: [],
    };
    const timer = setInterval(() => this.watch(), WATCH_MS);
    this.ended = this.run(names)
      .then(
        () => ({}),
        (error) => {
          const failure: string = (this.aborting.signal.reason ?? error).message;
          this.parts.log.warn(`gives up the upgrade of PostgreSQL: ${failure}`);
          return { failure };
        },
      )
      .then((ending) => {
        clearInterval(timer);
        this.progress.ending = ending;
      });
  }

  awaitsStopOf(primary: object): boolean {
    return this.stage === 'ready' && primary === this.serving.primary && !this.aborting.signal.aborted;
  }

  proceed(): Promise<void> {
    this.stage = 'stopped';
    this.parts.changes.notify();
    return this.ended;
  }

  abort(reason: string): void {
    this.aborting.abort(new Error(reason));
    if (this.stage === 'stopped') this.serving.primary.reign.end();
  }

  private watch(): void {
    const { supervisor } = this.router;
    const { primary } = this.serving;
    if (this.parts.stopped.aborted || supervisor.report().isStopping)
      this.abort('The primary was stopped. Run the command again');
    else if (this.stage === 'stopped' ? !primary.reign.isCurrent : supervisor.primary !== primary)
      this.abort('The primary has changed or restarted. Run the command again');
  }

  private async run(names: Readonly<Record<string, string>>): Promise<void> {
    const { router, parts, order, say } = this;
    const { server } = this.serving;
    const { signal } = this.aborting;
    const { fromMajor } = this.progress;
    if (order.major === fromMajor) return say(`The database has PostgreSQL ${fromMajor} already.`);
    const members = await this.unlessAborted(meetMembers(router, names));
    const major = order.major ?? defaultMajor(fromMajor, members);
    if (major < fromMajor)
      throw new Error(`There is no way back to PostgreSQL ${major}, except by a dump or a backup`);
    if (major === fromMajor)
      return say(
        `The database has PostgreSQL ${major}, and no member knows a later version. To upgrade, install one, and add it to --postgres-bin where that is set.`,
      );
    say(`Checking PostgreSQL ${major} at every member.`);
    await refuseReplication(server);
    const survey = await this.unlessAborted(surveyDatabases(server));
    const programs = await this.unlessAborted(checkMembers(router, members, { major, survey }));
    await Workbench.use(parts, programs, signal, async (bench) => {
      say('Running the checks of pg_upgrade.');
      await checkFiles(bench);
      if (order.rehearses) {
        say(`Loading the schema into an empty PostgreSQL ${major}.`);
        await Workbench.use(parts, programs, signal, rehearseSchema);
      }
      if (order.isCheck)
        return say(
          `All checks have passed for the upgrade from ${fromMajor} to ${major}. Run "synod backup create" just before it.`,
        );
      await refuseReplication(server);
      await this.upgrade(bench);
    });
  }

  private async upgrade(bench: Workbench): Promise<void> {
    const { archive, changes } = this.parts;
    this.say('Stopping the primary. The main address is closed from here on.');
    this.stage = 'ready';
    changes.notify();
    await this.until(() => this.stage === 'stopped');
    if (archive.state.slots?.list.length)
      throw new Error('A logical slot was created after the checks. Drop it');
    await this.enter('upgrading', { kind: 'freeze', lsn: this.serving.primary.reign.proposedLsn });
    this.say('Running pg_upgrade.');
    await upgradeFiles(bench);
    await bench.withServer(async (server) => {
      await refuseReplication(server);
      await mendDatabases(bench, server, this.say);
      await this.decide(server);
    });
  }

  private async decide(server: ServerProcess): Promise<void> {
    const { state } = this.parts.archive;
    const { isRestored, initialPassword, capacities } = databaseOf(state);
    this.say(
      'Copying the upgraded database to the members. It is compressed first, which takes the longest.',
    );
    const { base, database } = await seedLog(server, this.serving.primary.reign, {
      isRestored,
      initialPassword,
    });
    const lsn = segmentStart(base.startLsn);
    if (base.endLsn - lsn > DECISION_BYTES_MAX || lsn <= state.endLsn)
      throw new Error(
        'The upgraded server has written unexpected WAL. Try again without shared_preload_libraries',
      );
    const segment = join(server.directory.data, 'pg_wal', segmentName(base.timeline, lsn));
    const wal = await buffer(createReadStream(segment, { end: base.endLsn - lsn - 1 }));
    await this.enter('upgraded', { kind: 'upgrade', database: { ...database, capacities }, base, lsn }, wal);
    this.parts.log.info(`has upgraded the database to PostgreSQL ${database.major}`);
  }

  private enter(phase: WalLogState['phase'], command: WalCommand, bytes?: Uint8Array): Promise<void> {
    const isAccepted = (): boolean => this.parts.archive.state.phase === phase;
    this.aborting.signal.throwIfAborted();
    this.serving.primary.reign.propose(command, isAccepted, bytes);
    return this.until(isAccepted);
  }

  private async until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      this.aborting.signal.throwIfAborted();
      await this.parts.changes.next(WATCH_MS);
    }
  }

  private unlessAborted<Result>(work: Promise<Result>): Promise<Result> {
    return Promise.race([work, this.aborted.then(() => Promise.reject(this.aborting.signal.reason))]);
  }

  private readonly say = (line: string): void => {
    this.progress.lines.push(line);
    this.parts.log.info(`upgrade of PostgreSQL: ${line}`);
  };
}
