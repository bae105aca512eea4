/** Seven members whose two groups of queues have three copies each. So no member has both groups, and one has neither. */
import { MEMBER_CALLER, type PlacementCommand, placementsModule } from '@synod/coordination';
import type { Placements } from '@synod/coordination/groups/placements-module.ts';
import { until } from '@synod/network/test/until.ts';
import type { Host } from '../../../src/host/host.ts';
import { submit } from '../../../src/host/service-calls.ts';
import { stateOf } from '../../member/module-state.ts';
import { type ClusterOptions, type Ending, TestCluster, type TestMember } from '../../member/test-cluster.ts';
import { ANY_PORT, clientAt } from './queue-member.ts';

export const SPREAD_SQS = { ...ANY_PORT, groups: 2 };
const GROUPS = ['queues-1', 'queues-2'];

export class SpreadCluster {
  readonly cluster: TestCluster;
  private readonly hosts: ReadonlyMap<string, Host>;

  private constructor(cluster: TestCluster, hosts: ReadonlyMap<string, Host>) {
    this.cluster = cluster;
    this.hosts = hosts;
  }

  static async started(ending: Ending, protocol: ClusterOptions['protocol'] & {}): Promise<SpreadCluster> {
    const hosts = new Map<string, Host>();
    const cluster = await TestCluster.started(ending, {
      protocol,
      size: 7,
      sqs: SPREAD_SQS,
      electionTimeoutMs: 2_000,
      onHost: (host) => hosts.set(host.config.name, host),
    });
    const spread = new SpreadCluster(cluster, hosts);
    for (const name of GROUPS)
      await spread.place({ module: 'placements', kind: 'setCopies', name, copies: 3 });
    for (const group of ['1', '2']) await clientAt(cluster.members[0]!).queue({}, { 'synod:group': group });
    await spread.untilApart();
    return spread;
  }

  /** The running members that have neither group. */
  get outsiders(): TestMember[] {
    const hosts = [...this.hostsOf(1), ...this.hostsOf(2)];
    return this.running.filter((member) => !hosts.includes(member));
  }

  get running(): TestMember[] {
    return this.cluster.members.filter(({ running }) => running !== undefined);
  }

  hostAt({ config }: TestMember): Host {
    return this.hosts.get(config.name)!;
  }

  hostsOf(group: number): TestMember[] {
    const ids: string[] = this.hostAt(this.running[0]!).groups.hostsOf(`queues-${group}`);
    return this.cluster.members.filter(({ config }) => ids.includes(config.memberId));
  }

  leaderOf(group: number): Promise<TestMember> {
    const leads = (member: TestMember): boolean =>
      this.hostAt(member)
        .groups.list()
        .some(({ name, status }) => name === `queues-${group}` && status?.role === 'leader');
    return until(() => this.running.find(leads));
  }

  /** Moves the member's copy to the one that has none. Afterwards it may get one again. */
  async empty(member: TestMember): Promise<void> {
    const drain = { module: 'placements', kind: 'drain', member: member.config.memberId } as const;
    await this.place({ ...drain, isDrained: true });
    await until(() => this.outsiders.includes(member));
    await this.untilApart();
    await this.place({ ...drain, isDrained: false });
  }

  /** The sum of a series over the running members. */
  async metric(series: string, members = this.running): Promise<number> {
    const values = members.map(async ({ running }) => {
      const page = await (await fetch(`http://127.0.0.1:${running!.clientPorts[0]}/metrics`)).text();
      return Number(
        page
          .split('\n')
          .find((line) => line.startsWith(`${series} `))
          ?.slice(series.length) ?? 0,
      );
    });
    return (await Promise.all(values)).reduce((sum, value) => sum + value, 0);
  }

  private async untilApart(): Promise<void> {
    const isApart = (placements: Placements): boolean =>
      GROUPS.every((name) => placements.of(name)?.stage === 'settled') &&
      new Set(GROUPS.flatMap((name) => placements.of(name)?.hosts ?? [])).size === 6;
    for (const member of this.running) {
      const placements = await stateOf(this.hostAt(member).service, placementsModule);
      await until(() => isApart(placements));
    }
  }

  private async place(command: PlacementCommand): Promise<void> {
    const { service } = this.hostAt(this.running[0]!);
    await until(
      async () =>
        (await submit(service, placementsModule, command, MEMBER_CALLER)).kind === 'placementChanged',
    );
  }
}
