/** `synod postgres upgrade`: has the primary upgrade the database, and follows that through whichever member answers. */

import { QUESTION_MS, WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import type { UpgradeProgress } from '@synod/coordination/postgres/roles/upgrade-attempt.ts';
import { pollUntil, sleep } from '@synod/runtime/time/waiting.ts';
import { sayOnStderr } from '../../../terminal/process/say-on-stderr.ts';
import type { OperatorAnswer, OperatorRequest } from '../proxy/operator-requests.ts';
import type { UpgradeView } from '../roles/upgrade-terms.ts';
import { UNREACHABLE_MS } from '../upgrade/limits.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { connectAsOperator, type DatabaseUrl, type DatabaseUrlOption, databaseUrl } from './database-url.ts';

interface Options extends DatabaseUrlOption {
  readonly to?: string;
  readonly check?: boolean;
  readonly rehearsal: boolean;
}

/** A long step shows this often how far it has come. */
const DETAIL_EVERY_MS = 5_000;

export async function upgrade(options: Options): Promise<void> {
  const { to, check: isCheck = false, rehearsal: rehearses } = options;
  if (to !== undefined && !/^[1-9]\d{0,2}$/.test(to))
    throw new Error('--to must be a major version, such as 18');
  const members = new AnyMember(databaseUrl(options));
  try {
    const major = to === undefined ? undefined : Number(to);
    const attempt = await members.ask({ kind: 'upgrade', major, isCheck, rehearses });
    if (!isCheck)
      sayOnStderr(
        'Ctrl-C cancels the upgrade until it is decided. If this command ends otherwise, the upgrade goes on.',
      );
    const decided = await untilDecided(members, attempt);
    if (decided !== undefined) await untilServed(members, decided);
  } finally {
    members.close();
  }
}

/** Undefined while the attempt runs, and while its deciding entry may still be accepted. */
export function outcomeOf(
  attempt: Pick<UpgradeProgress, 'reign' | 'fromMajor'>,
  { major, reign, phase, progress }: UpgradeView,
): 'upgraded' | UpgradeProgress['ending'] {
  if (major > attempt.fromMajor) return 'upgraded';
  if (reign > attempt.reign)
    return progress?.ending ?? { failure: 'The primary has changed or restarted. Run the command again' };
  return phase === 'upgrading' ? undefined : progress?.ending;
}

/** Resolves to the new version, or to undefined if none was due. */
async function untilDecided(members: AnyMember, attempt: UpgradeProgress): Promise<number | undefined> {
  const { id, member, fromMajor } = attempt;
  let kind: 'upgradeProgress' | 'cancelUpgrade' = 'upgradeProgress';
  const cancel = (): void => {
    kind = 'cancelUpgrade';
    sayOnStderr('Cancelling. Another Ctrl-C ends this command without waiting for that.');
  };
  process.once('SIGINT', cancel);
  for (
    const shown = { lines: 0, atMs: performance.now(), beganMs: performance.now() };
    ;
    await sleep(WATCH_MS)
  ) {
    const asked: string = kind;
    const view = await members.insist({ kind, id, member });
    if (asked === kind && view.progress !== null) kind = 'upgradeProgress';
    const lines = view.progress?.lines.slice(shown.lines) ?? [];
    for (const line of lines) console.log(line);
    shown.lines += lines.length;
    const nowMs = performance.now();
    if (lines.length > 0) Object.assign(shown, { atMs: nowMs, beganMs: nowMs });
    if (nowMs - shown.atMs > DETAIL_EVERY_MS) {
      shown.atMs = nowMs;
      console.log(
        `  ${view.progress?.detail || 'Still working'} (${Math.round((nowMs - shown.beganMs) / 1000)} s)`,
      );
    }
    const outcome = outcomeOf(attempt, view);
    if (outcome === undefined) continue;
    process.off('SIGINT', cancel);
    if (outcome === 'upgraded') return view.major;
    if (outcome.failure === undefined) return undefined;
    throw new Error(`the database stays at PostgreSQL ${fromMajor} with all its data.\n${outcome.failure}`);
  }
}

/** Does not wait for a standby that is down or has a problem. */
async function untilServed(members: AnyMember, major: number): Promise<void> {
  console.log(`Decided: the database has PostgreSQL ${major}. The members unpack it.`);
  const shown = new Set<string>();
  const isServed = async () => {
    const { primary, members: all } = await members.insist({ kind: 'status' });
    const late = all.filter(({ role, version = '' }) =>
      role === 'primary' || role === 'standby' ? Number.parseInt(version, 10) !== major : role !== 'witness',
    );
    const troubles = late.flatMap(({ name, role, problem }) => {
      if (role === 'unreachable') return `${name} does not answer. It follows when it is back.`;
      return problem === undefined ? [] : `${name}: ${problem}`;
    });
    for (const line of [
      ...troubles,
      ...(primary === undefined ? [] : [`${primary} is the primary, and serves.`]),
    ]) {
      if (!shown.has(line)) console.log(line);
      shown.add(line);
    }
    return primary !== undefined && troubles.length === late.length;
  };
  await pollUntil(isServed, { everyMs: WATCH_MS });
  console.log(
    'The upgrade is complete. Run "synod backup create" now. Earlier backups need the old version’s programs.',
  );
}

/** Keeps its connection, because a member checks a password only while its PostgreSQL runs. */
class AnyMember {
  private url: DatabaseUrl;
  private connection: SqlConnection | undefined;

  constructor(url: DatabaseUrl) {
    this.url = url;
  }

  async ask<Request extends OperatorRequest>(request: Request): Promise<OperatorAnswer<Request>> {
    this.connection ??= await connectAsOperator(this.url);
    this.connection.sendJson(request);
    return this.connection.nextJson();
  }

  async insist<Request extends OperatorRequest>(request: Request): Promise<OperatorAnswer<Request>> {
    for (const deadline = performance.now() + UNREACHABLE_MS; ; await sleep(QUESTION_MS))
      try {
        return await this.ask(request);
      } catch (error) {
        const { message } = error as Error;
        if (performance.now() > deadline)
          throw new Error(
            `${message}. The upgrade may go on. Run the command again, or see "synod postgres status"`,
          );
        if (this.connection !== undefined) sayOnStderr(`synod postgres: ${message}. Connecting again.`);
        this.close();
        const { hosts } = this.url;
        this.url = { ...this.url, hosts: [...hosts.slice(1), ...hosts.slice(0, 1)] };
      }
  }

  close(): void {
    this.connection?.close();
    this.connection = undefined;
  }
}
