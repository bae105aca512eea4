/** Offers the heaviest clients and the report for a bug to commands and other members. The code loads when one first asks. */

import { askAll, question } from '@synod/coordination/control/questions.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { LoadTables } from '../../base/admission/lanes.ts';
import type { RecentLog } from '../../base/log/recent-log.ts';
import { answerOrNothing } from '../../host/answer-or-nothing.ts';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { OwnCallError } from '../../host/own-calls.ts';
import { type DebugReport, DIAGNOSTIC_CALLS, PROFILE_MS_MAX, REPORT_MS_MAX } from './declared-calls.ts';
import type { LargestPrefixes } from './largest-prefixes.ts';
import type { DiagnosedWorker } from './own-report.ts';

/** One for each thread that answers. */
const LOAD_TABLES = question<null, LoadTables[]>('load-tables', 2_000);
/** The input is the length of the profile, by which the timeout grows. */
const DEBUG_REPORT = question<number, DebugReport>('debug-report', REPORT_MS_MAX);
const WORKER_LOAD_MS = 1_500;

export function serveDiagnostics(host: Host, log: RecentLog, workers: readonly DiagnosedWorker[]): void {
  const { members, service } = host;
  let prefixes: LargestPrefixes | undefined;
  members.serve(LOAD_TABLES, async () => {
    const ofWorkers = workers.map(
      async ({ remote }) => (await answerOrNothing(remote.loads(), WORKER_LOAD_MS)) ?? [],
    );
    return (await Promise.all([host.loads.tables(), ...ofWorkers])).flat();
  });
  members.serve(DEBUG_REPORT, async (profileMs) =>
    (await import('./own-report.ts')).ownReport({ host, log, workers }, profileMs),
  );
  host.calls.serve(DIAGNOSTIC_CALLS, () => ({
    async heaviest() {
      const [{ LargestPrefixes }, { summedTables }] = await Promise.all([
        import('./largest-prefixes.ts'),
        import('./summed-tables.ts'),
      ]);
      prefixes ??= new LargestPrefixes(host);
      const listed = await membersOf(service);
      const asked = host.config.observe === undefined ? listed : [...listed, { id: service.memberId }];
      const [answers, largest] = await Promise.all([
        askAll(host, asked, LOAD_TABLES, null),
        prefixes.recent(),
      ]);
      return {
        ...summedTables([...answers.values()].flat()),
        prefixes: largest,
        missing: listed.filter(({ id }) => !answers.has(id)).map(({ id, name }) => name || id),
      };
    },
    async report({ member, profileMs }) {
      if (
        !/^[\da-f]{16}$/.test(member) ||
        !Number.isInteger(profileMs) ||
        profileMs < 0 ||
        profileMs > PROFILE_MS_MAX
      )
        throw new OwnCallError(
          STATUS.invalidArgument,
          `the call needs an id of 16 hex digits as \`member\`, and 0 to ${PROFILE_MS_MAX} as \`profileMs\``,
        );
      const lacking = (why: string): DebugReport => ({ files: {}, notes: [`It gave no report: ${why}.`] });
      if (!host.reaches(member)) return lacking(`${host.config.name} has no link to it`);
      return await members
        .ask(member, { ...DEBUG_REPORT, timeoutMs: DEBUG_REPORT.timeoutMs + profileMs }, profileMs)
        .catch(({ message }: Error) => lacking(message));
    },
  }));
}
