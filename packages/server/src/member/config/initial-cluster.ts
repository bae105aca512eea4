/** Reads `--initial-cluster`: the founding members, and the IDs that etcd derives from their addresses. */

import { createHash } from 'node:crypto';
import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { invalid } from '../../base/flags/flag-values.ts';
import { readUrl } from '../../base/flags/urls.ts';
import type { Founder } from '../../host/member-config.ts';

export interface FoundedCluster {
  readonly clusterId: string;
  readonly founders: readonly Founder[];
  readonly self: Founder;
}

export interface FoundingFlags {
  readonly name: string;
  readonly token: string;
  readonly initialCluster: GivenValue;
  /** Must equal this member's addresses in `initialCluster`; undefined if that was checked already. */
  readonly advertisePeerUrls: readonly string[] | undefined;
}

export function foundedCluster(flags: FoundingFlags): FoundedCluster {
  const { name, token, initialCluster, advertisePeerUrls } = flags;
  const urlsByName = peerUrlsByName(initialCluster);
  const own = urlsByName.get(name);
  if (own === undefined)
    refuse(
      `couldn't find local name "${name}" in the initial cluster configuration (${initialCluster.text}). Give --name one of its names.`,
    );
  if (advertisePeerUrls !== undefined && own.join() !== advertisePeerUrls.join())
    refuse(
      `--initial-cluster has ${name} at ${own.join()}, but --initial-advertise-peer-urls is ${advertisePeerUrls.join()}. Both must say the same.`,
    );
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

/** Parses `m1=http://…,m2=http://…`. A member with several URLs occurs several times. */
export function peerUrlsByName(initialCluster: GivenValue): Map<string, string[]> {
  const { text } = initialCluster;
  const byName = new Map<string, string[]>();
  const seen = new Set<string>();
  for (const part of text.split(',').map((one) => one.trim())) {
    if (part === '') continue;
    const at = part.indexOf('=');
    if (at < 1) invalid(initialCluster, `"${part}" must be name=peer-url`);
    const name = part.slice(0, at);
    const url = readUrl(part.slice(at + 1).trim());
    if (typeof url !== 'string') invalid(initialCluster, url.problem);
    if (seen.has(url)) refuse(`initial cluster ${text} has duplicate url ${url}`);
    seen.add(url);
    byName.set(name, [...(byName.get(name) ?? []), url].sort());
  }
  return byName;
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
