/** One member with a dashboard, and calls as its page makes them. */
import assert from 'node:assert/strict';
import type { DashboardCallName, PageAnswer, PageRequest } from '@synod/dashboard/api/calls.ts';
import type { DashboardSettings } from '../../src/host/member-config.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { type Ending, TestCluster, type TestMember } from '../member/test-cluster.ts';

export const SETTINGS: DashboardSettings = {
  listenUrls: ['http://127.0.0.1:0'],
  hosts: [],
  allowed: ['edit', 'backup'],
};

export class DashboardClient {
  readonly member: TestMember;
  readonly url: string;
  private readonly token: string;

  constructor(member: TestMember, token = '') {
    this.member = member;
    this.url = `http://127.0.0.1:${member.running!.protocolPorts['dashboard']![0]}`;
    this.token = token;
  }

  static async started(ending: Ending, settings: Partial<DashboardSettings> = {}): Promise<DashboardClient> {
    const { members } = await TestCluster.started(ending, {
      size: 1,
      dashboard: { ...SETTINGS, ...settings },
    });
    return new DashboardClient(members[0]!);
  }

  post(name: string, request: unknown = {}): Promise<Response> {
    const headers = { 'content-type': 'application/json', 'synod-token': this.token };
    return fetch(`${this.url}/api/v1/${name}`, { method: 'POST', headers, body: JSON.stringify(request) });
  }

  async status(name: string, request: unknown = {}): Promise<number> {
    const response = await this.post(name, request);
    await response.body?.cancel();
    return response.status;
  }

  async call<Name extends DashboardCallName>(
    name: Name,
    request: PageRequest<Name>,
  ): Promise<PageAnswer<Name>> {
    const response = await this.post(name, request);
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return JSON.parse(text);
  }

  async signedIn(name: string): Promise<DashboardClient> {
    return new DashboardClient(this.member, (await this.call('signIn', { name, password: 'secret' })).token);
  }

  /** Runs client commands of `synod` as root, and returns the output of the last. */
  async synod(...lines: readonly string[]): Promise<string> {
    let output = '';
    for (const line of lines) {
      const endpoint = `127.0.0.1:${this.member.running!.clientPorts[0]}`;
      const { code, stdout, stderr } = await run(
        [`--endpoints=${endpoint}`, '--user=root:secret', '--command-timeout=1m', ...line.split(' ')],
        { stdin: 'other\n' },
      );
      assert.equal(code, 0, `${line}: ${stderr}`);
      output = stdout;
    }
    return output;
  }

  /** Joins the queue of a lock. Returns the lease. */
  async contend(name: string): Promise<string> {
    const lease = /[\da-f]{16}/.exec(await this.synod('lease grant 600'))![0];
    await this.synod(`put ${name}/${lease.replace(/^0+/, '')} x --lease=${lease}`);
    return lease;
  }
}
