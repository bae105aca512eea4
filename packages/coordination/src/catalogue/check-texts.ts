/** The checks and outputs that the state itself writes, in the words that clients know. */
import { NODE_ALIVE } from '../sessions/node-checks.ts';
import type { CatalogueCheck } from './catalogue-records.ts';

export const UNREACHABLE = 'Agent not live or unreachable';

/** Replaces a result from before the failure of a node, when the node returns (AG8). Agents know it by its output. */
export const UNCHECKED = { status: 'critical', output: 'No result since the node failed' } as const;

/** The check that says whether the member or agent on a node's machine can be reached. */
export function reachability(node: string, isReachable: boolean): CatalogueCheck {
  return {
    node,
    id: NODE_ALIVE,
    name: 'Serf Health Status',
    status: isReachable ? 'passing' : 'critical',
    notes: '',
    output: isReachable ? 'Agent alive and reachable' : UNREACHABLE,
    serviceId: '',
    type: '',
    interval: '',
    timeout: '',
    definition: '',
    run: undefined,
  };
}

const EXPIRED = 'TTL expired';

export function expiredOutput(last: string): string {
  if (isExpired(last)) return last;
  return last === '' ? EXPIRED : `${EXPIRED} (last output before timeout follows): ${last}`;
}

export function isExpired(output: string): boolean {
  return output.startsWith(EXPIRED);
}
