/**
 * Rights to services, nodes, sessions and events. Roles have permissions for keys only, so each name stands for a key:
 * `//service/web`. No such key is stored, and the two slashes keep it apart from keys that are paths.
 * Members decide by these keys when they apply the log, so never change them.
 */

import { plain } from '../state/plain-name.ts';
import { toUtf8 } from '../state/utf8.ts';
import { type Key, key } from '../state/values.ts';
import type { Permission } from './auth-commands.ts';

export interface GuardedName {
  /** Sessions go by the name of their node. The name of `operator` is empty. */
  readonly kind: 'service' | 'node' | 'session' | 'event' | 'operator';
  readonly name: string;
}

/** In lower case and UTF-8. */
export function keyOfName({ kind, name }: GuardedName): Key {
  return key(`//${kind}/${toUtf8(plain(name))}`);
}

/** Only a permission that begins with two slashes counts for queues, topics and files. A role for the keys below `/` gets none. */
export function reachesQueuesAndFiles({ span }: Permission): boolean {
  return span.from.startsWith('//');
}

/** Names of queues and topics are ASCII, and their case counts. */
export function keyOfQueue(name: string): Key {
  return key(`//queue/${name}`);
}

export function keyOfTopic(name: string): Key {
  return key(`//topic/${name}`);
}
