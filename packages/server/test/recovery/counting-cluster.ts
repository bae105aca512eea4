/** A cluster with a toy group, which each member hosts or not, as if by a flag. */

import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import type { MemberControl } from '@synod/coordination/control/member-control.ts';
import { until } from '@synod/network/test/until.ts';
import { counterModule } from '../../../simulator/test/toy-module/counter-module.ts';
import type { GroupState } from '../../src/engine/groups/groups-api.ts';
import type { Host } from '../../src/host/host.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { type ClusterOptions, type Ending, TestCluster, type TestMember } from '../member/test-cluster.ts';

export const LIMIT = { timeout: 300_000 };

/** @param hosting the names of the members that open the group from their next start on */
export async function countingCluster(ending: Ending, options: ClusterOptions, hosting: readonly string[]) {
  const flags = new Set(hosting);
  const hosts = new Map<string, Host>();
  const opened = new Map<string, Promise<GroupState | undefined>>();
  const controls = new Map<string, MemberControl>();
  const onHost = (host: Host, control: MemberControl): void => {
    const { name } = host.config;
    hosts.set(name, host);
    controls.set(name, control);
    if (flags.has(name))
      opened.set(name, host.groups.openState({ name: 'counter', modules: [{ ...counterModule, since: 3 }] }));
  };
  const cluster = await TestCluster.started(ending, {
    strictReconfiguration: false,
    keepsPorts: true,
    ...options,
    onHost,
  });
  const addOnce = async ({ config }: TestMember, amount: number): Promise<number | undefined> => {
    const group = await opened.get(config.name);
    return new Promise((resolve) =>
      group!.service.submitTo(
        counterModule,
        { module: 'counter', kind: 'add', amount },
        {
          complete: (result) => resolve(result.kind === 'counted' ? result.value : undefined),
        },
      ),
    );
  };
  return {
    cluster,
    flags,
    hostOf: ({ config }: TestMember) => hosts.get(config.name)!,
    controlOf: ({ config }: TestMember) => controls.get(config.name)!,
    /** Resolves to the sum. */
    async add(member: TestMember, amount: number): Promise<number | undefined> {
      await until(async () => (await addOnce(member, 0)) !== undefined);
      return addOnce(member, amount);
    },
    stop: (...members: TestMember[]) => Promise.all(members.map((member) => cluster.stop(member))),
    async restart(member: TestMember): Promise<void> {
      await cluster.stop(member);
      await (await cluster.start(member)).ready;
    },
    /** With other flags for this start. */
    async startWith(member: TestMember, changed: Partial<MemberConfig>) {
      const { config } = member;
      Object.assign(member, { config: { ...config, ...changed } });
      return await cluster.start(member).finally(() => Object.assign(member, { config }));
    },
  };
}

export function synod(members: readonly TestMember[], ...line: string[]) {
  const endpoints = members.map(({ running }) => `127.0.0.1:${running!.clientPorts[0]}`);
  return run([`--endpoints=${endpoints}`, '--command-timeout=20s', ...line]);
}

export async function listed({ client }: TestMember): Promise<TableMessage[]> {
  const { members } = await client.call('Cluster', 'MemberList', { linearizable: true });
  return (members as TableMessage[]).toSorted((a, b) => String(a['name']).localeCompare(String(b['name'])));
}

export async function namesAt(member: TestMember): Promise<unknown[]> {
  return (await listed(member)).map(({ name }) => name);
}
