/** Finds out whether every member could run the upgraded database. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { MemberId } from '@synod/consensus';
import { STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import type { PeerAnswer, PostgresPeerRequest, PostgresReport } from '../roles/peers.ts';
import type { RoleParts } from '../roles/role-parts.ts';
import type { Supervisor } from '../roles/supervisor.ts';
import type { DatabaseSurvey, UpgradeNeeds } from '../roles/upgrade-terms.ts';
import { PLATFORM, without } from '../server/builds.ts';
import { findPrograms, type PostgresPrograms } from '../server/programs.ts';
import { quoted } from '../server/server-directory.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import { TRIAL_MS } from './limits.ts';
import { Workbench } from './workbench.ts';

export interface UpgradeRouter {
  readonly supervisor: Supervisor;
  /** Also answers for this member. */
  ask<Asked extends Extract<PostgresPeerRequest, { kind: 'report' | 'upgrade' }>>(
    member: MemberId,
    question: Asked,
    timeoutMs: number,
  ): Promise<PeerAnswer<Asked>>;
}

const OLD_TOOLS = ['pg_ctl', 'pg_controldata', 'pg_resetwal'];
const NEW_TOOLS = ['pg_upgrade', ...OLD_TOOLS, 'pg_dump', 'pg_dumpall', 'pg_restore', 'psql', 'vacuumdb'];
const HOW_TO_INSTALL =
  'Install it beside the old version. If the member has --postgres-bin, restart it with --postgres-bin NEW:OLD';

interface CheckedMember {
  readonly id: MemberId;
  readonly name: string;
  readonly report: PostgresReport;
  /** Undefined for a witness. */
  readonly majors: readonly number[] | undefined;
}

/** At the primary. Rejects unless all members of the group are well. */
export function meetMembers(
  router: UpgradeRouter,
  names: Readonly<Record<string, string>>,
): Promise<CheckedMember[]> {
  const { voters, learners } = router.supervisor.parts.replica.status().membership;
  const members = [...voters, ...learners].map((id) => ({ id, name: names[id] ?? id }));
  return forAll(members, async ({ id, name }) => {
    const report = await router.ask(id, { kind: 'report' }, STALL_MS).catch(() => {
      throw new Error('it does not answer. Start it, or remove it from the cluster');
    });
    if (report.role === 'witness') return { id, name, report, majors: undefined };
    if (report.problem !== undefined || (report.role !== 'standby' && report.role !== 'primary'))
      throw new Error(
        `${report.problem ?? `its PostgreSQL is ${report.role}`}. Wait until "synod health" passes`,
      );
    const majors = await router.ask(id, { kind: 'upgrade', about: 'majors' }, STALL_MS);
    return { id, name, report, majors };
  });
}

/** The latest version that all members have. If that is the current one, the latest that any has: the checks then say who lacks it. */
export function defaultMajor(current: number, members: readonly Pick<CheckedMember, 'majors'>[]): number {
  const later = members.flatMap(({ majors = [] }) => majors).filter((major) => major > current);
  const common = later.filter((major) => members.every(({ majors }) => majors?.includes(major) ?? true));
  return Math.max(current, ...(common.length > 0 ? common : later));
}

/** At the primary. Resolves to its own new programs, or rejects with what each member lacks. */
export async function checkMembers(
  router: UpgradeRouter,
  members: readonly CheckedMember[],
  { major, survey }: { major: number; survey: DatabaseSurvey },
): Promise<PostgresPrograms> {
  const { settings, archive, directory, disk, self } = router.supervisor.parts;
  await forAll(members, async ({ id, majors, report }) => {
    if (majors?.includes(major) === false)
      throw new Error(`it has no PostgreSQL ${major}. ${HOW_TO_INSTALL}`);
    // A copy is compressed, so this is an upper bound. The primary has it twice.
    const neededBytes = survey.bytes * (id === self ? 2 : 1) + disk.figures(GROUP_NAME).floorBytes;
    if (report.freeBytes < neededBytes)
      throw new Error(
        `its disk has no room for the upgraded copy. Free ${Math.ceil((neededBytes - report.freeBytes) / 2 ** 20)} MiB`,
      );
  });
  const { features = directory.programs.features } = databaseOf(archive.state);
  const programs = await findPrograms(settings, { major, platform: PLATFORM, features }).catch(
    async (error) => {
      // A build without the tools is of no use, whatever else it lacks.
      needTools(await findPrograms(settings, { major, platform: PLATFORM, features: [] }), NEW_TOOLS);
      throw error;
    },
  );
  needTools(directory.programs, OLD_TOOLS);
  needTools(programs, NEW_TOOLS);
  const needs = { ...survey, major, platform: PLATFORM, features: programs.features };
  await forAll(
    members,
    async ({ id, majors }) => majors && router.ask(id, { kind: 'upgrade', about: 'trial', needs }, TRIAL_MS),
  );
  return programs;
}

/** At each member: starts the new version with the member's settings, and loads what the databases use. */
export async function tryVersion(parts: RoleParts, needs: UpgradeNeeds): Promise<void> {
  const programs = await findPrograms(parts.settings, needs);
  const signal = AbortSignal.any([parts.stopped, AbortSignal.timeout(TRIAL_MS)]);
  const lacking = await Workbench.use(parts, programs, signal, (bench) =>
    bench.withServer(async (server) => {
      const connection = await server.connect({ database: 'template1' });
      const available = await connection.query('select name from pg_available_extensions');
      const missing = without(needs.extensions, available.flat()).map((name) => `the extension ${name}`);
      for (const name of needs.libraries)
        await connection
          .query(`load E${quoted(name)}`)
          .catch(({ message }: Error) => missing.push(`a library (${message})`));
      return missing;
    }),
  );
  if (lacking.length > 0)
    throw new Error(
      `PostgreSQL ${needs.major} lacks ${lacking.join(', ')}. Install that, or drop it from the databases`,
    );
}

function needTools({ directory, major }: PostgresPrograms, tools: readonly string[]): void {
  const lacking = tools.filter((name) => !existsSync(join(directory, name)));
  if (lacking.length > 0)
    throw new Error(
      `An upgrade needs ${lacking.join(', ')} in ${directory} at the primary. npm's build has no such tools. Install PostgreSQL ${major} with its client programs from your system's packages, and name it in --postgres-bin`,
    );
}

/** Rejects with a line for each member that fails. */
async function forAll<Member extends { readonly name: string }, Result>(
  members: readonly Member[],
  work: (member: Member) => Promise<Result>,
): Promise<Result[]> {
  const results = members.map(work);
  const problems = (await Promise.allSettled(results)).flatMap((one, at) =>
    one.status === 'rejected' ? `${members[at]?.name}: ${one.reason.message}` : [],
  );
  if (problems.length > 0) throw new Error(problems.sort().join('\n'));
  return Promise.all(results);
}
