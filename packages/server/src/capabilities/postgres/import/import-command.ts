/** `synod postgres import`: reads from both sides how far the import has come, and goes on from there. See docs/operate/postgres-import.md. */
import { randomBytes } from 'node:crypto';
import { bytesText } from '@synod/dashboard/text/quantities.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { EXIT_INTERRUPTED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { sayOnStderr } from '../../../terminal/process/say-on-stderr.ts';
import { type DatabaseUrlOption, databaseUrl, foreignUrl } from '../commands/database-url.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { cancel } from './cancel.ts';
import { check } from './checks.ts';
import { ClientPrograms } from './client-programs.ts';
import { copyRoles, createCopy } from './definitions.ts';
import { howToReopen, liftFence } from './fence.ts';
import { conclude, finish, openCopy } from './finish.ts';
import { PROGRESS_MS, RECOVERY_MS } from './limits.ts';
import { type CopyState, type ImportPlan, Sides, stateAt } from './sides.ts';
import { catchUp, subscribe } from './subscription.ts';

interface Options extends DatabaseUrlOption {
  readonly check?: boolean;
  readonly finish?: boolean;
  readonly cancel?: boolean;
  readonly database?: string;
  readonly sourceForMembers?: string;
  readonly longPause?: boolean;
  readonly schemaChanged?: boolean;
  readonly fast?: boolean;
}

const NAME_BYTES_MAX = 63;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export async function importDatabase(source: string, options: Options): Promise<number> {
  const plan = planOf(source, options);
  let sides = new Sides(plan);
  let isInterrupted = false;
  const interrupt = (): void => {
    isInterrupted = true;
    sides.close();
  };
  for (const signal of SIGNALS) process.once(signal, interrupt);
  for (let mayBegin = !options.finish; !isInterrupted; mayBegin &&= sides.state === undefined) {
    sides = new Sides(plan);
    try {
      await (options.cancel ? cancel(sides) : advance(sides, options, mayBegin));
      return EXIT_OK;
    } catch (error) {
      const hasLostCluster = !isInterrupted && !options.cancel && (await sides.hasLostCluster());
      sides.close();
      if (sides.hasFenced) await endPause(plan);
      if (isInterrupted) break;
      if (!hasLostCluster) throw error;
      sayOnStderr('synod postgres: the connection to the cluster has ended. Connecting again.');
      await untilClusterAnswers(plan, () => isInterrupted);
    } finally {
      sides.close();
    }
  }
  sayOnStderr('Interrupted. An import that has begun goes on. Run the command again, or pass --cancel.');
  return EXIT_INTERRUPTED;
}

function planOf(source: string, options: Options): ImportPlan {
  const { database, sourceForMembers } = options;
  const sourceUrl = foreignUrl(source, process.env['SOURCE_PGPASSWORD'] ?? '');
  const publisherUrl =
    sourceForMembers === undefined ? sourceUrl : foreignUrl(sourceForMembers, sourceUrl.password ?? '');
  if (sourceUrl.hosts.length > 1 || publisherUrl.hosts.length > 1)
    throw new Error('the source’s URL must name one host, its primary');
  if (database === '' || Buffer.byteLength(database ?? '') > NAME_BYTES_MAX)
    throw new Error(`--database must have 1 to ${NAME_BYTES_MAX} bytes`);
  const choices = {
    acceptsLongPause: options.longPause === true,
    acceptsSchema: options.schemaChanged === true,
    isFast: options.fast === true,
  };
  return { sourceUrl, publisherUrl, clusterUrl: databaseUrl(options), database, ...choices };
}

/** @param mayBegin false once this command has seen the import, which another command may cancel */
async function advance(sides: Sides, options: Options, mayBegin: boolean): Promise<void> {
  await sides.connectSource();
  if (!options.check) {
    await sides.lock();
    // A command was killed in the pause.
    if (sides.state?.phase === 'pausing') await liftFence(sides);
  }
  await sides.connectCluster();
  const { state, database } = sides;
  if (database !== (options.database ?? database))
    throw new Error(`the source is being imported as ${database}. Leave out --database, or pass --cancel`);
  if (options.check)
    return state === undefined
      ? check(sides)
      : sides.say('The import has begun. Leave out --check to see how far it is.');
  if (state === undefined && !mayBegin)
    throw new Error('the source has no import. Begin one without --finish');
  if (state?.phase === 'cut') return resumeAfterCut(sides);
  const copy = await begin(sides);
  if (options.finish) return finish(sides, copy);
  await sides.unlock();
  sides.say(
    `The cluster follows the source into the database ${sides.copyUrl.database}, also without this command.`,
  );
  const lag = bytesText(await catchUp(sides, copy));
  sides.say(`The copy has caught up. The lag is ${lag}. Pass --finish to move the writers.`);
}

/** Does the steps that are not done yet. */
async function begin(sides: Sides): Promise<SqlConnection> {
  let copy = await sides.connectCopy();
  const copied = copy && (await stateAt<CopyState>(copy));
  if (copied !== undefined && copied.id !== sides.state?.id)
    throw new Error(
      `the cluster has a copy of ${sides.database} from another or an earlier import, of ${copied.source}. Pass --cancel with that source, or choose another name with --database`,
    );
  if (copy === undefined || copied === undefined) {
    if (sides.state?.subscription !== undefined)
      throw new Error(
        'the source has an import whose copy this cluster lacks. Name the right cluster, or pass --cancel',
      );
    copy?.close();
    await check(sides);
    if (sides.state === undefined)
      await sides.record({
        id: randomBytes(8).toString('hex'),
        database: sides.database,
        phase: 'following',
      });
    const programs = await ClientPrograms.find(sides);
    await copyRoles(sides, programs);
    sides.say('Copying the schema.');
    copy = await createCopy(sides, programs);
  }
  await subscribe(sides, copy);
  return copy;
}

async function resumeAfterCut(sides: Sides): Promise<void> {
  const copy = await sides.connectCopy();
  const id = copy && (await stateAt<CopyState>(copy))?.id;
  if (copy !== undefined && (id === undefined || id === sides.begun.id)) await openCopy(sides, copy);
  else if (!(await sides.hasDatabase(sides.database)))
    throw new Error(
      `the source was imported as ${sides.database}, which this cluster lacks. Name the right cluster. ${howToReopen(sides)}`,
    );
  await conclude(sides);
}

/** On a new session, which first waits until the old one has ended. */
async function endPause(plan: ImportPlan): Promise<void> {
  const sides = new Sides(plan);
  try {
    await sides.connectSource();
    await sides.source.query(`select pg_terminate_backend(pid) from pg_stat_activity
      where application_name = 'synod_import' and datname = current_database() and usename = session_user
        and backend_type = 'client backend' and pid <> pg_backend_pid()`);
    await sides.lock();
    if (sides.state?.phase === 'pausing') await liftFence(sides);
    else if (sides.state?.phase === 'cut')
      sayOnStderr('The source stays read-only. Pass --finish again to open the copy.');
  } catch (error) {
    sayOnStderr(
      `The source may still refuse writes: ${(error as Error).message}. Run the command again, or pass --cancel.`,
    );
  } finally {
    sides.close();
  }
}

/** If it does not, the next attempt reports that. */
async function untilClusterAnswers(plan: ImportPlan, isInterrupted: () => boolean): Promise<void> {
  const sides = new Sides(plan);
  const answers = () => sides.connectCluster().then(() => true, isInterrupted);
  await pollUntil(answers, { everyMs: PROGRESS_MS, timeoutMs: RECOVERY_MS });
  sides.close();
}
