/** Synod, etcd and ZooKeeper in the one shape that `--overload` measures. */
import { join } from 'node:path';
import { RPC } from '@synod/client/rpc.ts';
import { persistently } from '@synod/network/test/until.ts';
import { askWord } from '../../../server/test/capabilities/zookeeper/frame-client.ts';
import { installEtcdServer } from '../../harness/etcd-releases.ts';
import { type Target, targetNamed } from '../../harness/target.ts';
import { startZooKeeper } from '../../interop/zookeeper/ensembles.ts';
import { Client, type Visitor } from './client.ts';
import { LOCK_SECONDS } from './scenarios/scenario.ts';
import { type Door, Site } from './site.ts';
import { diskMib } from './usage.ts';

export const MEMORY_LIMIT_MIB = 1024;
const ADDRESSES = { flooder: '127.0.0.2', quiet: '127.0.0.3' };
const SHORT_SESSIONS = `minSessionTimeout=${1_000 * LOCK_SECONDS}`;

export type Visitors = Readonly<Record<'flooder' | 'quiet', Visitor>>;

export interface Servers {
  /** Resolves to the processes of the members. */
  start(): Promise<readonly number[]>;
  /** Signs both users in at the leader. */
  visitors(): Promise<Visitors>;
  /** The result tells what has happened since this call. Only Synod has a longest hold. */
  observe(): Promise<() => Promise<{ readonly elections: number; readonly holdMs?: number }>>;
  /** Of the largest member. */
  diskMib(): Promise<number>;
  destroy(): Promise<void>;
}

export function synodServers(target: Target, doors: readonly Door[], directory: string): Promise<Servers> {
  const leadingArguments = [
    `--import=${join(import.meta.dirname, 'hold-probe.ts')}`,
    ...target.leadingArguments,
  ];
  const flags = [`--memory-limit=${MEMORY_LIMIT_MIB}MiB`, `--zookeeper-settings=${SHORT_SESSIONS}`];
  return Site.prepare({ target: { ...target, leadingArguments }, doors, flags, directory }).then(serversOf);
}

export function etcdServers(directory: string): Promise<Servers> {
  const target = { ...targetNamed('etcd'), command: installEtcdServer('3.7')! };
  return Site.prepare({ target, doors: [], flags: [], directory }).then(serversOf);
}

export function serversOf(site: Site): Servers {
  const { members } = site.cluster;
  return {
    start: () => site.start().then(() => members.map(({ processId }) => processId)),
    async visitors() {
      const at = site.doors[await site.leaderPlace()]!;
      const signIn = async (name: keyof Visitors): Promise<Visitor> => {
        const stranger = { at, name, from: ADDRESSES[name], accessKey: site.accessKeys[name] };
        const client = new Client(stranger);
        const signedIn = client.etcd(RPC.authenticate, { name, password: site.access.password });
        return { ...stranger, token: (await signedIn.finally(() => client.close())).token };
      };
      return { flooder: await signIn('flooder'), quiet: await signIn('quiet') };
    },
    async observe() {
      const lengths = members.map((member) => member.log().length);
      return async () => {
        const log = members.map((member, at) => member.log().slice(lengths[at])).join('');
        const holds = log.match(/(?<=held for )\d+(?= ms\n)/g)?.map(Number) ?? [];
        return {
          elections: log.match(/is now leader|became leader at term/g)?.length ?? 0,
          ...(members[0]!.options.target.name !== 'etcd' && { holdMs: Math.max(0, ...holds) }),
        };
      };
    },
    diskMib: async () =>
      Math.max(...(await Promise.all(members.map(({ options }) => diskMib(options.dataDir))))),
    destroy: () => site.destroy(),
  };
}

/** Its users differ only by their addresses. */
export async function zookeeperServers(): Promise<Servers> {
  // The heap that zkServer.sh gives it.
  const ensemble = await startZooKeeper({ memberCount: 3, settings: [SHORT_SESSIONS], flags: ['-Xmx1000m'] });
  const leader = async (): Promise<{ port: number; epoch: number }> => {
    const said = await Promise.all(ensemble.ports.map((port) => askWord(port, 'srvr').catch(() => '')));
    const place = said.findIndex((text) => text.includes('Mode: leader'));
    if (place < 0) throw new Error('no server leads');
    return {
      port: ensemble.ports[place]!,
      epoch: Math.floor(Number(/Zxid: (\w+)/.exec(said[place]!)![1]) / 2 ** 32),
    };
  };
  const elected = () => persistently(leader, { everyMs: 500, withinMs: 20_000 });
  return {
    start: async () => ensemble.processIds,
    async visitors() {
      const at = { zookeeper: `127.0.0.1:${(await elected()).port}` };
      const visitor = (name: keyof Visitors): Visitor => ({ name, at, from: ADDRESSES[name] });
      return { flooder: visitor('flooder'), quiet: visitor('quiet') };
    },
    async observe() {
      const before = await elected();
      return async () => ({
        elections: (await elected().catch(() => ({ epoch: before.epoch + 1 }))).epoch - before.epoch,
      });
    },
    diskMib: async () => (await diskMib(ensemble.directory)) / 3,
    destroy: ensemble.destroy,
  };
}
