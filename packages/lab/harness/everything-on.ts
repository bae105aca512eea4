/** What a member needs to serve every capability, with or without TLS and passwords, and what its clients need. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import type { Credentials } from '../../server/test/capabilities/files/door-client.ts';
import { run } from '../../server/test/cli/client/recorded-terminal.ts';

/** Each has a flag `--listen-NAME-urls`. */
export const SERVED = ['client', 'zookeeper', 'consul', 'sqs', 's3', 'postgres', 'dashboard'] as const;

/** Where one member serves, each as `host:port`. */
export type Addresses = Readonly<Record<(typeof SERVED)[number], string>>;

/** What a client shows. Plain data, so that it can be passed to another process. */
export interface Access {
  /** Holds the members' files with secrets. */
  readonly directory: string;
  /** Stands in for root, and for PostgreSQL's role and database `postgres`. */
  readonly user?: string;
  /** Of root, of PostgreSQL's role `postgres`, and of the znodes' access lists. */
  readonly password: string;
  /** Of the role `postgres`, if it has another. */
  readonly postgresPassword?: string;
  /** Paths of PEM files. Undefined: plain text. */
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  /** Root's access key. Undefined: authentication is off. */
  readonly accessKey?: Credentials;
}

/** Writes the secrets. With `tlsHosts` also certificates for these addresses, from one authority for clients and one for peers. */
export function createAccess(directory: string, tlsHosts?: readonly string[]): Access {
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
  const password = randomBytes(12).toString('hex');
  write('password', password);
  write('passphrase', randomBytes(32).toString('hex'));
  if (tlsHosts === undefined) return { directory, password };
  const issue = (authority: TestAuthority, name: string) => {
    const { certificate, key } = authority.issue({ commonName: name, hosts: tlsHosts });
    return { cert: write(`${name}.pem`, certificate), key: write(`${name}-key.pem`, key) };
  };
  const [clients, peers] = [new TestAuthority('clients'), new TestAuthority('peers')];
  issue(clients, 'member');
  issue(clients, 'root');
  issue(peers, 'peer-member');
  write('peer-ca.pem', peers.certificate);
  // No user has this name, so the client has only the rights of its password.
  return {
    directory,
    password,
    tls: { ca: write('ca.pem', clients.certificate), ...issue(clients, 'nobody') },
  };
}

/** For a client that signs in as root by its certificate alone. */
export function byCertificate(access: Access): Access {
  const [cert, key] = [join(access.directory, 'root.pem'), join(access.directory, 'root-key.pem')];
  return access.tls === undefined ? access : { ...access, tls: { ...access.tls, cert, key } };
}

/** All flags but those for the name, the data, the peers' addresses and the first start. Call `installBundle` for PostgreSQL. */
export function everythingOn(addresses: Addresses, access: Access): string[] {
  const file = (name: string): string => join(access.directory, name);
  const socketScheme = access.tls === undefined ? 'tcp' : 'tls';
  return [
    ...SERVED.map((name) =>
      name === 'zookeeper' || name === 'postgres'
        ? `--listen-${name}-urls=${socketScheme}://${addresses[name]}`
        : `--listen-${name}-urls=${urlAt(addresses[name], access)}`,
    ),
    `--advertise-client-urls=${urlAt(addresses.client, access)}`,
    `--access-key-file=${file('passphrase')}`,
    `--postgres-password-file=${file('password')}`,
    '--files-reserve-bytes=0',
    ...(access.tls === undefined ? ['--sqs-allow-unsigned', '--files-allow-anonymous'] : []),
    ...(access.tls === undefined ? [] : ['', 'peer-']).flatMap((side) => [
      `--${side}cert-file=${file(`${side}member.pem`)}`,
      `--${side}key-file=${file(`${side}member-key.pem`)}`,
      `--${side}trusted-ca-file=${file(`${side}ca.pem`)}`,
      `--${side}client-cert-auth`,
    ]),
  ];
}

export function urlAt(address: string, { tls }: Access): string {
  return `${tls === undefined ? 'http' : 'https'}://${address}`;
}

/** The variables with which `synod` reaches the cluster, except for its endpoints. */
export function clientVariables({ tls, accessKey, password }: Access): Record<string, string> {
  return {
    ...(tls && { ETCDCTL_CACERT: tls.ca }),
    ...(tls?.cert && tls.key && { ETCDCTL_CERT: tls.cert, ETCDCTL_KEY: tls.key }),
    ...(accessKey && { ETCDCTL_USER: `root:${password}` }),
  };
}

/** Adds root and its access key to a cluster that serves, and enables authentication. */
export async function enableAuthentication({ client }: Addresses, access: Access): Promise<Access> {
  const flags = Object.entries(clientVariables(access)).map(
    ([name, value]) => `--${name.replace('ETCDCTL_', '').toLowerCase()}=${value}`,
  );
  const synod = async (line: string): Promise<string> => {
    const endpoints = `--endpoints=${urlAt(client, access)}`;
    const { code, stdout, stderr } = await run([
      endpoints,
      '--command-timeout=60s',
      ...flags,
      ...line.split(' '),
    ]);
    if (code !== 0) throw new Error(`synod ${line}: ${stderr}`);
    return stdout;
  };
  await synod(`user add root:${access.password}`);
  await synod('role add root');
  await synod('user grant-role root root');
  const { id, secret } = JSON.parse(await synod('access-key add root -w json')) as Credentials;
  await synod('auth enable');
  return { ...access, accessKey: { id, secret } };
}
