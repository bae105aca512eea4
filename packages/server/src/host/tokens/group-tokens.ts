/** The tokens of group 0 or of a namespace, of the kind that the member is configured with. */
import type { ClusterTime } from '@synod/coordination/state/cluster-time.ts';
import type { GroupState } from '../../engine/groups/groups-api.ts';
import { SimpleTokenKind } from './simple-token-kind.ts';
import type { Tokens } from './tokens.ts';
import { type WebTokenKeys, WebTokenKind } from './web-token-kind.ts';

/** @param keys undefined for simple tokens */
export function tokensOf(
  keys: WebTokenKeys | undefined,
  { service, simpleTokens, machine }: Pick<GroupState, 'service' | 'simpleTokens' | 'machine'>,
  { nowMs }: ClusterTime,
  namespace?: string,
): Tokens {
  if (keys === undefined) return new SimpleTokenKind(simpleTokens, service);
  return new WebTokenKind({ keys, nowMs, accounts: machine.auth, namespace });
}
