/** The name of a namespace's group: `ns-NAME-ID`. */

/** @param id eight random hex digits */
export function groupOfNamespace(namespace: string, id: string): string {
  return `ns-${namespace}-${id}`;
}

/** Undefined: the group is no namespace's. */
export function namespaceOfGroup(group: string): string | undefined {
  return /^ns-(.+)-[\da-f]{8}$/.exec(group)?.[1];
}
