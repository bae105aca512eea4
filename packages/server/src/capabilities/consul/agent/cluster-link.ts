/**
 * Chooses the member that an agent uses. A heartbeat is answered only by a member that reaches a confirmed leader, so it keeps the
 * node alive and also shows which member works.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { firstSuccess } from '@synod/network/sockets/first-success.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { toJson } from '../calls/json.ts';
import { AGENT_HEADER, AGENT_REFUSED_HEADER } from '../calls/request-token.ts';
import { HOST_API, type HostDescription, type HostHeartbeatAnswer } from '../hosts/host-messages.ts';
import {
  MemberConnections,
  type MemberDoors,
  NeverSent,
  type RequestToMember,
} from './member-connections.ts';

export interface ClusterLinkParts {
  readonly secret: string;
  readonly endpoints: readonly string[];
  readonly authorities: () => string;
  readonly doorsOf: (endpoint: string) => MemberDoors;
  /** The time between two heartbeats. The next member is asked too after half of it, and one counts as silent after twice it. */
  readonly heartbeatMs: number;
}

/** The cluster does not know the agent's secret. */
export class CredentialRefused extends Error {}

/** A member says so if it has proposed nothing. */
const NO_LEADER = 'No cluster leader';
const NO_MEMBER = 'No known Consul servers';
const OUTCOME_UNKNOWN = 'rpc error making call';
/** Writes that do no harm if they take effect twice. */
const RENEWAL = /^\/v1\/session\/renew\//;
/** Writes of several commands, of which some may have taken effect before the leader was lost. */
const IN_SEVERAL_STEPS = /^\/v1\/(acl|snapshot|import)\b/;

export class ClusterLink {
  /** Whether the last heartbeat was answered. */
  isUp = false;
  private readonly parts: ClusterLinkParts;
  private byEndpoint = new Map<string, MemberConnections>();
  /** The first one gets the requests. */
  private members: readonly MemberConnections[] = [];
  private isClosed = false;

  constructor(parts: ClusterLinkParts) {
    this.parts = parts;
    this.learn(parts.endpoints);
  }

  get endpoints(): readonly string[] {
    return [...this.byEndpoint.keys()].sort();
  }

  /** Rejects with the reason of each member, or with CredentialRefused. */
  async heartbeat(host: HostDescription): Promise<void> {
    const { members } = this;
    if (this.isUp) this.watchOthers(host);
    const outcome = await firstSuccess(
      members.map((member) => () => this.heartbeatAt(member, host)),
      { staggerMs: this.parts.heartbeatMs / 2, discard: () => {} },
    );
    this.isUp = outcome.kind === 'success';
    if (outcome.kind === 'failures') {
      const reasons = outcome.errors.map(
        (error, at) => `${members[at]!.doors.consul}: ${(error as Error).message}`,
      );
      throw (
        outcome.errors.find((error) => error instanceof CredentialRefused) ?? new Error(reasons.join('; '))
      );
    }
    this.members = [...members.slice(outcome.at), ...members.slice(0, outcome.at)];
    if (outcome.result.endpoints.length > 0) this.learn(outcome.result.endpoints);
  }

  /**
   * Goes on to the next member only if that cannot make a write take effect twice.
   * @param build is called for each attempt
   * @throws ConsulError
   */
  async send(build: () => RequestToMember): Promise<IncomingMessage> {
    let failure = new ConsulError(500, 'this agent is stopping');
    for (const member of this.inTurn()) {
      const request = build();
      const isRepeatable = request.method === 'GET' || RENEWAL.test(request.path);
      let mayGoOn: boolean;
      try {
        const answer = await member.send(this.signed(request));
        if (answer.statusCode !== 500) return answer;
        failure = new ConsulError(500, await text(answer));
        // The member has waited for a leader. Without a sign that another one has one, the client should not wait again.
        const hasBetter = this.isUp && this.members[0] !== member;
        mayGoOn =
          failure.message === NO_LEADER
            ? hasBetter && !IN_SEVERAL_STEPS.test(request.path)
            : isRepeatable && failure.message.startsWith(OUTCOME_UNKNOWN);
      } catch (error) {
        mayGoOn = isRepeatable || error instanceof NeverSent;
        const cause = `${member.doors.consul}: ${(error as Error).message}`;
        failure = new ConsulError(
          500,
          mayGoOn
            ? `${NO_MEMBER}: no member answers (${cause})`
            : `${OUTCOME_UNKNOWN}: ${cause}; the write may or may not have taken effect`,
        );
      }
      if (!mayGoOn || request.signal?.aborted) break;
    }
    throw failure;
  }

  /** A request of the agent itself. @throws ConsulError unless it succeeds */
  async call<Answer>(
    method: string,
    path: string,
    {
      body,
      token,
      timeoutMs = 30_000,
    }: { body?: unknown; token?: string | undefined; timeoutMs?: number } = {},
  ): Promise<Answer> {
    const request = {
      method,
      path,
      headers: token ? { 'x-consul-token': token } : {},
      body: body === undefined ? undefined : toJson(body, false),
    };
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), timeoutMs);
    return this.send(() => ({ ...request, signal: late.signal }))
      .then(contentOf)
      .then((content) => JSON.parse(content || 'null'))
      .finally(() => clearTimeout(timer));
  }

  /** Over TLS that the known authorities have verified. */
  async currentAuthorities(): Promise<string> {
    const signal = AbortSignal.timeout(2 * this.parts.heartbeatMs);
    return contentOf(
      await this.members[0]!.send({ method: 'GET', path: '/authority.pem', signal }, 'clients'),
    );
  }

  /** Undefined: no member accepts the connection. */
  async openPipe(door: keyof MemberDoors): Promise<Socket | undefined> {
    for (const member of this.inTurn()) {
      const socket = await member.openPipe(door).catch(() => undefined);
      if (socket !== undefined) return socket;
    }
    return undefined;
  }

  close(): void {
    this.isClosed = true;
    for (const member of this.members) member.endAll();
  }

  /** Each member once, always the best one that is left. */
  private *inTurn(): Generator<MemberConnections> {
    const tried = new Set<MemberConnections>();
    while (!this.isClosed) {
      const next = this.members.find((member) => !tried.has(member));
      if (next === undefined) return;
      tried.add(next);
      yield next;
    }
  }

  private async heartbeatAt(member: MemberConnections, host: HostDescription): Promise<HostHeartbeatAnswer> {
    if (this.isClosed) throw new Error('this agent is stopping');
    const timeoutMs = 2 * this.parts.heartbeatMs;
    const signal = AbortSignal.timeout(timeoutMs);
    // `stale` saves a quorum round for the token. The leader confirms itself anyway.
    const request = { method: 'PUT', path: `${HOST_API}heartbeat?stale`, body: JSON.stringify(host), signal };
    try {
      return JSON.parse(await contentOf(await member.send(this.signed(request))));
    } catch (error) {
      if (!signal.aborted) throw error;
      member.endRequests();
      throw new Error(`no answer within ${timeoutMs} ms`);
    }
  }

  /**
   * Blocking reads and clients' connections may be at other members than the first. They would wait there for ever, so they are ended
   * if that member fails while the cluster works.
   */
  private watchOthers(host: HostDescription): void {
    const fails = (member: MemberConnections): Promise<boolean> =>
      this.heartbeatAt(member, host).then(
        () => false,
        () => true,
      );
    const watch = async (member: MemberConnections): Promise<void> => {
      if ((await fails(member)) && !(await fails(this.members[0]!)) && this.members[0] !== member)
        member.endAll();
    };
    for (const member of this.members.slice(1)) if (member.isInUse) void watch(member);
  }

  private learn(endpoints: readonly string[]): void {
    const { doorsOf, authorities } = this.parts;
    this.byEndpoint = new Map(
      endpoints.map((url) => [
        url,
        this.byEndpoint.get(url) ?? new MemberConnections(doorsOf(url), authorities),
      ]),
    );
    const all = [...this.byEndpoint.values()];
    for (const member of this.members) if (!all.includes(member)) member.endAll();
    // Agents begin at different members.
    const first = Math.floor(Math.random() * all.length);
    this.members = [
      ...new Set([...this.members.filter((member) => all.includes(member)), ...all.slice(first), ...all]),
    ];
  }

  private signed(request: RequestToMember): RequestToMember {
    return { ...request, headers: { ...request.headers, [AGENT_HEADER]: this.parts.secret } };
  }
}

/** Whether the cluster has neither granted nor refused the request. */
export function isOutage({ message }: ConsulError): boolean {
  return [NO_LEADER, NO_MEMBER, OUTCOME_UNKNOWN].some((start) => message.startsWith(start));
}

/** @throws ConsulError or CredentialRefused unless the status is 200 */
export async function contentOf(answer: IncomingMessage): Promise<string> {
  const content = await text(answer);
  if (AGENT_REFUSED_HEADER in answer.headers) throw new CredentialRefused(content);
  if (answer.statusCode !== 200) throw new ConsulError(answer.statusCode!, content);
  return content;
}
