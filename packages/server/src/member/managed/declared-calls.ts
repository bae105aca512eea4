/** Root's calls in a managed cluster, and those of `synod join`. */
import { ownService } from '@synod/client/own-calls.ts';
import { STANDING_MS, TRIAL_MS } from '@synod/coordination/control/managed/standings.ts';
import { LOGIN_END_MS } from '../../host/old-secrets.ts';
import type { clusterActions } from './cluster-calls.ts';
import type { joinActions } from './join-calls.ts';
import type { secretActions } from './secret-calls.ts';

const READ = { access: 'root', quorumRound: 'always', audit: 'none', waitMs: STANDING_MS } as const;
const CHANGE = { ...READ, audit: [], waitMs: TRIAL_MS } as const;
const SWITCH = { ...CHANGE, needs: { names: 'texts' }, audit: ['names'] } as const;

export const CLUSTER_CALLS = ownService<ReturnType<typeof clusterActions>>({
  name: 'cluster',
  actions: {
    show: READ,
    set: { ...SWITCH, needs: { names: 'texts', values: 'texts' } },
    enable: SWITCH,
    disable: { ...SWITCH, audit: ['names', 'deletesData'] },
    rotateAuthority: CHANGE,
    retireAuthority: CHANGE,
    createToken: {
      ...CHANGE,
      needs: { role: 'text', grants: 'texts' },
      audit: ['role', 'grants'],
      auditOfOutput: ['id'],
    },
    listTokens: READ,
    endLogins: { ...READ, needs: { user: 'text' }, waitMs: LOGIN_END_MS },
    revokeToken: { ...CHANGE, needs: { id: 'text' }, audit: ['id'] },
    createCredentials: {
      ...CHANGE,
      needs: { user: 'text', path: 'text' },
      audit: ['user'],
      auditOfOutput: ['keyId'],
    },
  },
});

export const SECRET_CALLS = ownService<ReturnType<typeof secretActions>>({
  name: 'secrets',
  actions: {
    rotate: { ...CHANGE, needs: { rootSecret: 'text' }, audit: ['hasGrace'], isRepeatable: false },
    finish: CHANGE,
    stage: READ,
    list: { ...READ, waitMs: TRIAL_MS },
    rootCredentials: { ...CHANGE, needs: { path: 'text', secret: 'text' } },
  },
});

const JOINING = { access: 'token', audit: ['name', 'peerUrls', 'tokenId'] } as const;

export const JOIN_CALLS = ownService<ReturnType<typeof joinActions>>({
  name: 'join',
  actions: { show: JOINING, enter: JOINING, observe: JOINING, renew: JOINING },
});
