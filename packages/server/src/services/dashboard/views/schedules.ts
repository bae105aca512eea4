/** The SDK's schedules with their runs, below any prefix. A visitor sees those whose keys they may all read. */
import { randomUUID } from 'node:crypto';
import {
  isAskedFor,
  readScheduleKey,
  runRequest,
  type StoredRun,
  stateOfRun,
} from '@synod/client/schedule-keys.ts';
import { type Command, type CommandResult, key, putCommand } from '@synod/coordination';
import type { Keyspace } from '@synod/coordination/keyspace/keyspace.ts';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import type { ShownRun, ShownSchedule, ShownTrouble } from '@synod/dashboard/api/application.ts';
import type { ShownRows } from '@synod/dashboard/api/calls.ts';
import { escaped } from '@synod/dashboard/text/byte-text.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import type { Admission } from '../../../base/admission/admission.ts';
import { INNER_ROWS_MAX, ROWS_MAX, TROUBLES_MAX, UNATTENDED_MS } from '../../../host/page-calls/limits.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';
import { PageRefusal, resultOf } from '../../../host/page-calls/page-refusal.ts';
import { FirstRows, shortened, spanOfPrefix } from '../../../host/page-calls/shown-values.ts';
import { keysInPieces, type ReadSteps } from '../../../host/read-in-steps.ts';
import { nextDueMs } from './schedule-due.ts';

/** The search through all keys rests so many times as long as it worked. */
const SEARCH_REST_FACTOR = 200;
/** After this time a call answers with the schedules of the previous search. */
const SEARCH_WAIT_MS = 2_000;
const SEARCH = { name: 'dashboard search for schedules' };
const RUN_STATES: readonly unknown[] = ['running', 'done', 'failed', 'missed', 'interrupted'];

export class ScheduleViews {
  private readonly admission: Admission;
  /** Those of all visitors. */
  private bases: readonly string[] = [];
  private searching: Promise<void> | undefined;
  private restsUntilMs = 0;

  constructor(admission: Admission) {
    this.admission = admission;
  }

  async list(call: PageCall): Promise<ShownRows<ShownSchedule>> {
    const filter = call.fields.bytes('filter');
    const bases = await this.knownBases(call);
    return await call.steps(keyspaceModule, function* (keyspace) {
      const rows: ShownSchedule[] = [];
      let total = 0;
      for (const base of bases) {
        const isWanted = base.includes(filter) && call.visitor.mayReadAll(spanOfPrefix(base));
        if (isWanted && total++ < ROWS_MAX) rows.push(...(yield* scheduleAt(keyspace, base)));
        yield;
      }
      return { rows, total };
    });
  }

  async troubles(call: PageCall): Promise<ShownRows<ShownTrouble>> {
    const bases = await this.knownBases(call);
    return await call.steps(keyspaceModule, function* (keyspace) {
      const troubles = new FirstRows<ShownTrouble>();
      for (const base of bases) {
        const schedules = call.visitor.mayReadAll(spanOfPrefix(base))
          ? yield* scheduleAt(keyspace, base)
          : [];
        for (const trouble of schedules.flatMap(troublesOfSchedule)) troubles.add(trouble, TROUBLES_MAX);
        yield;
      }
      return troubles;
    });
  }

  private async knownBases(call: PageCall): Promise<readonly string[]> {
    if (this.searching === undefined && performance.now() >= this.restsUntilMs) {
      const work = this.admission.begin(SEARCH, undefined);
      this.searching = this.search(call.within(work)).finally(() => {
        work.end();
        this.searching = undefined;
      });
    }
    if (this.searching)
      await UNREF.withTimeout(this.searching, SEARCH_WAIT_MS, 'the search').catch(ignoreTimeout);
    return this.bases;
  }

  /** No list of prefixes exists, so it looks at the name of every key. */
  private async search(call: PageCall): Promise<void> {
    this.bases = await call.steps(keyspaceModule, function* (keyspace) {
      const bases: string[] = [];
      for (const names of keysInPieces(keyspace, spanOfPrefix(''))) {
        for (const name of names) {
          const found = name.endsWith('/decided') ? readScheduleKey(name) : undefined;
          if (found?.part === 'decided') bases.push(found.base);
        }
        yield;
      }
      return bases;
    });
    this.restsUntilMs = performance.now() + SEARCH_REST_FACTOR * call.workMs;
  }
}

function* scheduleAt(keyspace: Keyspace, base: string): ReadSteps<ShownSchedule[]> {
  const textOf = (part: string): string | undefined => {
    const record = keyspace.recordOf(key(base + part));
    return record && Buffer.from(record.value).toString();
  };
  let times: string[] = [];
  for (const folder of [`${base}runs/`, `${base}owed/`])
    for (const names of keysInPieces(keyspace, spanOfPrefix(folder))) {
      const more = names.map((name) => name.slice(folder.length));
      times = [...new Set([...times, ...more])].sort().slice(-INNER_ROWS_MAX);
      yield;
    }
  const decided = textOf('decided');
  if (decided === undefined) return [];
  const runs = times
    .reverse()
    .flatMap((time) => shownRun(time, textOf(`runs/${time}`), textOf(`running/${time}`) !== undefined));
  const pattern = shortened(textOf('pattern') ?? '');
  const knownMs = Math.max(Date.parse(decided) || 0, Date.parse(textOf('since') ?? '') || 0);
  const dueMs = nextDueMs(pattern, knownMs);
  const owedMs = Math.min(
    dueMs ?? Infinity,
    ...runs.flatMap((run) => (run.state === 'waiting' ? run.dueMs : [])),
  );
  const isUnattended =
    owedMs < Date.now() - UNATTENDED_MS && keyspace.countOf(spanOfPrefix(`${base}running/`)) === 0;
  const { prefix, name } = readScheduleKey(Buffer.from(`${base}decided`, 'latin1').toString())!;
  return [{ base, name: prefix + name, pattern, nextDueMs: dueMs, isUnattended, runs }];
}

/** Any client may have written the value. What is no run is left out. */
function shownRun(time: string, stored: string | undefined, isAlive: boolean): ShownRun[] {
  const due = new Date(time);
  if (Number.isNaN(due.getTime())) return [];
  const known = { dueMs: due.getTime(), isAskedFor: isAskedFor(due) };
  if (stored === undefined) return [{ ...known, state: 'waiting' }];
  try {
    const run: StoredRun = JSON.parse(stored);
    if (!RUN_STATES.includes(run.state)) return [];
    const tookMs = Date.parse(run.endedAt ?? '') - Date.parse(run.startedAt ?? '');
    return [
      {
        ...known,
        state: stateOfRun(run, isAlive),
        attempt: Number(run.attempt) || 1,
        host: shortened(String(run.host ?? '')),
        reason: shortened(String(run.reason ?? '')),
        tookMs: tookMs >= 0 ? tookMs : undefined,
      },
    ];
  } catch {
    return [];
  }
}

function troublesOfSchedule({ base, name, isUnattended, runs }: ShownSchedule): ShownTrouble[] {
  const place = { filter: escaped(base) };
  if (isUnattended) {
    const advice = 'Start its application. If the schedule is no longer used, delete its keys.';
    return [{ tone: 'bad', fact: `No process runs the schedule ${name}.`, advice, place }];
  }
  const last = runs.find(({ state }) => state === 'done' || state === 'failed' || state === 'interrupted');
  if (last === undefined || last.state === 'done') return [];
  const fact = `The last run of the schedule ${name} ${last.state === 'failed' ? 'failed' : 'was interrupted'}.`;
  return [{ tone: 'warn', fact, advice: 'Its runs show why.', place }];
}

export async function askForRun(
  { service, visitor, fields }: PageCall,
  nowMs: number,
): Promise<Record<string, never>> {
  const base = fields.bytes('base');
  const request = runRequest(base, nowMs, randomUUID());
  const compare = (name: string, result: 'equal' | 'greater') =>
    ({ span: { from: key(name), to: undefined }, target: 'modRevision', result, number: 0 }) as const;
  const command: Command = {
    module: 'keyspace',
    kind: 'transaction',
    compares: [
      compare(request.existing, 'greater'),
      ...request.missing.map((name) => compare(name, 'equal')),
    ],
    success: [putCommand(key(request.key), Buffer.from(request.value))],
    failure: [],
  };
  if (readScheduleKey(request.existing)?.base !== base)
    throw new PageRefusal(400, 'The field base must begin the keys of a schedule.');
  const result = await resultOf<CommandResult>((completion) =>
    service.submit(command, completion, visitor.caller),
  );
  if ('succeeded' in result && result.succeeded) return {};
  throw new PageRefusal(409, 'The schedule is gone, or a run was asked for at the same moment.');
}
