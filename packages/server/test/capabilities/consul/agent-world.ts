/** A cluster with authentication and agents in this process. The agents reach each member through relays. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Relay, type RelayedLink } from '@synod/network/test/relay.ts';
import { AgentDirectory } from '../../../src/capabilities/consul/agent/agent-directory.ts';
import { readAgentFiles } from '../../../src/capabilities/consul/agent/config-files.ts';
import { HostAgent } from '../../../src/capabilities/consul/agent/host-agent.ts';
import { TargetRules } from '../../../src/capabilities/consul/checks/target-rules.ts';
import { answerSettings, DNS_FLAGS } from '../../../src/capabilities/consul/dns/dns-flags.ts';
import { enrolAgent } from '../../../src/capabilities/consul/hosts/enrolment.ts';
import type { Host } from '../../../src/host/host.ts';
import { AuthClient } from '../../member/auth-client.ts';
import type { Ending } from '../../member/test-cluster.ts';
import { ConsulClient, clientOf, consulCluster } from './consul-client.ts';

export const ROOT = 'root:secret';

/** Can drop all answers, while requests still arrive. */
class MutableRelay extends Relay {
  isMute = false;

  protected override passAnswers({ near, far }: RelayedLink): void {
    far.on('data', (bytes) => this.isMute || near.write(bytes));
  }

  protected override passClose(other: Socket): void {
    if (!this.isMute) super.passClose(other);
  }
}

/** Asserts that it succeeds. */
export async function ask<Answer = Record<string, string>>(
  client: ConsulClient,
  line: string,
  body?: unknown,
  token = '',
): Promise<Answer> {
  const { status, text } = await client.send(line, { token, body: JSON.stringify(body) ?? '' });
  assert.equal(status, 200, `${line}: ${text}`);
  return JSON.parse(text || 'null');
}

export async function agentWorld(ending: Ending) {
  const hosts: Host[] = [];
  const cluster = await consulCluster(ending, { size: 3, onHost: (host) => void hosts.push(host) });
  await cluster.upgraded();
  const members = await Promise.all(
    cluster.members.map(async (member) => {
      const relay = (await new MutableRelay().listen()).leadTo(`127.0.0.1:${clientOf(member).port}`);
      ending.after(() => relay.close());
      const clients = `http://127.0.0.1:${member.running!.clientPorts[0]}`;
      return {
        relay,
        endpoint: member.config.advertiseClientUrls[0]!,
        doors: { consul: relay.url, clients, postgres: clients, sqs: clients, s3: clients, webdav: clients },
      };
    }),
  );
  await new AuthClient(cluster.members[0]!).texts(
    ['Auth/UserAdd', { name: 'root', password: 'secret' }],
    ['Auth/UserGrantRole', { user: 'root', role: 'root' }],
    ['Auth/AuthEnable', {}],
  );
  const direct = clientOf(cluster.members[0]!);
  const asRoot = <Answer = Record<string, string>>(line: string, body?: unknown) =>
    ask<Answer>(direct, line, body, ROOT);
  await asRoot('PUT /v1/acl/policy', { Name: 'app', Rules: 'key_prefix "app/" { policy = "write" }' });
  const { service } = hosts[0]!;

  async function enrol(name: string, more: object = {}): Promise<string> {
    const secret = randomUUID();
    await enrolAgent(service, { name, secret, address: '192.0.2.7', ...more }, ['app']);
    return secret;
  }

  /** It knows only the last member at first. */
  async function newHost(test: Ending, name: string, content = '', heartbeatMs = 1_000) {
    const directory = new AgentDirectory(mkdtempSync(join(tmpdir(), 'synod-agent-')));
    const file = join(directory.path, 'services.hcl');
    const secret = await enrol(name);
    writeFileSync(file, content);
    directory.write('agent', {
      name,
      secret,
      tokenId: 'id',
      endpoints: [members[2]!.endpoint],
      authorities: '',
    });
    const started: HostAgent[] = [];
    test.after(() => {
      for (const agent of started) agent.stop();
      rmSync(directory.path, { recursive: true });
    });
    async function start(address = '192.0.2.7', dns = 0) {
      const lines: string[] = [];
      const note = (line: string): void => void lines.push(line);
      const agent = new HostAgent({
        credential: directory.read('agent')!,
        directory,
        address,
        listenHost: '127.0.0.1',
        ports: { http: 0, dns, etcd: 0, postgres: 'off', sqs: 'off', s3: 'off', webdav: 'off' },
        hosts: [],
        dns: answerSettings({ of: (origin) => ({ origin, text: DNS_FLAGS[origin].default }) }),
        rules: new TargetRules(['127.0.0.1']),
        readFiles: () => readAgentFiles([file], true),
        log: { debug: note, info: note, warn: note, error: note },
        doorsOf: (wanted) => members.find(({ endpoint }) => endpoint === wanted)!.doors,
        heartbeatMs,
      });
      started.push(agent);
      await agent.start();
      const resolver = new Resolver();
      resolver.setServers([`127.0.0.1:${agent.ports.dns}`]);
      const resolve = (wanted: string): Promise<string> =>
        resolver.resolve4(wanted).then(String, ({ code }) => code);
      return { agent, lines, resolve, api: new ConsulClient(agent.ports.http!) };
    }
    return { ...(await start()), start, file, secret, directory };
  }

  return { members, direct, asRoot, enrol, newHost };
}
