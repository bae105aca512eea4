/** One member in this process that serves every protocol with authentication and client certificates, and its callers. */

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { after, before } from 'node:test';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { CALLS } from '@synod/client/rpc.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { SimpleTokens } from '@synod/coordination/service/simple-tokens.ts';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { until } from '@synod/network/test/until.ts';
import type { AuditEntry } from '../../src/base/log/audit-entry.ts';
import { jsonToProtobuf } from '../../src/capabilities/keys/gateway/json-to-protobuf.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import type { Host } from '../../src/host/host.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { readConfig } from '../../src/member/config/read-config.ts';
import type { RunningMember } from '../../src/member/running-member.ts';
import { startMember } from '../../src/member/start-member.ts';
import { SignIns } from '../../src/services/dashboard/http/sign-ins.ts';
import type { Credentials } from '../capabilities/files/door-client.ts';
import { onServedCopy } from '../capabilities/queues/queue-member.ts';
import { logInto, TEST_TUNING } from '../member/test-cluster.ts';
import { grpcFrame, grpcReply, type Reply, SecureClient, type Sender, succeeded } from './secure-requests.ts';

/** All protected data contains this word. */
export const SECRET = 'classified';
export const BAD_CERTIFICATES = ['no', 'foreign', 'expired'];
export const PASSWORD = 'right';
export const APP_PREFIXES = [
  'app',
  '//queue/app',
  '//topic/app',
  '//files/app',
  '//service/app',
  '//event/app',
  '//node/',
  '//session/',
  '//operator/',
];
const HOUR_MS = 3_600_000;
const AUTHORITIES = { client: new TestAuthority('client'), peer: new TestAuthority('peer') };

export const digestOf = (user: string): string => `${user}:${hash('sha1', `${user}:${PASSWORD}`, 'base64')}`;

/** Dates the tokens of a sign-in an hour back. A jump of the member's whole clock would depose it as the leader. */
async function anHourAgo(signIn: () => Promise<Sender>): Promise<Sender> {
  const earlierMs = performance.now() - HOUR_MS;
  const nowMs = (): number => earlierMs;
  const { changed } = SimpleTokens.prototype;
  const { begin } = SignIns.prototype;
  SimpleTokens.prototype.changed = function (change) {
    changed.call(Object.create(this, { parts: { value: { ...Reflect.get(this, 'parts'), nowMs } } }), change);
  };
  SignIns.prototype.begin = function (request) {
    return begin.call(Object.create(this, { nowMs: { value: nowMs } }), request);
  };
  const sender = await signIn();
  SimpleTokens.prototype.changed = changed;
  SignIns.prototype.begin = begin;
  return sender;
}

export class GuardedMember {
  config!: MemberConfig;
  running!: RunningMember;
  host!: Host;
  /** The further replicated logs, by name. */
  readonly groups = new Map<string, CoordinationService>();
  /** By `client` or `peer`, and the kind of certificate. */
  readonly clients = new Map<string, SecureClient>();
  private readonly credentials = new Map<string, Omit<Sender, 'name' | 'tls'>>();
  private readonly cleanUps: (() => unknown)[] = [];
  readonly log = new RecordedEvents<string>();
  /** What the member has given to its audit log, if it has one. */
  readonly audited = new RecordedEvents<AuditEntry>();
  private readonly folder = new CertificateFolder({ after: (job) => this.cleanUps.push(job) });
  private nameCount = 0;

  /** Runs for all tests of the file. Further flags may name the files `password` and `passphrase`. */
  constructor(flags: readonly string[] = []) {
    before(async () => {
      await this.start(flags);
      await this.addUsers();
      await this.enable();
      // A member is ready for keys before its queues and files are open.
      await until(async () => (await this.own<HealthVerdict>('health judge')).isOk);
    });
    after(async () => {
      for (const client of this.clients.values()) client.close();
      await this.running?.stop();
      for (const job of this.cleanUps) job();
    });
  }

  get root(): Sender {
    return this.sender('root');
  }

  sender(name: string, certificate = 'valid'): Sender {
    return { ...this.credentials.get(name), name, tls: this.clients.get(`client ${certificate}`)! };
  }

  port(name: string): number {
    return this.running.protocolPorts[name]![0]!;
  }

  /** A new name that the application's roles cover. */
  newName(): string {
    return `app${++this.nameCount}`;
  }

  /** A call of etcd's API that must succeed, as root. */
  etcd<Body = Record<string, string>>(call: string, body: object = {}): Promise<Body> {
    const { tls, token = '' } = this.root;
    const [path] = CALLS.find((rpc) => rpc.path.endsWith(`/${call}`))!.gatewayPaths;
    return succeeded(
      tls.http(this.port('clients'), `POST ${path}`, { headers: { authorization: token }, body }),
    );
  }

  ownCall({ tls, token }: Sender, call: string, input: object): Promise<Reply> {
    const [service, action] = call.split(' ');
    const message = jsonToProtobuf(OWN_CALL.request, { service, action, input: JSON.stringify(input) });
    return grpcReply(tls.openGrpc(this.port('clients'), OWN_CALL.path, token).end(grpcFrame(message)));
  }

  /** One of Synod's own calls as root, without a connection. */
  own<Output>(call: string, input: object = {}): Promise<Output> {
    const [service = '', action = ''] = call.split(' ');
    const caller = { kind: 'user', name: 'root', authRevision: this.host.service.authRevision } as const;
    return this.host.calls.call({ service, action, input, caller }) as Promise<Output>;
  }

  page({ tls, pageToken = '' }: Sender, call: string, body: object, until?: RegExp): Promise<Reply> {
    const headers = { 'content-type': 'application/json', 'synod-token': pageToken };
    return tls.http(this.port('dashboard'), `POST /api/v1/${call}`, { headers, body, until });
  }

  /** Adds a user with a role of the same name. */
  async addUser(name: string, prefixes: readonly string[], permType = 'READWRITE'): Promise<void> {
    await Promise.all([this.etcd('UserAdd', { name, password: PASSWORD }), this.etcd('RoleAdd', { name })]);
    await Promise.all([
      this.etcd('UserGrantRole', { user: name, role: name }),
      ...prefixes.map((prefix) =>
        this.etcd('RoleGrantPermission', { name, perm: { permType, ...below(prefix) } }),
      ),
    ]);
  }

  async signIn(user: string): Promise<Sender> {
    const body = { name: user, password: PASSWORD };
    const [{ token }, page, key] = await Promise.all([
      this.etcd<{ token: string }>('Authenticate', body),
      succeeded<{ token: string }>(this.page(this.root, 'signIn', body)),
      this.own<Credentials>('access-keys add', { user }),
    ]);
    this.credentials.set(user, { user, password: PASSWORD, token, pageToken: page.token, key });
    return this.sender(user);
  }

  /** Enables authentication, and gives every column of the table its credentials. */
  async enable(): Promise<void> {
    await this.etcd('UserAdd', { name: 'revoked', password: PASSWORD });
    await this.etcd('UserGrantRole', { user: 'revoked', role: 'root' });
    await this.etcd('AuthEnable');
    this.credentials.set('expired', {
      ...(await anHourAgo(() => this.signIn('root'))),
      password: 'previous',
      signatureAgeMs: HOUR_MS,
    });
    for (const user of ['root', 'owner', 'reader', 'other', 'revoked']) await this.signIn(user);
    await this.etcd('UserDelete', { name: 'revoked' });
    const { token, pageToken, key } = this.root;
    const changed = (text = ''): string => (text.startsWith('A') ? 'B' : 'A') + text.slice(1);
    this.credentials.set('wrong', {
      user: 'root',
      password: 'wrong',
      token: changed(token),
      pageToken: changed(pageToken),
      key: { id: key!.id, secret: changed(key!.secret) },
    });
  }

  private async addUsers(): Promise<void> {
    await this.addUser('root', []);
    for (const password of ['previous', PASSWORD])
      await this.etcd('UserChangePassword', { name: 'root', password });
    await this.addUser('owner', APP_PREFIXES);
    await this.addUser('reader', APP_PREFIXES, 'READ');
    await this.addUser(
      'other',
      APP_PREFIXES.map((prefix) => `${prefix.replace('app', '')}other`),
    );
    await this.addUser(SECRET, [SECRET]);
  }

  private async start(flags: readonly string[]): Promise<void> {
    this.folder.write('password', PASSWORD);
    const result = readConfig({
      capabilities: CAPABILITIES,
      arguments: [
        ...['client', 'peer', 'metrics', 'consul', 'dashboard', 'sqs', 's3', 'webdav'].map(
          (name) => `--listen-${name}-urls=https://127.0.0.1:0`,
        ),
        ...['--listen-zookeeper-urls=tls://127.0.0.1:0', '--listen-dns-urls=dns://127.0.0.1:0'],
        ...[
          '--advertise-client-urls=https://127.0.0.1:0',
          '--initial-advertise-peer-urls=https://127.0.0.1:0',
        ],
        ...['--name=m1', '--bcrypt-cost=4', '--auth-token-ttl=1800', '--access-key-file=passphrase'],
        ...[
          '--dashboard-allow=edit,backup',
          '--queue-groups=1',
          '--election-timeout=10000',
          '--files-reserve-bytes=0',
        ],
        `--zookeeper-settings=extendedTypesEnabled=true;maxSessionTimeout=${HOUR_MS};admin.serverPort=0;admin.serverAddress=127.0.0.1;DigestAuthenticationProvider.superDigest=${digestOf('root')}`,
        ...this.certify('client'),
        ...this.certify('peer'),
        ...flags,
      ],
      environment: {},
      readFile: (path) => readFileSync(path),
      workingDirectory: dirname(this.folder.write('passphrase', 'a passphrase that only the tests use')),
      hasData: () => false,
    });
    assert.ok(result.ok, JSON.stringify(result));
    // The long election timeout keeps a stalled member the leader. It must not delay the expiry of a session.
    const { capabilities } = result.config;
    const zookeeper = { ...(capabilities['zookeeper'] as object), minSessionTimeoutMs: 1_000 };
    this.config = { ...result.config, capabilities: { ...capabilities, zookeeper } };
    this.running = await startMember(CAPABILITIES, this.config, logInto(this.log), {
      ...TEST_TUNING,
      onHost: (host) => this.observe(host),
    });
    await this.running.ready;
  }

  private observe(host: Host): void {
    this.host = host;
    const { audit } = host;
    if (audit !== undefined)
      Reflect.set(host, 'audit', (entry: AuditEntry) => {
        audit(entry);
        this.audited.push(entry);
      });
    const open = host.groups.openState.bind(host.groups);
    host.groups.openState = async (asked) => {
      const group = await open(asked);
      if (group !== undefined) this.groups.set(asked.name, group.service);
      return group;
    };
    onServedCopy(host, (name, service) => this.groups.set(name, service));
  }

  /** Replaces the certificate for clients and their authority. Returns a client that knows only the new authority. */
  rotate(): SecureClient {
    const authority = new TestAuthority('next');
    this.writeOwn('client', authority);
    this.folder.write('client-ca', authority.certificate);
    const client = new SecureClient('next', authority.certificate, authority.issue({ commonName: '' }));
    this.clients.set('client next', client);
    return client;
  }

  private writeOwn(side: string, authority: TestAuthority): string {
    const { key, certificate } = authority.issue({ commonName: 'root' });
    return this.folder.write(`${side}.pem`, key + certificate + authority.certificate);
  }

  /** Makes an authority with a client for each kind of certificate. Returns the member's flags. */
  private certify(side: 'client' | 'peer'): string[] {
    const authority = AUTHORITIES[side];
    const root = { commonName: 'root' };
    const certificates = {
      valid: authority.issue({ commonName: '' }),
      root: AUTHORITIES.client.issue(root),
      no: undefined,
      foreign: new TestAuthority(side).issue(root),
      expired: authority.issue({ ...root, notAfter: new Date('2001-01-01') }),
      revoked: authority.issue(root),
    };
    authority.revoke(certificates.revoked);
    for (const [name, own] of Object.entries(certificates))
      this.clients.set(`${side} ${name}`, new SecureClient(name, authority.certificate, own));
    const own = this.writeOwn(side, authority);
    const flag = side === 'peer' ? '--peer-' : '--';
    return [
      `${flag}cert-file=${own}`,
      `${flag}key-file=${own}`,
      `${flag}client-cert-auth`,
      `${flag}trusted-ca-file=${this.folder.write(`${side}-ca`, authority.certificate)}`,
      `--${side}-crl-file=${this.folder.write(`${side}-crl`, authority.revocations())}`,
    ];
  }
}

/** The range of a prefix in the JSON gateway. */
export function below(prefix: string): { key: string; range_end: string } {
  return {
    key: btoa(prefix),
    range_end: btoa(prefix.replace(/.$/, (last) => String.fromCharCode(last.charCodeAt(0) + 1))),
  };
}
