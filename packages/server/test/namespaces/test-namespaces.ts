/** Namespaces of a test cluster, made and used with the command. */
import assert from 'node:assert/strict';
import type { ListedNamespace } from '@synod/dashboard/glance/namespace-list.ts';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { endpointOf } from '../backup/test-backups.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import type { TestCluster, TestMember } from '../member/test-cluster.ts';

export type CreatedNamespace = ListedNamespace & { readonly password?: string };

/** For four members. */
export const freeNamespacePort = (): Promise<number> => freePortsFrom([0, 10, 20, 30]);

export const portAt = ({ config }: TestMember, { port }: { readonly port: number }): number =>
  port + config.namespacePortOffset!;

export const through = (member: TestMember, namespace: { readonly port: number }): string =>
  `--endpoints=${member.config.clientTls ? 'https://' : ''}127.0.0.1:${portAt(member, namespace)}`;

/** The output of a command that must succeed. */
export async function synod(...line: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(line);
  assert.equal(code, 0, stderr);
  return stdout;
}

export const synodJson = async <Output>(...line: string[]): Promise<Output> =>
  JSON.parse(await synod(...line, '-w', 'json'));

export async function assertRefused(reason: RegExp, ...line: string[]): Promise<void> {
  const { code, stderr } = await run(line);
  assert.match(stderr, reason);
  assert.notEqual(code, 0);
}

export async function createNamespace(
  { members: [first] }: TestCluster,
  name: string,
  ...flags: string[]
): Promise<CreatedNamespace> {
  const port = `--port=${await freeNamespacePort()}`;
  return await synodJson(endpointOf(first!), 'namespace', 'create', name, port, ...flags);
}

export function placesOf({ members }: TestCluster, { hosts }: ListedNamespace) {
  const isHost = ({ config }: TestMember): boolean => hosts.includes(config.name);
  return { hosts: members.filter(isHost), others: members.filter((member) => !isHost(member)) };
}

export async function enableAuth(...endpoint: string[]): Promise<void> {
  await synod(...endpoint, 'user', 'add', 'root:secret');
  await synod(...endpoint, 'user', 'grant-role', 'root', 'root');
  await synod(...endpoint, 'auth', 'enable');
}
