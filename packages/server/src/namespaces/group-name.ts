/** The name of a namespace's group: `ns-NAME-ID`. */
import { randomBytes } from 'node:crypto';

export function newGroupName(namespace: string): string {
  return `ns-${namespace}-${randomBytes(4).toString('hex')}`;
}

/** Undefined: the group is no namespace's. */
export function namespaceOfGroup(group: string): string | undefined {
  return /^ns-(.+)-[\da-f]{8}$/.exec(group)?.[1];
}
