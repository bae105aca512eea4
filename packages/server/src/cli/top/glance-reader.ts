/** Gathers the glance as a client: the list of members, and the status and metrics of each. None of them needs a leader. */

import { CallFailure } from '@synod/client/call-failure.ts';
import { type Endpoint, parseEndpoint } from '@synod/client/endpoint.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import type { Member, StatusResponse } from '@synod/client/etcd-messages.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import { byName, type ClusterGlance, type MemberVitals, siteOf } from '@synod/dashboard/glance/glance.ts';
import { connectedPeers, loadBetween, type MetricReading } from '@synod/dashboard/glance/member-load.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { DIAGNOSTIC_CALLS } from '../../services/diagnostics/declared-calls.ts';
import { askHealth } from '../client/ask-health.ts';
import { scrapeMetrics } from './scrape-metrics.ts';

interface Source {
  readonly client: EtcdClient;
  /** The member that last answered here. */
  id?: string;
  reading?: MetricReading | undefined;
}

interface Answer {
  readonly id: string;
  readonly vitals: MemberVitals;
  readonly errors: readonly string[];
}

export class GlanceReader {
  private readonly client: EtcdClient;
  /** By endpoint. Connections and sign-ins last from one reading to the next. */
  private readonly sources = new Map<string, Source>();
  private members: readonly Member[] = [];

  constructor(client: EtcdClient) {
    this.client = client;
  }

  /** @throws CallFailure if no endpoint answers, or the user is refused */
  async begin(): Promise<void> {
    this.members = (await this.client.call(RPC.memberList, {}, { isLocal: true })).members;
    // Finds out which members are behind the given endpoints.
    await this.askAll(this.client.options.endpoints);
    for (const source of this.sources.values()) source.reading = undefined;
  }

  private async askAll(endpoints: readonly Endpoint[], interrupted?: AbortSignal): Promise<Answer[]> {
    const ending = new AbortController();
    const signal = interrupted === undefined ? ending.signal : AbortSignal.any([ending.signal, interrupted]);
    // A member that is down must not delay the others' figures, even while its client tries to connect.
    const late = sleep(this.client.options.dialTimeoutMs, signal).then(() => undefined);
    const asked = await Promise.all(
      endpoints.map((endpoint) => Promise.race([this.ask(endpoint, signal).catch(ignoreFailedCall), late])),
    );
    ending.abort();
    return asked.filter((answer) => answer !== undefined);
  }

  async read(interrupted?: AbortSignal): Promise<ClusterGlance> {
    const answers = await this.askAll(this.endpoints(), interrupted);
    // Only an observer can say that it is cut off.
    const observer = answers.find(({ id }) => !this.members.some(({ ID }) => ID === id));
    const { id: asked } =
      observer ?? answers.find(({ id, vitals }) => vitals.leader === id) ?? answers[0] ?? {};
    const judge = [...this.sources.values()].find(({ id }) => asked !== undefined && id === asked);
    const [health, heaviest] = await Promise.all([
      judge && askHealth(judge.client, { without: [] }, interrupted).catch(ignoreFailedCall),
      // Older releases lack the call, and only root may make it.
      judge &&
        callOwn(judge.client, DIAGNOSTIC_CALLS, 'heaviest', {}, { signal: interrupted }).catch(
          ignoreFailedCall,
        ),
    ]);
    const members = this.members.map(({ ID: id, name, isLearner, peerURLs }) => {
      const vitals = answers.find((answer) => answer.id === id)?.vitals;
      return {
        id,
        name: name || id,
        isLearner,
        peerUrls: peerURLs,
        // A witness has no address for clients.
        isReachable: vitals !== undefined || siteOf({ name }, { health })?.isWitness === true,
        vitals,
      };
    });
    return {
      members: members.sort(byName),
      health,
      heaviest,
      alarms: alarmsIn(answers.flatMap(({ errors }) => errors)),
    };
  }

  close(): void {
    for (const { client } of this.sources.values()) client.close();
  }

  /** The given endpoints, which may be tunnels, and the advertised ones of all other members. */
  private endpoints(): Endpoint[] {
    const given = this.client.options.endpoints;
    const covered = given.map(({ text }) => this.sources.get(text)?.id);
    const urls = this.members.flatMap(({ ID, clientURLs }) => (covered.includes(ID) ? [] : clientURLs));
    const others = urls.filter((url) => !given.some(({ text }) => text === url));
    return [...given, ...others.flatMap((url) => parseEndpoint(url) ?? [])];
  }

  private async ask(endpoint: Endpoint, signal: AbortSignal): Promise<Answer> {
    const source = this.sources.get(endpoint.text) ?? { client: this.client.only(endpoint) };
    this.sources.set(endpoint.text, source);
    const options = { isLocal: true, signal };
    const status = await source.client.call(RPC.status, {}, options);
    const id = status.header?.member_id ?? '';
    if (status.leader === id) this.members = (await source.client.call(RPC.memberList, {}, options)).members;
    const before = source.id === id ? source.reading : undefined;
    const { tls, dialTimeoutMs } = this.client.options;
    source.id = id;
    source.reading = await scrapeMetrics(endpoint, { tls, timeoutMs: dialTimeoutMs, signal });
    return { id, errors: status.errors, vitals: vitalsOf(status, { before, now: source.reading }) };
  }
}

function vitalsOf(
  status: StatusResponse,
  { before, now }: Readonly<Record<'before' | 'now', MetricReading | undefined>>,
): MemberVitals {
  return {
    leader: /^0*$/.test(status.leader) ? undefined : status.leader,
    term: status.raftTerm,
    commitIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    revision: status.header?.revision ?? 0,
    storeBytesUsed: status.dbSizeInUse,
    storeBytesMax: status.dbSizeQuota,
    version: status.version,
    connectedTo: now && connectedPeers(now.rows),
    load: before && now && loadBetween(before, now),
  };
}

/** The call for alarms needs a leader. A status lists them among its errors. */
function alarmsIn(errors: readonly string[]): ClusterGlance['alarms'] {
  return [...new Set(errors)].flatMap((error) => {
    const [, id, name] = /memberID:(\d+)\s+alarm:(NOSPACE|CORRUPT)/.exec(error) ?? [];
    if (id === undefined) return [];
    return [
      { member: BigInt(id).toString(16).padStart(16, '0'), kind: name === 'NOSPACE' ? 'noSpace' : 'corrupt' },
    ];
  });
}

function ignoreFailedCall(error: unknown): undefined {
  if (!(error instanceof CallFailure)) throw error;
}
