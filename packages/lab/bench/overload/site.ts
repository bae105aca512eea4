/** Three members with authentication, and the users that the overload and the churn need. Works for etcd too. */
import { chmodSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { eventually } from '@synod/network/test/until.ts';
import type { Credentials } from '../../../server/test/capabilities/files/door-client.ts';
import { run } from '../../../server/test/cli/client/recorded-terminal.ts';
import { Cluster } from '../../harness/cluster.ts';
import { type Access, createAccess, everythingOn, SERVED } from '../../harness/everything-on.ts';
import { removeData } from '../../harness/remove-data.ts';
import type { Target } from '../../harness/target.ts';

export const DOORS = [...SERVED, 'webdav'] as const;
export type Door = (typeof DOORS)[number];
/** Each as `host:port`. */
export type Doors = Readonly<Record<Door, string>>;

const USERS = ['root', 'flooder', 'quiet'] as const;
export type UserName = (typeof USERS)[number];

export interface SitePlan {
  readonly target: Target;
  /** Those that are open beside the port for etcd's clients. */
  readonly doors: readonly Door[];
  readonly flags: readonly string[];
  readonly directory: string;
}

interface MemberStatus {
  readonly header: { readonly member_id: number };
  readonly leader: number;
}

export class Site {
  readonly cluster: Cluster;
  /** By the member's place. */
  readonly doors: readonly Doors[];
  /** All users have its password. */
  readonly access: Access;
  /** Empty for etcd. */
  readonly accessKeys: Partial<Record<UserName, Credentials>> = {};

  private constructor(cluster: Cluster, doors: readonly Doors[], access: Access) {
    this.cluster = cluster;
    this.doors = doors;
    this.access = access;
  }

  /** Starts no process, so that the caller can arrange for `destroy` first. */
  static async prepare({ target, doors, flags, directory }: SitePlan): Promise<Site> {
    const access = createAccess(mkdtempSync(join(directory, 'overload-')));
    const ports = await freePorts(3 * DOORS.length);
    const all = [0, 1, 2].map(
      () => Object.fromEntries(DOORS.map((door) => [door, `127.0.0.1:${ports.pop()}`])) as Doors,
    );
    const isWanted = (flag: string): boolean =>
      flag.includes('-urls=')
        ? doors.some((door) => door !== 'client' && flag.startsWith(`--listen-${door}-`))
        : target.name !== 'etcd' && !flag.includes('-allow-');
    const cluster = await Cluster.prepare({
      target,
      parentDirectory: access.directory,
      hasNamespaces: target.name !== 'etcd',
      extraFlags: flags,
      flagsOf: (at) =>
        [...everythingOn(all[at]!, access), `--listen-webdav-urls=http://${all[at]!.webdav}`].filter(
          isWanted,
        ),
    });
    // Under root, PostgreSQL runs as another user.
    for (const path of [access.directory, cluster.directory]) chmodSync(path, 0o755);
    const withClients = cluster.members.map(({ endpoint }, at) => ({ ...all[at]!, client: endpoint }));
    return new Site(cluster, withClients, access);
  }

  /** The flooder and the quiet user may read and write everything, but lack the role root. */
  async start(): Promise<void> {
    await this.cluster.startAll();
    await this.synod('role add root');
    await this.synod('role add all');
    for (const keys of ['--from-key !', '--prefix //'])
      await this.synod(`role grant-permission all readwrite ${keys}`);
    for (const user of USERS) {
      await this.synod(`user add ${user}:${this.access.password}`);
      await this.synod(`user grant-role ${user} ${user === 'root' ? 'root' : 'all'}`);
      if (this.cluster.members[0]!.options.target.name !== 'etcd')
        this.accessKeys[user] = JSON.parse(await this.synod(`access-key add ${user} -w json`));
    }
    await this.synod('auth enable');
  }

  /** Runs a client command as root. Resolves to its output. */
  async synod(line: string, endpoints = this.cluster.endpoints): Promise<string> {
    const own = [`--endpoints=${endpoints}`, '--command-timeout=30s', `--user=root:${this.access.password}`];
    const { code, stdout, stderr } = await run([...own, ...line.split(' ')]);
    if (code !== 0) throw new Error(`synod ${line}: ${stderr.trim()}`);
    return stdout;
  }

  /** The place of the member that leads the keys. */
  async leaderPlace(): Promise<number> {
    const find = async (): Promise<{ place: number } | false> => {
      const rows: { Status: MemberStatus }[] = JSON.parse(await this.synod('endpoint status -w json'));
      const place = rows.findIndex(({ Status }) => Status.leader === Status.header.member_id);
      return place >= 0 && { place };
    };
    return (await eventually('a member leads', find, { everyMs: 500 })).place;
  }

  async destroy(): Promise<void> {
    await this.cluster.destroy();
    if (process.env['SYNOD_INTEROP_KEEP'] !== '1') await removeData(this.access.directory);
  }
}
