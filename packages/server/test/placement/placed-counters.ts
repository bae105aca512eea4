/** A cluster whose members all keep some toy groups by their placement. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { MemberService } from '@synod/coordination/service/member-service.ts';
import type { GroupList } from '@synod/dashboard/glance/group-list.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { counterModule } from '../../../simulator/test/toy-module/counter-module.ts';
import type { GroupState } from '../../src/engine/groups/groups-api.ts';
import type { Host } from '../../src/host/host.ts';
import { type ClusterOptions, type Ending, TestCluster, type TestMember } from '../member/test-cluster.ts';
import { synod } from '../recovery/counting-cluster.ts';

const { lead: _, ...NEVER_RESET } = { ...counterModule, since: 3 };

export async function placedCounters(ending: Ending, names: readonly string[], options: ClusterOptions) {
  const served = new Map(names.map((name) => [name, new Set<GroupState>()]));
  const hosts = new Map<string, Host>();
  const onHost = (host: Host): void => {
    hosts.set(host.config.name, host);
    for (const [name, copies] of served)
      host.groups.keepPlaced({
        name,
        modules: [NEVER_RESET],
        serve(state) {
          copies.add(state);
          state.closing.addEventListener('abort', () => copies.delete(state));
          return {
            async vacate() {
              copies.delete(state);
              await until(() => (state.service as MemberService).pendingCount === 0);
            },
          };
        },
      });
  };
  const cluster = await TestCluster.started(ending, { strictReconfiguration: false, ...options, onHost });
  const running = (): TestMember[] => cluster.members.filter((member) => member.running);
  const command = (line: string) => synod(running().slice(0, 1), ...line.split(' '));
  let turn = 0;
  return {
    cluster,
    command,
    hostOf: (member: TestMember) => hosts.get(member.config.name)!,
    named: (name: string) => cluster.members.find(({ config }) => config.name === name)!,
    /** At each host in turn. Resolves to the sum, or to the failure. */
    async add(name: string, amount: number): Promise<unknown> {
      const copies = served.get(name)!;
      await until(() => copies.size > 0);
      const { service } = [...copies][turn++ % copies.size]!;
      return new Promise((resolve) =>
        service.submitTo(
          counterModule,
          { module: 'counter', kind: 'add', amount },
          { complete: (result) => resolve(result.kind === 'counted' ? result.value : result) },
        ),
      );
    },
    settled: (): Promise<GroupList> =>
      persistently(async () => {
        const { code, stdout, stderr } = await command('group list --wait -w json');
        assert.equal(code, 0, stderr);
        return JSON.parse(stdout);
      }),
    async grow(): Promise<TestMember> {
      const added = await cluster.add(running()[0]!);
      await (await cluster.start(added)).ready;
      return added;
    },
  };
}

export function hasStore({ config }: TestMember, group: string): boolean {
  return existsSync(join(config.dataDirectory, 'groups', group, 'state.lmdb'));
}
