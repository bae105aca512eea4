/**
 * Gathers the overview. Members ask each other directly, so it needs no leader. A question is the length of the wanted history in
 * milliseconds, as four bytes. The answer is JSON, up to the end of the stream.
 */

import { statfs } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { memberId } from '@synod/consensus';
import { question } from '@synod/coordination/control/questions.ts';
import type { MemberList } from '@synod/coordination/service/service-api.ts';
import { HISTORY_MS, type LoadSample, type OverviewFacts } from '@synod/dashboard/api/calls.ts';
import { byName, type MemberVitals } from '@synod/dashboard/glance/glance.ts';
import { connectedPeers, GLANCE_METRICS } from '@synod/dashboard/glance/member-load.ts';
import { spaceIn } from '@synod/runtime/volume/volume-space.ts';
import { orAborted } from '@synod/sdk/cancellation.ts';
import { releaseName, releaseVersion } from '../../../base/release/release-version.ts';
import type { DashboardPart } from '../../../host/contract/capability.ts';
import type { Host } from '../../../host/host.ts';
import type { MemberConfig } from '../../../host/member-config.ts';
import { REPORT_BYTES_MAX, REPORT_TIMEOUT_MS } from '../../../host/page-calls/limits.ts';
import { resultOf } from '../../../host/page-calls/page-refusal.ts';
import { type LoadHistory, metricRows } from '../history/load-history.ts';

/** The number is the version of the format. Fields may be added without a new one. */
const STREAM_NAME = 'dashboard-1';
const QUESTION_BYTES = 4;
/** An observer asks this of the member above it. */
const MEMBER_REPORTS = question<Wanted, Report[] | undefined>('dashboard-reports', 2 * REPORT_TIMEOUT_MS);

interface Wanted {
  readonly ids: readonly string[];
  readonly historyMs: number;
}

interface Report {
  readonly isReachable: boolean;
  readonly vitals?: MemberVitals;
  readonly samples?: readonly LoadSample[];
}

export class MemberReports {
  private readonly host: Host;
  private readonly capabilities: () => Promise<DashboardPart[]>;
  private readonly history: LoadHistory;
  private readonly version = releaseVersion();

  constructor(host: Host, history: LoadHistory, capabilities: () => Promise<DashboardPart[]>) {
    this.host = host;
    this.capabilities = capabilities;
    this.history = history;
    host.members.serve(MEMBER_REPORTS, (wanted) => this.gather(wanted));
    host.streams.serve(
      STREAM_NAME,
      (stream, from) => void this.answer(stream, from).catch(() => stream.destroy()),
    );
  }

  async overview(wantedMs: number): Promise<OverviewFacts> {
    const { service, metrics } = this.host;
    const historyMs = Math.min(wantedMs, HISTORY_MS);
    const { members } = await resultOf<MemberList>((completion) => service.members(false, completion));
    const [gathered, health] = await Promise.all([
      this.gather({ ids: members.map(({ id }) => id), historyMs }),
      this.host.health.recent(),
    ]);
    const reports =
      gathered ??
      members.map(({ name }): Report => ({ isReachable: health.groups[0]?.lag[name] !== undefined }));
    const [clusterVersion] = await metricRows(metrics, 'synod_cluster_version');
    return {
      clusterId: service.clusterId,
      consensus: this.host.config.protocol,
      clusterVersion: clusterVersion?.value,
      alarms: service.activeAlarms(),
      health,
      members: members
        .map(({ id, name, isLearner, peerUrls }, at) => {
          const { isReachable, vitals: reported } = reports[at]!;
          const vitals = reported && { ...reported, version: releaseName(reported.version) };
          return { id, name: name || id, isLearner, peerUrls, isReachable, vitals };
        })
        .sort(byName),
      samples: Object.fromEntries(members.map(({ id }, at) => [id, reports[at]!.samples ?? []])),
    };
  }

  /** Undefined: this observer is cut off, or the member above it has no dashboard. */
  private gather(wanted: Wanted): Promise<Report[] | undefined> {
    const { service, config, health } = this.host;
    const { ids, historyMs } = wanted;
    // An observer that is cut off has no reports.
    if (config.observe !== undefined) return health.uplink.ask(MEMBER_REPORTS, wanted).catch(() => undefined);
    return Promise.all(
      ids.map((id) => (id === service.memberId ? this.own(historyMs) : this.ofPeer(id, historyMs))),
    );
  }

  private async own(historyMs: number): Promise<Report> {
    const { service, groups } = this.host;
    // The page does without these figures.
    const disk = await statfs(this.host.config.dataDirectory).catch(() => undefined);
    const ofCapabilities = await Promise.all((await this.capabilities()).map((part) => part.vitals?.()));
    const connectedTo = await this.connected();
    const { leader, term, commitIndex, appliedIndex, storeBytesUsed, storeBytesMax } = service.status();
    const vitals: MemberVitals = {
      leader,
      term,
      commitIndex,
      appliedIndex,
      storeBytesUsed,
      storeBytesMax,
      connectedTo,
      revision: service.revision,
      version: this.version,
      load: this.history.latest,
      diskBytesFree: disk?.blocks ? spaceIn(disk).freeBytes : undefined,
      uptimeSeconds: process.uptime(),
      dashboardUrl: urlForBrowsers(this.host.config),
      ...Object.assign({}, ...ofCapabilities),
      groups: groups.list().map(({ name, status }) => ({
        name,
        replica: status && {
          leads: status.role === 'leader',
          term: status.epoch,
          commitIndex: status.commitIndex,
          appliedIndex: status.appliedIndex,
        },
      })),
    };
    return { isReachable: true, vitals, samples: this.history.ofLast(historyMs) };
  }

  private timeoutMs(peer: string): number {
    return REPORT_TIMEOUT_MS + this.host.streams.travelMs(memberId(peer));
  }

  private async connected(): Promise<string[]> {
    return connectedPeers(await metricRows(this.host.metrics, GLANCE_METRICS.peers));
  }

  private async ofPeer(id: string, historyMs: number): Promise<Report> {
    if (!(await this.connected()).includes(id)) return { isReachable: false };
    const late = AbortSignal.timeout(this.timeoutMs(id));
    // A member that fails or is late has no report.
    const report = await orAborted(this.ask(id, historyMs, late), late).catch(() => undefined);
    // A member without a dashboard refuses the stream at once.
    return report ?? { isReachable: !late.aborted && (await this.connected()).includes(id) };
  }

  private async ask(id: string, historyMs: number, late: AbortSignal): Promise<Report> {
    const stream = addAbortSignal(late, await this.host.streams.open(memberId(id), STREAM_NAME));
    const question = Buffer.alloc(QUESTION_BYTES);
    question.writeUInt32BE(historyMs);
    stream.write(question);
    let text = '';
    for await (const chunk of stream.setEncoding('utf8')) {
      text += chunk;
      if (text.length > REPORT_BYTES_MAX) throw new Error('the report is too long');
    }
    return JSON.parse(text) as Report;
  }

  private async answer(stream: Socket, from: string): Promise<void> {
    stream.setTimeout(this.timeoutMs(from), () => stream.destroy());
    let question = Buffer.alloc(0);
    for await (const chunk of stream) {
      question = Buffer.concat([question, chunk as Buffer]);
      if (question.length > QUESTION_BYTES) return;
      if (question.length === QUESTION_BYTES)
        stream.end(JSON.stringify(await this.own(question.readUInt32BE())));
    }
  }
}

/** A dashboard that listens on all addresses is found where clients find the member. */
function urlForBrowsers({ dashboard, advertiseClientUrls }: MemberConfig): string | undefined {
  const url = URL.parse(dashboard?.listenUrls.find((one) => one.startsWith('http')) ?? '');
  if (url?.hostname === '0.0.0.0' || url?.hostname === '[::]')
    url.hostname = URL.parse(advertiseClientUrls[0] ?? '')?.hostname ?? 'localhost';
  return url?.origin;
}
