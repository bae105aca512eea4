/** Asks a member's running PostgreSQL how well it can serve the user's databases, and what its operator should know. */

import type { MemberId } from '@synod/consensus';
import { QUESTION_MS } from '@synod/coordination/postgres/limits.ts';
import { otherVoters } from '@synod/coordination/postgres/roles/role-ports.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { HostDisk } from '../../../base/disk/disk-api.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { WalArchive } from '../log/archive.ts';
import { type BuildFacts, currentBuild } from '../server/builds.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { GROUP_NAME, loadsPglogical, MEMBER_NAME, type PostgresSettings } from '../settings/settings.ts';
import { SQL_STATE, SqlFailure } from '../wire/messages.ts';
import type { CheckedVoter, DatabaseCheckReport } from './check-report.ts';
import { copiedMapFindings } from './copied-maps.ts';
import { type ListedDatabase, listDatabases, visit } from './databases.ts';
import { FailingSubscriptions, pglogicalFindings } from './failing-subscriptions.ts';
import { alteredSystemFindings, idleSettingFindings } from './idle-settings.ts';
import { lackFindings, misfitAmong } from './lacks.ts';
import { COMPARE_MS, LACKS_MAX, LOOK_MS, RECOUNT } from './limits.ts';
import { NeedTrials } from './need-trials.ts';
import { oldestIds, oldIdFindings } from './old-ids.ts';
import { Recount } from './recount.ts';

const CROWDED_OUT = warning(
  'the member cannot check the databases, because all replication connections are in use.',
  'Raise `max_wal_senders` in `--postgres-settings`.',
);

type CheckParts = Parameters<typeof otherVoters>[0] & {
  readonly archive: WalArchive;
  readonly disk: HostDisk;
  readonly log: Log;
  readonly settings: PostgresSettings;
  readonly peers: { report(member: MemberId, timeoutMs: number): Promise<CheckedVoter | undefined> };
};

/** One run of the server in one role. */
interface Stint {
  readonly server: ServerProcess;
  readonly role: 'standby' | 'primary';
  readonly subscriptions: FailingSubscriptions;
  readonly recount: Recount | undefined;
  /** By job: when it last began. Infinite while it runs. */
  readonly begunAtMs: Map<string, number>;
  /** The other voters that have answered. */
  voters: readonly CheckedVoter[];
  /** The last look got no connection. */
  isCrowdedOut?: boolean;
  /** Undefined before the first look. */
  seen?: {
    readonly databases: readonly ListedDatabase[];
    readonly transactionIdAge: number;
    readonly build: BuildFacts;
    readonly findings: readonly HealthFinding[];
  };
}

export class DatabaseChecks {
  private readonly parts: CheckParts;
  private readonly trials: NeedTrials;
  private stint: Stint | undefined;

  constructor(parts: CheckParts) {
    this.parts = parts;
    this.trials = new NeedTrials(() => parts.archive.state);
  }

  /** Why another voter would serve the databases better. */
  get misfit(): string | undefined {
    const { stint, trials } = this;
    if (!stint?.server.isRunning || trials.lacks.length === 0) return undefined;
    return misfitAmong(stint.voters, { lacks: trials.lacks, role: stint.role });
  }

  /** Call it regularly. It never throws or waits. */
  watch(server: ServerProcess, role: 'standby' | 'primary'): void {
    if (this.stint?.server !== server || this.stint.role !== role) this.stint = this.begin(server, role);
    const { stint, trials } = this;
    const { seen, recount } = stint;
    this.every(stint, 'compare the members', trials.lacks.length > 0 ? COMPARE_MS : LOOK_MS, () =>
      this.compare(stint),
    );
    // A change of the primary needs the machine.
    if (this.parts.archive.state.phase !== 'serving') return;
    this.every(stint, 'look at the databases', LOOK_MS, () => this.look(stint));
    if (seen === undefined) return;
    this.every(stint, 'try the databases', 0, () => trials.step(server, role));
    if (recount !== undefined) this.every(stint, 'count dead rows', 0, () => recount.step(seen.databases));
  }

  report(): DatabaseCheckReport & { readonly build?: BuildFacts } {
    const { stint, trials } = this;
    if (!stint?.server.isRunning) return {};
    const { role, voters, seen } = stint;
    const { lacks, proven } = trials;
    return {
      misfit: this.misfit,
      needs: {
        lacks: lacks
          .slice(0, LACKS_MAX.reported)
          .map(({ key, database }) => ({ key, database: database.oid })),
        proven,
      },
      findings: [
        ...lackFindings(voters, { lacks, role }),
        ...(role === 'primary' && voters.length > 0 ? copiedMapFindings(trials.withCopiedMaps) : []),
        ...(seen?.findings ?? []),
        ...(stint.isCrowdedOut ? [CROWDED_OUT] : []),
      ],
      ...(seen && {
        transactionIdAge: seen.transactionIdAge,
        build: seen.build,
      }),
    };
  }

  private begin(server: ServerProcess, role: Stint['role']): Stint {
    const { archive, disk, log } = this.parts;
    const mayWrite = (): boolean =>
      archive.state.phase === 'serving' &&
      performance.now() - server.refusedEndAtMs > RECOUNT.refusedEndMs &&
      disk.shortage(GROUP_NAME) === undefined &&
      (this.stint?.seen?.transactionIdAge ?? 0) < RECOUNT.idAgeMax;
    const recount = role === 'primary' ? new Recount(server, { log, mayWrite }) : undefined;
    return {
      server,
      role,
      subscriptions: new FailingSubscriptions(),
      recount,
      begunAtMs: new Map(),
      voters: [],
    };
  }

  /** A server that stops or is busy fails any of these jobs. The supervisor notices a broken one by itself. */
  private every(stint: Stint, job: string, everyMs: number, work: () => Promise<void>): void {
    const { begunAtMs } = stint;
    const nowMs = performance.now();
    if (nowMs - (begunAtMs.get(job) ?? Number.NEGATIVE_INFINITY) < everyMs) return;
    begunAtMs.set(job, Number.POSITIVE_INFINITY);
    void work()
      .catch((error: Error) => {
        stint.isCrowdedOut ||= error instanceof SqlFailure && error.code === SQL_STATE.tooManyConnections;
        this.parts.log.debug(`could not ${job} of PostgreSQL: ${error.message}`);
      })
      .finally(() => begunAtMs.set(job, nowMs));
  }

  private async compare(stint: Stint): Promise<void> {
    const { parts } = this;
    const reports = await Promise.all(otherVoters(parts).map((id) => parts.peers.report(id, QUESTION_MS)));
    const before = this.misfit;
    stint.voters = reports.filter((report) => report !== undefined);
    this.trials.hear(stint.voters.flatMap(({ needs }) => needs?.lacks ?? []));
    if (before === undefined && this.misfit !== undefined)
      parts.log.warn(`prefers another member as PostgreSQL's primary, because ${this.misfit}`);
  }

  private async look(stint: Stint): Promise<void> {
    const { server, role, subscriptions } = stint;
    const { parameters } = this.parts.settings;
    await visit(server, { startupName: MEMBER_NAME }, async (connection) => {
      const databases = await listDatabases(connection);
      const ids = await oldestIds(connection);
      const findings = [
        ...(role === 'primary' ? await oldIdFindings(connection, ids) : []),
        ...(role === 'primary' ? await subscriptions.findings(connection) : []),
        ...(role === 'primary' && loadsPglogical(parameters) ? await pglogicalFindings(connection) : []),
        ...idleSettingFindings(parameters, server.capacities),
        ...(await alteredSystemFindings(connection)),
      ];
      const build = await currentBuild(server.directory.programs);
      this.trials.know(databases);
      stint.seen = { databases, transactionIdAge: ids[0]?.age ?? 0, build, findings };
      stint.isCrowdedOut = false;
    });
  }
}
