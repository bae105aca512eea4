/** Sentences that the log and `synod health` share: why leadership moves, and how to free a store. */

import type { Hindrance, Merit, PlacementMove } from '@synod/coordination';
import { FIRST_GROUP } from '@synod/coordination/control/member-report.ts';
import { namespaceOfGroup } from '@synod/coordination/namespaces/namespaces-module.ts';

const HINDRANCES: Readonly<Record<Hindrance, string>> = {
  stopping: 'is stopping',
  removed: 'is being removed',
  corrupt: 'has damaged data',
  awaitsState: 'waits for a state',
  diskFull: 'has a full disk',
  gaveWay: 'has lately got no entry committed as a leader',
  cutOff: 'does not hear the leader of group 0',
};

/** For the log of the member that hands over. */
export function describeMove({ to, reason, merits }: PlacementMove): string {
  const own = merits.find(({ id }) => id !== to);
  const other = merits.find(({ id }) => id === to);
  if (reason === 'rankZero' || own === undefined || other === undefined) return 'this member has rank 0';
  const both = (figure: (merit: Merit) => number | undefined, unit = ''): string =>
    `${Math.round(figure(own) ?? 0)}${unit}, and the other ${Math.round(figure(other) ?? 0)}${unit}`;
  switch (reason) {
    case 'reach':
      return `this member reaches ${both(({ reach }) => reach, ' voters')}`;
    case 'hindrance':
      return `this member ${HINDRANCES[own.hindrance ?? 'stopping']}`;
    case 'disk':
      return `this member syncs in ${both(({ syncMs }) => syncMs, ' ms')}`;
    case 'stalls':
      return `this member stalls for ${both(({ stallMs }) => stallMs, ' ms')}`;
    case 'rank':
      return `this member has rank ${both(({ rank }) => rank)}`;
    case 'distance':
      return `this member reaches a majority in ${both(({ quorumMs }) => quorumMs, ' ms')}`;
  }
}

export const HOW_TO_FREE_MEMORY =
  'Give the member more memory and a higher `--memory-limit`. Or delete data, and run `synod compaction now` or `synod namespace compact NAME`. `synod top` shows the largest prefixes, and `synod namespace list` the namespaces.';

export function howToFree(group: string): string {
  const namespace = namespaceOfGroup(group);
  if (namespace !== undefined)
    return `Delete data through its port and run \`synod namespace compact ${namespace}\`, or run \`synod namespace set ${namespace} --quota SIZE\`.`;
  return `${group === FIRST_GROUP ? 'Delete keys and run `synod compaction now`' : 'Delete data'}, or raise \`--quota-backend-bytes\`.`;
}
