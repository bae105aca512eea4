/**
 * Copies the znodes of one ZooKeeper server to another, through the protocol of clients. Says what it could not copy, and why.
 * Times, versions and zxids of the copies are new, because no client can set them.
 */
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import { type Acl, ALL_PERMISSIONS, NO_SESSION, OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { OPCODE } from '../records/opcodes.ts';
import { REPLIES, REQUESTS } from '../records/records.ts';
import { creationsOf, raiseSequence } from './sequence-numbers.ts';
import { RequestRefused, type ZooKeeperClient } from './zookeeper-client.ts';

/** Why a znode was not copied as it is. */
export type LeftReason =
  | 'ephemeral'
  | 'unreadable'
  | 'hiddenPasswords'
  | 'alreadyThere'
  | 'refused'
  | 'vanished'
  | 'sequenceRestarts';

export interface CopyOptions {
  readonly source: ZooKeeperClient;
  readonly target: ZooKeeperClient;
  /** Replaces the data and the access lists of znodes that the target has already. */
  readonly overwrite: boolean;
  readonly onProgress: (copied: number) => void;
}

export interface CopyReport {
  readonly copied: number;
  readonly bytes: number;
  /** Paths that were changed in the source after the copy began. */
  readonly changed: readonly string[];
  readonly left: ReadonlyMap<LeftReason, readonly string[]>;
}

/** Znodes that are copied at the same time. */
const AT_ONCE_MAX = 256;
/** Sequential znodes end with ten digits. */
const SEQUENTIAL = /\d{10}$/;
/** Restoring a count takes two operations for each former child. It is left above this, unless sequential children show a need. */
const FORMER_CHILDREN_MAX = 1_000_000;
/** Clients create it with a quota, and servers write into it what they count. */
const QUOTA_COUNTS = /^\/zookeeper\/quota\/.*\/zookeeper_stats$/;
const NOTHING_COUNTED = Buffer.from('count=0,bytes=0');

interface Znode {
  readonly path: string;
  readonly data: Uint8Array | null;
  readonly acl: Acl;
  readonly children: readonly string[];
  /** Children that were ever created below it. */
  readonly creations: number;
}

export async function copyTree(options: CopyOptions): Promise<CopyReport> {
  const copy = new TreeCopy(options);
  await copy.run();
  return copy;
}

class TreeCopy implements CopyReport {
  copied = 0;
  bytes = 0;
  readonly changed: string[] = [];
  readonly left = new Map<LeftReason, string[]>();
  private readonly options: CopyOptions;
  /** The last change of the source when the copy began. */
  private startZxid = 0;
  /** Znodes to copy, the next one last, so that few are remembered at a time. */
  private open: string[] = [];
  /** Access lists that would keep the copy from creating children, and so come last. */
  private readonly lateAcls: { readonly path: string; readonly acl: Acl }[] = [];
  /** Znodes that may have had sequential children, and how many were ever created there. */
  private readonly numbered: { readonly path: string; readonly creations: number }[] = [];

  constructor(options: CopyOptions) {
    this.options = options;
  }

  async run(): Promise<void> {
    const { source, target } = this.options;
    // The server may lag behind the others. From here on it has what was committed before.
    await source.request(OPCODE.sync, [REQUESTS.sync, { path: '/' }], REPLIES.sync);
    this.startZxid = source.zxid;
    // The quotas come last, so that they count what is there.
    for (const top of ['/', '/zookeeper/quota']) {
      this.open = [top];
      await this.copyAll();
      for (const { path, creations } of this.numbered.splice(0))
        if (!(await raiseSequence(target, path, creations))) this.leave('sequenceRestarts', path);
    }
    for (const { path, acl } of this.lateAcls.reverse())
      await target.setAcl(path, acl).catch(this.unlessRefused(path));
  }

  private async copyAll(): Promise<void> {
    const running = new Set<Promise<void>>();
    while (this.open.length > 0 || running.size > 0) {
      const path = running.size < AT_ONCE_MAX ? this.open.pop() : undefined;
      if (path === undefined) await Promise.race(running);
      else {
        const job: Promise<void> = this.copy(path).finally(() => running.delete(job));
        running.add(job);
      }
    }
  }

  private async copy(path: string): Promise<void> {
    const znode = await this.read(path);
    if (znode === undefined || !(await this.write(znode))) return;
    const { children, creations } = znode;
    // The former children may have been sequential, as those of an empty queue or a free lock.
    const former = creations - children.length;
    if (children.some((name) => SEQUENTIAL.test(name)) || (former > 0 && former <= FORMER_CHILDREN_MAX))
      this.numbered.push({ path, creations });
    else if (former > 0) this.leave('sequenceRestarts', path);
    for (const name of children) {
      const child = path === '/' ? `/${name}` : `${path}/${name}`;
      if (child !== '/zookeeper') this.open.push(child);
    }
  }

  /** Undefined: there is nothing to copy. */
  private async read(path: string): Promise<Znode | undefined> {
    const { source } = this.options;
    try {
      const [{ data, stat }, acl, children] = await Promise.all([
        source.getData(path),
        source.getAcl(path),
        source.getChildren(path),
      ]);
      if (stat.ephemeralOwner !== NO_SESSION) return this.leave('ephemeral', path);
      // Servers show the hash of a password only to those who may change the list.
      if (acl.some(({ scheme, id }) => scheme === 'digest' && id.endsWith(':x')))
        return this.leave('hiddenPasswords', path);
      if (Math.max(stat.mzxid, stat.pzxid) > this.startZxid) this.changed.push(path);
      return {
        path,
        data: QUOTA_COUNTS.test(path) ? NOTHING_COUNTED : data,
        acl,
        children,
        creations: creationsOf(stat),
      };
    } catch (error) {
      if (!(error instanceof RequestRefused)) throw error;
      return this.leave(error.code === TREE_ERROR.noNode ? 'vanished' : 'unreadable', path);
    }
  }

  /** @returns whether the target has the znode now */
  private async write(znode: Znode): Promise<boolean> {
    const { target, onProgress } = this.options;
    const { path, data, acl, children } = znode;
    if (path === '/zookeeper/quota') return true;
    const isOpen = children.length === 0 || isOpenAcl(acl);
    try {
      if (path === '/') await this.replace(znode);
      else await target.create(path, data, isOpen ? acl : [...acl, OWN_RIGHTS]);
      if (!isOpen) this.lateAcls.push({ path, acl });
    } catch (error) {
      if (!(error instanceof RequestRefused)) throw error;
      if (error.code !== TREE_ERROR.nodeExists) {
        this.leave('refused', path);
        return false;
      }
      if (QUOTA_COUNTS.test(path)) return true;
      if (!this.options.overwrite) {
        this.leave('alreadyThere', path);
        return true;
      }
      await this.replace(znode).catch(this.unlessRefused(path));
      this.lateAcls.push({ path, acl });
    }
    this.copied++;
    this.bytes += data?.length ?? 0;
    onProgress(this.copied);
    return true;
  }

  private async replace({ path, data }: Znode): Promise<void> {
    if (path !== '/' || (data?.length ?? 0) > 0) await this.options.target.setData(path, data);
  }

  private unlessRefused(path: string): (error: unknown) => void {
    return (error) => {
      if (!(error instanceof RequestRefused)) throw error;
      this.leave('refused', path);
    };
  }

  private leave(reason: LeftReason, path: string): undefined {
    const paths = this.left.get(reason);
    if (paths === undefined) this.left.set(reason, [path]);
    else paths.push(path);
  }
}

/** Becomes the identity of the copy's own connection. */
const OWN_RIGHTS = { permissions: ALL_PERMISSIONS, scheme: 'auth', id: '' } as const;

function isOpenAcl(acl: Acl): boolean {
  const [open] = OPEN_ACL;
  return acl.some(
    ({ permissions, scheme, id }) =>
      permissions === open!.permissions && scheme === open!.scheme && id === open!.id,
  );
}
