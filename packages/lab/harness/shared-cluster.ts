/** One cluster for all tests of a file, started before the first and removed after the last. */
import assert from 'node:assert/strict';
import { after, before } from 'node:test';
import { Cluster, type ClusterOptions } from './cluster.ts';
import { NAMESPACES, namespaceUnderTest, target } from './target.ts';

export interface SharedClusterHooks {
  /** Runs after the cluster has started, before the first test. */
  readonly started?: (cluster: Cluster) => void | Promise<void>;
  /** Runs after the last test, before the cluster is removed. */
  readonly stopping?: () => void | Promise<void>;
}

export function sharedCluster(options: ClusterOptions = {}, hooks: SharedClusterHooks = {}): () => Cluster {
  let cluster: Cluster | undefined;
  let bystanders: string[] = [];
  before(async () => {
    const hasNamespaces = namespaceUnderTest !== undefined && (options.target ?? target).name !== 'etcd';
    cluster = await Cluster.start({ hasNamespaces, ...options });
    if (hasNamespaces) bystanders = await enterNamespace(cluster);
    await hooks.started?.(cluster);
  });
  after(async () => {
    await hooks.stopping?.();
    await Promise.all(bystanders.map(assertUntouched)).finally(() => cluster?.destroy());
  });
  return () => {
    if (cluster === undefined) throw new Error('the cluster did not start');
    return cluster;
  };
}

/** The members' endpoints become those of the namespace under test. @returns endpoints of the other namespace and of the cluster */
async function enterNamespace(cluster: Cluster): Promise<string[]> {
  const first = cluster.members[0]!;
  const bystanders = [first.ownEndpoint];
  for (const name of NAMESPACES) {
    const port = await cluster.createNamespace(name);
    if (name !== namespaceUnderTest) bystanders.push(first.endpointOf(port));
    else for (const member of cluster.members) member.namespacePort = port;
  }
  return bystanders;
}

/** No key was ever written there, and it has no user and no lease. */
async function assertUntouched(endpoint: string): Promise<void> {
  for (const path of ['auth/user/list', 'lease/leases']) {
    const response = await fetch(`http://${endpoint}/v3/${path}`, { method: 'POST', body: '{}' });
    const { header, ...found } = (await response.json()) as { header?: { revision: string } };
    assert.deepEqual([header?.revision, found], ['1', {}], `${path} at ${endpoint}`);
  }
}
