/** In a restored cluster, a member takes over the node of its name, with its services and checks. */

import type { CatalogueCheck, CatalogueNode } from '@synod/coordination/catalogue/catalogue-records.ts';
import {
  CATALOGUE_TABLE,
  decodeCounters,
  decodeRecord,
  encodeCounters,
  encodeRecord,
  ROW_KIND,
  readRowKey,
} from '@synod/coordination/catalogue/catalogue-rows.ts';
import type { RestoreSite, RowRewrite } from '../../host/contract/backup.ts';

/** Relies on the order of an image: the counters, then the nodes, and later the checks. */
export function handOverNodes({ idOf }: RestoreSite): RowRewrite {
  /** By the id of an old member. */
  const successors = new Map<string, string>();
  const successor = (member: string): string => successors.get(member) ?? member;
  let counters: { readonly key: Uint8Array; readonly value: Uint8Array } | undefined;
  const rewritten = (key: Uint8Array, value: Uint8Array): Uint8Array => {
    const { kind, row } = readRowKey(key);
    if (kind === ROW_KIND.counters) counters = { key: key.slice(), value: value.slice() };
    if (kind === ROW_KIND.nodes) {
      const record = decodeRecord('nodes', row, value);
      const node = record.facts as CatalogueNode;
      if (node.member !== '') successors.set(node.member, idOf(node.name) ?? node.member);
      return encodeRecord('nodes', { ...record, facts: { ...node, member: successor(node.member) } });
    }
    if (kind !== ROW_KIND.checks) return value;
    const record = decodeRecord('checks', row, value);
    const check = record.facts as CatalogueCheck;
    const run = check.run && { ...check.run, home: successor(check.run.home) };
    return encodeRecord('checks', { ...record, facts: { ...check, run } });
  };
  return (store) => ({
    put: (table, key, value) =>
      store.put(table, key, table === CATALOGUE_TABLE ? rewritten(key, value) : value),
    end() {
      if (counters === undefined) return;
      const old = decodeCounters(counters.value);
      const silent = old.silent.map(successor).sort();
      store.put(CATALOGUE_TABLE, counters.key, encodeCounters({ ...old, silent }));
    },
  });
}
