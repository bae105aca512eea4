/** A real API server and controller manager on the hub, with one Synod member as their store. For a process that `UNSHARE` has started. */
import { execFile, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { openSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { eventually } from '@synod/network/test/until.ts';
import { installFromConda } from '../../harness/install.ts';
import { createHub, HUB } from '../../harness/namespaces.ts';
import { CACHE, ROOT, SYNOD } from '../../harness/paths.ts';

export const CHART = join(ROOT, 'deploy/helm/synod');
/** The default of `helm` and `kubectl`. It enforces the pod security standard `restricted`. */
export const NAMESPACE = 'trial';
export const API_PORT = 6443;
const PROGRAMS = join(CACHE, 'kubernetes/bin');
const SERVER = `https://${HUB}:${API_PORT}`;
const CONTROLLERS = [
  ...['statefulset', 'garbagecollector', 'disruption', 'namespace'],
  ...['serviceaccount', 'root-ca-cert-publisher', 'pvc-protection'],
];
const COMMAND_TIMEOUT_MS = 600_000;

export class ControlPlane {
  private readonly directory: string;
  private readonly authority = new TestAuthority('kubernetes');
  private readonly token = randomUUID();

  /** The directory gets the credentials, the store and the logs. */
  static async start(directory: string): Promise<ControlPlane> {
    createHub();
    const plane = new ControlPlane(directory);
    plane.startApiServer();
    await eventually('the API server is ready', () => plane.kubectl('get --raw=/readyz'), { everyMs: 500 });
    plane.startProgram('controller-manager', [
      ...['kube-controller-manager', `--kubeconfig=${directory}/kubeconfig`, `--controllers=${CONTROLLERS}`],
      ...['--leader-elect=false', '--secure-port=0'],
    ]);
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await plane.call('POST /api/v1/namespaces', { metadata: { name: NAMESPACE, labels } });
    await eventually('the controllers run', () => plane.kubectl('get serviceaccount default'));
    return plane;
  }

  private constructor(directory: string) {
    this.directory = directory;
  }

  /** `line` has words without spaces. Resolves to the output. */
  kubectl(line: string, input = ''): Promise<string> {
    return this.run('kubectl', line, input);
  }

  helm(line: string, input = ''): Promise<string> {
    return this.run('helm', line, input);
  }

  /** `line`: `GET /path`. Resolves to undefined if the object is gone, or has been replaced. */
  async call<Result>(line: string, body?: object): Promise<Result | undefined> {
    const [method, path] = line.split(' ');
    const headers = {
      authorization: `Bearer ${this.token}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    };
    const sent = request(`${SERVER}${path}`, { method, headers, ca: this.authority.certificate });
    const json = body === undefined ? '' : JSON.stringify(body);
    // Node does not frame the body of a DELETE by itself.
    sent.setHeader('content-length', Buffer.byteLength(json)).end(json);
    const [answer] = (await once(sent, 'response')) as [IncomingMessage];
    const [status, content] = [answer.statusCode!, await text(answer)];
    if (status < 300) return JSON.parse(content);
    if (status === 404 || status === 409 || content.includes('metadata.uid')) return undefined;
    throw new Error(`${line}: ${content}`);
  }

  async list<Item>(kind: string): Promise<Item[]> {
    return (await this.call<{ items: Item[] }>(`GET /api/v1/${kind}`))!.items;
  }

  private startApiServer(): void {
    const write = (name: string, content: string): string => {
      writeFileSync(join(this.directory, name), content, { mode: 0o600 });
      return join(this.directory, name);
    };
    const { certificate, key } = this.authority.issue({ hosts: [HUB] });
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const tokenKey = write('token-key.pem', privateKey.export({ type: 'sec1', format: 'pem' }).toString());
    const cluster = { server: SERVER, 'certificate-authority-data': btoa(this.authority.certificate) };
    const config = {
      clusters: [{ name: 'hub', cluster }],
      users: [{ name: 'admin', user: { token: this.token } }],
      contexts: [{ name: 'hub', context: { cluster: 'hub', user: 'admin', namespace: NAMESPACE } }],
      'current-context': 'hub',
    };
    write('kubeconfig', JSON.stringify(config));
    this.startProgram('store', [...SYNOD, 'start', `--data-dir=${this.directory}/store`]);
    this.startProgram('api-server', [
      ...['kube-apiserver', '--etcd-servers=http://127.0.0.1:2379', '--authorization-mode=RBAC'],
      ...[`--bind-address=${HUB}`, `--advertise-address=${HUB}`, `--secure-port=${API_PORT}`],
      `--tls-cert-file=${write('api-server.pem', certificate)}`,
      `--tls-private-key-file=${write('api-server-key.pem', key)}`,
      `--token-auth-file=${write('tokens.csv', `${this.token},admin,admin,system:masters`)}`,
      `--service-account-key-file=${tokenKey}`,
      `--service-account-signing-key-file=${tokenKey}`,
      `--service-account-issuer=${SERVER}`,
      '--service-cluster-ip-range=10.96.0.0/24',
    ]);
  }

  private startProgram(name: string, [program, ...words]: readonly string[]): void {
    const file = join(this.directory, `${name}.log`);
    const log = openSync(file, 'a');
    const env = clientVariables(this.directory);
    spawn(program!, words, { env, stdio: ['ignore', log, log] })
      .on('exit', () => {
        throw new Error(`the ${name} has ended: see ${file}`);
      })
      .unref();
  }

  private async run(program: string, line: string, input: string): Promise<string> {
    const options = { env: clientVariables(this.directory), timeout: COMMAND_TIMEOUT_MS };
    const running = promisify(execFile)(program, line.split(' '), options);
    running.child.stdin!.on('error', () => {}).end(input);
    return (await running).stdout;
  }
}

export function installKubernetes(): void {
  installFromConda(join(PROGRAMS, 'helm'), [
    'kubernetes-helm=4.2.0',
    'kubernetes-server=1.34.3',
    'kubernetes-client=1.34.3',
  ]);
}

/** With these, `helm` and `kubectl` use the control plane in this directory, and none of the user's files. */
export function clientVariables(directory: string): Record<string, string> {
  return {
    PATH: `${PROGRAMS}:${process.env['PATH']}`,
    HOME: directory,
    KUBECONFIG: join(directory, 'kubeconfig'),
  };
}
