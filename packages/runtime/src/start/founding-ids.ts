/** The IDs of a new cluster and of its founders. They are derived from the addresses, as in etcd. */
import { createHash } from 'node:crypto';
import type { ListedMember } from '../transport/cluster-question.ts';

export interface FoundedCluster {
  readonly clusterId: string;
  readonly founders: readonly ListedMember[];
  readonly self: ListedMember;
}

/** @param name one of the founders */
export function foundedFrom(
  urlsByName: ReadonlyMap<string, readonly string[]>,
  name: string,
  token: string,
): FoundedCluster {
  const founders = [...urlsByName].map(([founder, peerUrls]) => ({
    id: founderId(peerUrls, token),
    name: founder,
    peerUrls,
  }));
  return {
    founders,
    self: founders.find((founder) => founder.name === name)!,
    clusterId: foundedClusterId(founders.map(({ id }) => id)),
  };
}

/** The first eight bytes of SHA-1 over the member's sorted peer URLs and the cluster's token. */
export function founderId(peerUrls: readonly string[], token: string): string {
  const hash = createHash('sha1');
  hash.update([...peerUrls].sort().join(''));
  hash.update(token);
  return hash.digest('hex').slice(0, 16);
}

/** The first eight bytes of SHA-1 over the member IDs in ascending order. */
export function foundedClusterId(memberIds: readonly string[]): string {
  const hash = createHash('sha1');
  for (const id of [...memberIds].sort()) hash.update(Buffer.from(id, 'hex'));
  return hash.digest('hex').slice(0, 16);
}
