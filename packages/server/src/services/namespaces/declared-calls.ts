/** The calls behind `synod namespace`. */
import { ownService } from '@synod/client/own-calls.ts';
import type { namespaceActions } from './namespace-calls.ts';

const CHANGE = {
  access: 'root',
  quorumRound: 'always',
  audit: ['name', 'protocol', 'port', 'copies', 'quotaBytes', 'requestsPerSecondMax', 'root', 'isOpen'],
} as const;

export const NAMESPACE_CALLS = ownService<ReturnType<typeof namespaceActions>>({
  name: 'namespaces',
  actions: {
    // A list is most needed when there is no leader.
    list: { access: 'root', quorumRound: 'withLeader', audit: 'none' },
    create: CHANGE,
    restore: CHANGE,
    fill: { ...CHANGE, audit: 'none', isRepeatable: false },
    set: CHANGE,
    compact: CHANGE,
    delete: CHANGE,
  },
});
