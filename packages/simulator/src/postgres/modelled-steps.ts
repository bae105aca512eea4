/** The model of what PostgreSQL's programs do with the files: founding, rebuilding, rewinding and upgrading. */
import type { MemberId } from '@synod/consensus';
import { POLL_MS } from '@synod/coordination/postgres/limits.ts';
import { type BaseCopy, type DatabaseFacts, databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import type { FileMarks } from '@synod/coordination/postgres/roles/role-ports.ts';
import type { ServerSteps } from '@synod/coordination/postgres/roles/server-steps.ts';
import type { UpgradeAttempt } from '@synod/coordination/postgres/roles/upgrade-attempt.ts';
import type { ModelledFiles } from './modelled-files.ts';
import {
  ModelledPrimary,
  ModelledStandby,
  recoveryOf,
  type ServerSite,
  stopIntoLog,
} from './modelled-server.ts';

export type ModelledSteps = ServerSteps<ModelledStandby, ModelledPrimary>;

const FIRST_MAJOR = 15;
const FIRST_TIMELINES = [{ id: 1, startLsn: 0 }];
const PIECE_BYTES = 64;

export function marksOf(files: ModelledFiles, pass: () => Promise<void>): FileMarks {
  const afterwards = (change: Partial<ModelledFiles>) => pass().then(() => void Object.assign(files, change));
  return {
    isTrusted: (systemId) => files.trustedFor === systemId,
    trust: (systemId) => afterwards({ trustedFor: systemId, primaryMark: undefined }),
    distrust: () => afterwards({ trustedFor: undefined, primaryMark: undefined }),
    syncData: () => afterwards({ isSynced: true }),
    markPrimary(systemId, timeline) {
      files.primaryMark = { ...timeline, systemId, pageCache: this.pageCache };
    },
    primaryMark: async () => files.primaryMark,
    get pageCache() {
      return `boot ${files.boots}`;
    },
  };
}

/** @param sourceOf the files of a member that is the primary in this reign, if it can be reached */
export function stepsAt(
  site: ServerSite,
  sourceOf: (member: MemberId, reign: number) => ModelledFiles | undefined,
): ModelledSteps {
  const { files, history, ports } = site;
  return {
    waitForPrograms: site.pass,
    hasRestored: () => false,
    found: (reign) => found(site, reign),
    prepare: site.pass,
    hasWholeSegments: async () => true,
    async rebuild() {
      const { systemId } = databaseOf(ports.archive.state);
      Object.assign(files, { harm: 'are only partly unpacked', isSynced: false });
      await site.attempt('the unpacking');
      const wal = [...history.baseCopies.get(systemId)!];
      Object.assign(files, { systemId, wal, timelines: FIRST_TIMELINES, copiedWal: [], harm: undefined });
    },
    whyNoRewind: () => undefined,
    async recover(_mark, judge, reign) {
      await site.attempt('the recovery');
      judge(recoveryOf(files));
      if (reign === undefined) files.write(files.wal.at(-1)!);
      else if (!(await stopIntoLog(site, reign))) throw new Error('the log has not taken their last WAL');
    },
    async rewind(forkLsn, { member, reign }) {
      const { harm, timelines, wal } = files;
      files.harm = 'are only partly rewound';
      await site.attempt('pg_rewind');
      const source = sourceOf(member, reign);
      if (source === undefined) throw new Error('the primary has changed');
      files.wal = wal.slice(0, forkLsn);
      files.timelines = timelines.filter(({ startLsn }) => startLsn < forkLsn);
      Object.assign(files, { harm, copiedWal: [...source.wal], isSynced: true });
      return source.wal.length;
    },
    isUnfinishedRecord: (fromLsn, endLsn) => fromLsn >= endLsn,
    startStandby: () => site.pass().then(() => new ModelledStandby(site)),
    openPrimary: (promoted, reign) => new ModelledPrimary(site, promoted, reign),
    measureDisk: async () => {},
    tend() {},
    troubles: () => ({ isBetterElsewhere: false }),
  };
}

/** The work of an upgrade. */
export async function upgrade(site: ServerSite, attempt: UpgradeAttempt): Promise<void> {
  const { files, history } = site;
  await site.attempt('the checks');
  await attempt.freeze();
  files.harm = 'were touched by pg_upgrade';
  await site.attempt('pg_upgrade');
  const lsn = files.wal.length + 1;
  const copy = await seed(site, attempt.reign, files.wal, attempt.progress.fromMajor + 1, lsn + 1);
  await attempt.decide({ kind: 'upgrade', ...copy, lsn }, Uint8Array.of(history.newWriter()));
}

async function found(site: ServerSite, reign: Reign): Promise<void> {
  await site.attempt('initdb');
  const wal = [site.history.newWriter()];
  const copy = await seed(site, reign, wal, FIRST_MAJOR, wal.length);
  reign.propose({ kind: 'found', ...copy, lsn: 0 }, ({ database }) => database !== undefined);
  await site.pass();
  reign.proposeWal({ kind: 'wal', lsn: 0 }, Uint8Array.from(wal));
  for (; reign.acceptedLsn < wal.length; reign.check()) await site.ports.changes.next(POLL_MS);
}

async function seed(
  site: ServerSite,
  reign: Reign,
  wal: readonly number[],
  major: number,
  foundedLsn: number,
): Promise<{ base: BaseCopy; database: DatabaseFacts }> {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < wal.length; at += PIECE_BYTES) {
      yield Uint8Array.from(wal.slice(at, at + PIECE_BYTES));
      await site.pass();
    }
  }
  await reign.seed(pieces());
  return {
    base: { bytes: wal.length, timeline: 1, startLsn: 0, endLsn: foundedLsn, takenAtMs: 0 },
    database: {
      founding: reign.number,
      systemId: `of reign ${reign.number}`,
      major,
      platform: 'simulated',
      foundedLsn,
      isRestored: false,
      capacities: {},
      timelines: FIRST_TIMELINES,
    },
  };
}
