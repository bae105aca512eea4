/** Reads `--initial-cluster`: the founding members and their addresses. */

import { readUrl } from '@synod/runtime/addresses/urls.ts';
import { type FoundedCluster, foundedFrom } from '@synod/runtime/start/founding-ids.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { invalid } from '../../base/flags/flag-values.ts';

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
  return foundedFrom(urlsByName, name, token);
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
