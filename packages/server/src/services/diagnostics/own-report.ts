/** This member's files for `synod debug`. A part that fails or is late becomes a note. */

import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { TaskRecord } from '@synod/coordination/waiting/tasks.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import type { LoadTables } from '../../base/admission/lanes.ts';
import { disclosed, disclosedText } from '../../base/log/disclosure.ts';
import type { RecentLog } from '../../base/log/recent-log.ts';
import { releaseVersion } from '../../base/release/release-version.ts';
import type { Host } from '../../host/host.ts';
import { memoryLimitOf } from '../../host/memory-limit.ts';
import { cpuProfile } from './cpu-profile.ts';
import { type DebugReport, REPORT_MS_MAX } from './declared-calls.ts';

/** All files must fit into one message between members. A file that does not fit any more is left out. */
const REPORT_LENGTH_MAX = 3.5 * 2 ** 20;
/** For the profiles besides their length, and as much for the other parts. */
const PART_MS_MAX = 0.4 * REPORT_MS_MAX;
const REPORT = { name: 'synod report' };

/** The settings whose texts are shown. */
const PUBLIC_SETTINGS =
  /(^|[a-z])(Urls?|Directory|File|Id)$|^(id|name|zone|urls|hosts|kind|protocol|level|format|outputs|allowed|region|retention|target|auditLog|signMethod|version(Min|Max)|initialClusterState)$/;
/** A row of the metrics is left out if it has another label, such as the name of a queue. */
const PUBLIC_LABEL =
  /^(le|grpc_\w+|server_\w+|cluster_version|version|major|minor|patch|type|Type|API|name|kind|op|code|status|success|stage|space|state|role|part|reason|Reason|resource|severity|alarm_type|To|From|Local|Remote|member|group|namespace|worker|thread|directory|door|operation|action|method|outcome|copies)$/;

export interface DiagnosedWorker {
  readonly number: number;
  readonly remote: {
    loads(): Promise<LoadTables[]>;
    tasks(): Promise<TaskRecord[]>;
    profile(milliseconds: number): Promise<string>;
  };
}

/** By the name of the file. */
type Parts = Record<string, () => string | Promise<string>>;

interface ReportSources {
  readonly host: Host;
  readonly log: RecentLog;
  readonly workers: readonly DiagnosedWorker[];
}

export async function ownReport(
  { host, log, workers }: ReportSources,
  profileMs: number,
): Promise<DebugReport> {
  const json = (value: unknown): string => `${JSON.stringify(value, undefined, 2)}\n`;
  const parts: Parts = {
    'version.json': () => json(versionOf(host)),
    'settings.json': () => json(settingsOf(host)),
    'health.json': async () => json(disclosed(await host.health.judge({ without: [] }), /./)),
    'log.jsonl': () => log.lines.join(''),
    'metrics.prom': () => publicMetrics(host),
    'tasks.json': async () => json(shownTasks(await host.tasks.list())),
  };
  const profiles: Parts = { 'member.cpuprofile': () => cpuProfile(profileMs, host.config.electionTimeoutMs) };
  for (const { number, remote } of workers) {
    parts[`worker-${number}-tasks.json`] = async () => json(shownTasks(await remote.tasks()));
    profiles[`worker-${number}.cpuprofile`] = () => remote.profile(profileMs);
  }
  // The profiles come last, because their start holds the thread and would distort the others.
  const contents = await packed(parts, PART_MS_MAX);
  if (profileMs > 0) contents.push(...(await packed(profiles, profileMs + PART_MS_MAX)));
  const files: Record<string, string> = {};
  const notes = host.service.hasLeader ? [] : ['It has no leader.'];
  let room = REPORT_LENGTH_MAX;
  for (const { name, content } of contents) {
    if (typeof content !== 'string') notes.push(`${name} is missing: ${content.message}.`);
    else if (content.length > room)
      notes.push(`${name} is missing: it is too large. Try a shorter --profile.`);
    else {
      files[name] = content;
      room -= content.length;
    }
  }
  return { files, notes };
}

function packed(parts: Parts, timeoutMs: number): Promise<{ name: string; content: string | Error }[]> {
  const pack = async (make: Parts[string]) => (await promisify(gzip)(await make())).toString('base64');
  return Promise.all(
    Object.entries(parts).map(async ([name, make]) => ({
      name,
      content: await withTimeout(pack(make), timeoutMs, 'it').catch((error: Error) => error),
    })),
  );
}

function shownTasks(records: readonly TaskRecord[]): object[] {
  const time = (atMs: number | undefined) => (atMs === undefined ? null : new Date(atMs));
  return records.map(({ task, runningSinceMs, lastSuccessMs, lastError }) => ({
    task,
    runningSince: time(runningSinceMs),
    lastSuccess: time(lastSuccessMs),
    lastError: lastError ? { at: time(lastError.atMs), message: disclosedText(lastError.message) } : null,
  }));
}

/** No shared flag is a secret, because `synod health` shows them. */
function settingsOf({ config }: Host): object {
  return {
    ...(disclosed(config, PUBLIC_SETTINGS) as object),
    sharedFlags: disclosed(config.sharedFlags, /./),
  };
}

function versionOf({ service, config, clusterVersion }: Host): object {
  return {
    release: releaseVersion(),
    clusterVersion: clusterVersion(),
    node: process.version,
    platform: `${process.platform} ${process.arch}`,
    uptimeSeconds: Math.round(process.uptime()),
    memoryLimitBytes: memoryLimitOf(config),
    status: service.status(),
  };
}

async function publicMetrics({ admission, metrics }: Host): Promise<string> {
  const isPublic = (line: string): boolean =>
    [...line.matchAll(/[{,](\w+)="/g)].every(([, label]) => PUBLIC_LABEL.test(label!));
  const work = admission.begin(REPORT, undefined);
  try {
    let text = '';
    for (const piece of await metrics.page()) {
      text += piece.split('\n').filter(isPublic).join('\n');
      await work.turn();
    }
    return text;
  } finally {
    work.end();
  }
}
