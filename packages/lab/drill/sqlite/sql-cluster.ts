/** Members of examples/sqlite as processes, and a client that retries. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { until } from '@synod/network/test/until.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { programProcess } from '../../harness/program-process.ts';

export const PATIENCE_MS = 300_000;

export interface SqlRequest {
  /** Such as `POST /query`. */
  readonly route: string;
  readonly body?: unknown;
  readonly id?: string;
}

export class SqlCluster {
  /** Also those that were removed. */
  readonly everyMember: MemberProcess[] = [];
  /** Those that clients use. */
  members: MemberProcess[] = [];
  /** Of the example, for the next starts. */
  version = 1;
  /** Requests that were sent again because they had no answer. */
  retries = 0;
  /** Has the installed package, the example in `v1` and `v2`, and the members' data. */
  readonly directory: string;
  private readonly flags: readonly string[];
  private turn = 0;

  constructor(directory: string, flags: readonly string[]) {
    this.directory = directory;
    this.flags = flags;
  }

  async create(name: string): Promise<MemberProcess> {
    const member = await programProcess({ name, directory: this.directory, command: process.execPath });
    this.everyMember.push(member);
    return member;
  }

  spawn(member: MemberProcess): void {
    member.spawn([
      // V8 would let its young generation grow by 100 MB over minutes, which looks like growth with the database.
      '--max-semi-space-size=16',
      join(import.meta.dirname, 'probe.ts'),
      join(this.directory, `v${this.version}`),
      `--name=${member.name}`,
      `--port=${member.endpointPort}`,
      `--data=${member.options.dataDir}`,
      ...this.flags,
      `--peers=${[...new Set([...this.members, member])].map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`,
      ...(this.members.includes(member) ? [] : ['--joins']),
    ]);
  }

  /** Resolves when they have caught up. */
  async start(...members: MemberProcess[]): Promise<void> {
    for (const member of members) this.spawn(member);
    for (const member of members) await this.query(member, 'SELECT 1');
  }

  leader(): Promise<MemberProcess> {
    return until('a member leads', async () => {
      const { leader } = await this.request<{ leader?: string }>({ route: 'GET /status' });
      return this.members.find(({ name }) => name === leader);
    });
  }

  async query<Row>(member: MemberProcess, ...query: unknown[]): Promise<Row[]> {
    return (await this.request<{ rows: Row[] }>({ route: 'POST /query', body: { query } }, member)).rows;
  }

  async execute(...statements: unknown[][]): Promise<void> {
    await this.request({ route: 'POST /execute', body: { statements }, id: randomUUID() });
  }

  /** Repeats the request until it has an answer: at `only`, or at the members in turn. */
  async request<Answer>(request: SqlRequest, only?: MemberProcess): Promise<Answer> {
    const attempt = async () => {
      if (only?.isRunning === false) assert.fail(`${only.name} has ended:\n${only.logTail()}`);
      const answer = await send(only ?? this.members[this.turn++ % this.members.length]!, request);
      if (answer.status === 503 && request.id !== undefined) this.retries++;
      return answer.status !== 503 && answer;
    };
    const { status, text } = await until(`${request.route} has an answer`, attempt, {
      withinMs: PATIENCE_MS,
      everyMs: 100,
    });
    assert.equal(status, 200, `${request.route}: ${text}`);
    return JSON.parse(text);
  }
}

/** A broken connection counts as 503. */
export async function send(
  member: MemberProcess,
  { route, body, id }: SqlRequest,
): Promise<{ status: number; text: string }> {
  const [method, path] = route.split(' ');
  try {
    const response = await fetch(member.clientUrl + path, {
      method: method!,
      headers: { 'content-type': 'application/json', ...(id && { 'idempotency-key': id }) },
      body: JSON.stringify(body),
    });
    return { status: response.status, text: await response.text() };
  } catch (error) {
    return { status: 503, text: String(error) };
  }
}
