/** The other modules' states that the catalogue works with. */
import type { Rights, RightsSource } from '../auth/rights.ts';
import type { MemberDirectory } from '../members/member-directory.ts';
import type { ObserverRoster } from '../observers/observers-module.ts';
import type { Sessions } from '../sessions/sessions.ts';
import type { ClusterVersion } from '../versions/versions-module.ts';

export interface CatalogueNeeds {
  readonly auth: Pick<RightsSource, 'user'> & { readonly rights: Rights };
  readonly cluster: Pick<ClusterVersion, 'current'>;
  readonly members: Pick<MemberDirectory, 'member' | 'list'>;
  readonly observers: Pick<ObserverRoster, 'named' | 'list'>;
  readonly sessions: Pick<Sessions, 'endOfNode' | 'endOfCheck' | 'useChecks' | 'hasAnyOn'>;
}
