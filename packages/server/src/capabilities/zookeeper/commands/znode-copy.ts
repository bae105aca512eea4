/**
 * Makes one znode of the target as it is in the source. Data and counters are read and written together, so two znodes with equal
 * stats and access lists are equal.
 */
import { isDeepStrictEqual } from 'node:util';
import { permits } from '@synod/coordination/tree/access-lists.ts';
import type { ImportedZnode, ZnodeCounters } from '@synod/coordination/tree/tree-commands.ts';
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import {
  type Acl,
  ALL_PERMISSIONS,
  NO_SESSION,
  PERMISSION,
  type ZnodeStat,
} from '@synod/coordination/tree/znode.ts';
import { type Finding, type Findings, STILL_CHANGING } from '../../../services/imports/copying/findings.ts';
import type { ImportRules } from '../../../services/imports/copying/import-options.ts';
import { ERROR } from '../records/error-codes.ts';
import { codeOfRefusal, type ZooKeeperClient } from './zookeeper-client.ts';

/** By path: the real access list of each znode to which the import has added its own rights until it ends. */
export type LentRights = Map<string, Acl>;

export interface ZnodeCopyParts {
  readonly source: ZooKeeperClient;
  readonly target: ZooKeeperClient;
  readonly sourceNumber: number;
  readonly options: ImportRules;
  readonly lent: LentRights;
  /** At the target. Then it needs no rights of its own. */
  readonly isSuperuser: boolean;
  readonly findings: Findings | undefined;
}

interface Head {
  readonly acl: Acl;
  readonly stat: ZnodeStat;
}

const EPHEMERAL: Finding = { text: 'that are ephemeral in the source, and were left out', isHarmless: true };
const UNREADABLE: Finding = {
  text: 'that may not be read at the source (give --source-auth or --source-sasl)',
};
const HIDDEN_PASSWORDS: Finding = {
  text: 'whose access lists hide password hashes (give --source-auth with the right to administer them)',
};
const CLOSED: Finding = {
  text: 'that are closed at the target (give its superuser with --target-auth or --target-sasl)',
};
const EPHEMERAL_THERE: Finding = { text: 'that meet an ephemeral znode of the target (stop its clients)' };

const TARGET_REFUSALS: ReadonlyMap<number, Finding> = new Map([
  [TREE_ERROR.noPermission, CLOSED],
  [TREE_ERROR.noNode, STILL_CHANGING],
  [TREE_ERROR.noChildrenForEphemerals, EPHEMERAL_THERE],
  [
    TREE_ERROR.invalidAcl,
    {
      text: 'whose access lists have a scheme that Synod lacks (change them; sasl needs this release at all members)',
    },
  ],
  [
    TREE_ERROR.quotaExceeded,
    { text: 'that exceed a quota of the target (raise it, or --quota-backend-bytes)' },
  ],
  [TREE_ERROR.badArguments, { text: 'that are too large for the target (raise --max-request-bytes)' }],
]);

/** Znodes that are treated at the same time. */
const AT_ONCE_MAX = 256;
/** Clients create it with a quota, and servers write into it what they count. */
const QUOTA_COUNTS = /^\/zookeeper\/quota\/.*\/zookeeper_stats$/;
/** Becomes the identities of the import's own connection. */
const OWN_RIGHTS = { permissions: ALL_PERMISSIONS, scheme: 'auth', id: '' } as const;

export class ZnodeCopy {
  private readonly parts: ZnodeCopyParts;

  constructor(parts: ZnodeCopyParts) {
    this.parts = parts;
  }

  /** Resolves to the paths of its children on both sides, if they are wanted. */
  async mend(path: string, wantsChildren: boolean): Promise<readonly string[]> {
    const { source, target, findings } = this.parts;
    const [original, copy] = await Promise.all([headAt(source, path), headAt(target, path)]);
    if (original === 'closed' || copy === 'closed')
      return this.note(original === 'closed' ? UNREADABLE : CLOSED, path);
    if (original === undefined || original.stat.ephemeralOwner !== NO_SESSION) {
      if (original !== undefined) this.note(EPHEMERAL, path);
      if (copy !== undefined) await this.delete(path);
      return [];
    }
    // Servers show the hash of a password only to those who may change the list.
    if (original.acl.some(({ scheme, id }) => scheme === 'digest' && id.endsWith(':x')))
      return this.note(HIDDEN_PASSWORDS, path);
    try {
      if (copy !== undefined && this.isEqual(path, original, copy)) findings?.countEqual('znodes', 1);
      else if (!(await this.write(path, original, copy)) && copy === undefined) return [];
      if (!wantsChildren) return [];
      const [here, there] = await Promise.all([
        original.stat.childCount > 0 ? childrenAt(source, path) : [],
        (copy?.stat.childCount ?? 0) > 0 ? childrenAt(target, path) : [],
      ]);
      return [...new Set([...here, ...there])];
    } catch (error) {
      return this.note(codeOfRefusal(error) === TREE_ERROR.noNode ? STILL_CHANGING : UNREADABLE, path);
    }
  }

  /** Gives the znodes their real access lists. One that a client has changed meanwhile does not stop the others. */
  async returnRights(): Promise<void> {
    const { target, lent } = this.parts;
    await visitAll([...lent.keys()], async (path) => {
      const error = await target
        .getData(path)
        .then(
          ({ data, stat }) => this.send(path, { ...countersOf(stat), data, acl: lent.get(path)! }, false),
          codeOfRefusal,
        );
      if (error === ERROR.ok || error === TREE_ERROR.noNode) lent.delete(path);
      return [];
    });
    const [first] = lent.keys();
    if (first !== undefined)
      throw new Error(
        `${lent.size} znodes, such as ${shown(first)}, changed at the target and keep an entry of the import in their access lists: stop its clients, and import again with --overwrite`,
      );
  }

  private isEqual(path: string, original: Head, copy: Head): boolean {
    return (
      copy.stat.ephemeralOwner === NO_SESSION &&
      isDeepStrictEqual(this.parts.lent.get(path) ?? copy.acl, original.acl) &&
      isDeepStrictEqual(countersOf(copy.stat), wantedCounters(original.stat, copy.stat)) &&
      (copy.stat.dataLength === original.stat.dataLength || QUOTA_COUNTS.test(path))
    );
  }

  /** @returns whether the target took it */
  private async write(
    path: string,
    { acl, stat: { aversion } }: Head,
    copy: Head | undefined,
  ): Promise<boolean> {
    const { source, target, lent, isSuperuser, options } = this.parts;
    const { data, stat } = await source.getData(path);
    const isOpen = isSuperuser || [PERMISSION.read, PERMISSION.admin].every((one) => permits(acl, one, []));
    const znode = {
      ...wantedCounters({ ...stat, aversion }, copy?.stat),
      data: copy !== undefined && QUOTA_COUNTS.test(path) ? (await target.getData(path)).data : data,
      acl: isOpen ? acl : [...acl, OWN_RIGHTS],
    };
    const error = await this.send(path, znode, options.overwrite === true);
    this.record(path, error, true);
    if (error !== ERROR.ok) return false;
    if (isOpen) lent.delete(path);
    else lent.set(path, acl);
    return true;
  }

  /** Does not look below a znode of others. */
  private async delete(path: string): Promise<void> {
    const { target, lent, options } = this.parts;
    const attempt = (): Promise<number> => this.send(path, undefined, options.others === 'delete');
    let error = await attempt();
    if (error === TREE_ERROR.notEmpty) {
      const children = await childrenAt(target, path).catch(codeOfRefusal);
      if (typeof children === 'number') return this.record(path, children, false);
      await visitAll(children, (child) => this.delete(child).then(() => []));
      error = await attempt();
    }
    if (error === ERROR.ok) lent.delete(path);
    this.record(path, error, false);
  }

  /** @returns the error code */
  private send(path: string, znode: ImportedZnode | undefined, changesOthers: boolean): Promise<number> {
    const { source, target, sourceNumber } = this.parts;
    const sourceZxid = Math.max(source.zxid, znode?.czxid ?? 0, znode?.mzxid ?? 0, znode?.pzxid ?? 0);
    return target.importZnode({ path, znode, source: sourceNumber | 0, sourceZxid, changesOthers });
  }

  private record(path: string, error: number, isInSource: boolean): void {
    const { findings } = this.parts;
    const refusal = TARGET_REFUSALS.get(error);
    if (error === ERROR.ok) findings?.mended(shown(path));
    else if (error === TREE_ERROR.nodeExists || error === TREE_ERROR.notEmpty)
      findings?.ofOthers(shown(path), isInSource);
    else if (refusal !== undefined) this.note(refusal, path);
    else if (error === ERROR.unimplemented)
      throw new Error('the target takes no imports: all its members must run this release of Synod');
    else
      throw new Error(
        `the target refused ${shown(path)} with error ${error}: see its log, and run the import again`,
      );
  }

  private note(finding: Finding, path: string): readonly string[] {
    this.parts.findings?.add(finding, shown(path));
    return [];
  }
}

/** Visits the paths, and those that each visit names. The newest come first, so that few are remembered at a time. */
export function visitAll(
  first: readonly string[],
  visit: (path: string) => Promise<readonly string[]>,
): Promise<void> {
  const open = [...first];
  let running = 0;
  let failure: unknown;
  return new Promise((resolve, reject) => {
    const proceed = (): void => {
      for (; failure === undefined && running < AT_ONCE_MAX && open.length > 0; running++)
        void visit(open.pop()!)
          .then(
            (paths) => {
              for (const path of paths) open.push(path);
            },
            (error: unknown) => {
              failure ??= error;
            },
          )
          .then(() => {
            running--;
            proceed();
          });
      if (running > 0) return;
      if (failure === undefined) resolve();
      else reject(failure);
    };
    proceed();
  });
}

/** Undefined: there is no such znode. */
async function headAt(side: ZooKeeperClient, path: string): Promise<Head | 'closed' | undefined> {
  try {
    return await side.getAclAndStat(path);
  } catch (error) {
    return codeOfRefusal(error) === TREE_ERROR.noNode ? undefined : 'closed';
  }
}

async function childrenAt(side: ZooKeeperClient, path: string): Promise<string[]> {
  const names = await side.getChildren(path);
  return names
    .map((name) => (path === '/' ? `/${name}` : `${path}/${name}`))
    .filter((one) => one !== '/zookeeper');
}

function countersOf(stat: ZnodeStat): ZnodeCounters {
  const { czxid, mzxid, pzxid, ctimeMs, mtimeMs, version, aversion, cversion, childCount } = stat;
  // `cversion` counts creations and deletions, and wraps at 32 bits.
  return {
    czxid,
    mzxid,
    pzxid,
    ctimeMs,
    mtimeMs,
    version,
    aversion,
    creations: (cversion + childCount) >>> 1,
  };
}

/** Clients of the target may have created children too, and no number of theirs may come again. */
function wantedCounters(original: ZnodeStat, copy: ZnodeStat | undefined): ZnodeCounters {
  const counters = countersOf(original);
  if (copy?.czxid !== original.czxid) return counters;
  const creations = Math.max(counters.creations, countersOf(copy).creations);
  return { ...counters, creations, pzxid: Math.max(original.pzxid, copy.pzxid) };
}

function shown(path: string): string {
  return Buffer.from(path, 'latin1').toString();
}
