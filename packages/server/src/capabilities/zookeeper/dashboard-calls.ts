/**
 * ZooKeeper's tree, under its own access lists. A user has the identities of a login by SASL. The visitor's address and
 * certificate give none, because they may be those of a proxy.
 */

import { permits, SASL_SUPER } from '@synod/coordination/tree/access-lists.ts';
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import {
  type AclEntry,
  PERMISSION,
  type ZkIdentity,
  type ZnodeView,
} from '@synod/coordination/tree/znode.ts';
import type { ShownZnode, TreeBranch, TreeLevel } from '@synod/dashboard/api/calls.ts';
import {
  identitiesAfter,
  SUPER,
  saslIdentities,
} from '../../capabilities/zookeeper/rights/authentication.ts';
import type { ZooKeeperSettings } from '../../capabilities/zookeeper/settings/settings.ts';
import type { DashboardPart } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { BRANCHES_MAX } from '../../host/page-calls/limits.ts';
import type { PageCall, PageCallTable } from '../../host/page-calls/page-call.ts';
import { PageRefusal } from '../../host/page-calls/page-refusal.ts';
import { byteString } from '../../host/page-calls/shown-values.ts';
import type { ReadSteps } from '../../host/read-in-steps.ts';
import { undoInPage } from '../../services/undo/undo-in-page.ts';
import { undoZnodes } from './undo-znodes.ts';

export function dashboardPart(host: Host, settings: ZooKeeperSettings | undefined): DashboardPart {
  const [znodesUndoPreview, znodesUndo] = undoInPage(host, (call) => {
    const identities = identitiesOf(call, settings);
    return undoZnodes(({ acl }) => {
      if (!permits(acl, PERMISSION.admin, identities))
        throw new PageRefusal(
          403,
          'An undo needs the admin permission on every znode in and above the subtree. Enter a digest that has it.',
        );
    });
  });
  const calls = {
    znodesUndoPreview,
    znodesUndo,
    znodes: (call) => listZnodes(call, settings),
    znode: (call) => readZnode(call, settings),
  } satisfies PageCallTable;
  return { calls, optionalView: settings && 'znodes' };
}

/** The prefix is a parent's path with a slash, and perhaps the beginning of a name. */
function listZnodes(call: PageCall, settings: ZooKeeperSettings | undefined): Promise<TreeLevel> {
  const identities = identitiesOf(call, settings);
  const prefix = call.fields.bytes('prefix');
  const from = call.fields.bytes('from');
  const slash = prefix.lastIndexOf('/');
  const parent = prefix.slice(0, Math.max(0, slash));
  return call.steps(treeModule, function* (tree) {
    readable(tree, parent, identities);
    const beginning = `${parent}/${prefix.slice(slash + 1)}`;
    const paths = yield* firstPaths(tree.childPaths(parent), { beginning, from: `${parent}/${from}` });
    const branches = paths.slice(0, BRANCHES_MAX).map((path): TreeBranch => {
      const child = tree.find(path, PERMISSION.read, identities);
      const count = typeof child === 'number' ? 0 : child.childCount;
      return count === 0 ? { path } : { path, below: { prefix: `${path}/`, count } };
    });
    return { branches, next: paths[BRANCHES_MAX]?.slice(parent.length + 1) };
  });
}

/** At least one path more than a page, in order. Sorting all children of a large znode would stall the member. */
function* firstPaths(
  paths: readonly string[],
  { beginning, from }: { beginning: string; from: string },
): ReadSteps<string[]> {
  let first: string[] = [];
  let bound: string | undefined;
  for (const path of paths) {
    yield;
    if (path < from || !path.startsWith(beginning) || (bound !== undefined && path > bound)) continue;
    if (first.push(path) < 4 * BRANCHES_MAX) continue;
    first = first.sort().slice(0, BRANCHES_MAX + 1);
    bound = first.at(-1);
  }
  return first.sort();
}

function readZnode(call: PageCall, settings: ZooKeeperSettings | undefined): Promise<ShownZnode> {
  const identities = identitiesOf(call, settings);
  const path = call.fields.bytes('path');
  return call.read(treeModule, (tree) => {
    const { data, version, mzxid, ctimeMs, mtimeMs, childCount, ephemeralOwner, acl } = readable(
      tree,
      path,
      identities,
    );
    return {
      data: data === null ? '' : byteString(data),
      version,
      mzxid,
      ctimeMs,
      mtimeMs,
      childCount,
      ephemeralOwner,
      acl: acl.map(shownEntry),
    };
  });
}

/** Leaves out the hash of a password. */
function shownEntry({ scheme, id, permissions }: AclEntry): ShownZnode['acl'][number] {
  return {
    identity: `${scheme}:${scheme === 'digest' ? id.split(':')[0] : id}`,
    permissions: Object.entries(PERMISSION).flatMap(([name, bit]) =>
      (permissions & bit) === 0 ? [] : [name],
    ),
  };
}

function readable(tree: TreeReading, path: string, identities: readonly ZkIdentity[]): ZnodeView {
  const found = tree.find(path, PERMISSION.read, identities);
  if (typeof found !== 'number') return found;
  if (found === TREE_ERROR.noNode) throw new PageRefusal(404, 'There is no such znode.');
  throw new PageRefusal(
    403,
    'The access list of this znode does not let you read it. Enter a digest that it names.',
  );
}

function identitiesOf(
  { fields, visitor }: PageCall,
  settings: ZooKeeperSettings | undefined,
): readonly ZkIdentity[] {
  if (settings === undefined)
    throw new PageRefusal(
      404,
      'This member does not serve ZooKeeper’s clients. See --listen-zookeeper-urls.',
    );
  const digest = fields.text('digest');
  const user = visitor.caller?.name;
  if (user !== undefined && visitor.isRoot) return [SUPER];
  if (user === undefined && settings.requiresLogin)
    throw new PageRefusal(
      403,
      'Znodes need a user (--zookeeper-require-auth). Enable authentication, and sign in.',
    );
  const own = user === undefined || user === SASL_SUPER ? [] : saslIdentities(user, false);
  const given = settings.skipsAcl ? [...own, SUPER] : own;
  const packet = { type: 0, scheme: 'digest', auth: Buffer.from(digest) };
  const identities = digest === '' ? given : (identitiesAfter(packet, given, settings) ?? []);
  const { requiredSchemes } = settings;
  if (requiredSchemes.length > 0 && !identities.some(({ scheme }) => requiredSchemes.includes(scheme)))
    throw new PageRefusal(
      403,
      `ZooKeeper’s settings require an identity of the scheme ${requiredSchemes.join(' or ')}.`,
    );
  return identities;
}
