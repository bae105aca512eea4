/** The calls behind `synod health` and `synod observer`. */
import { ownService } from '@synod/client/own-calls.ts';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import type { HealthQuestion } from '../../host/health.ts';
import type { observerActions } from './observer-list.ts';

export const HEALTH_CALLS = ownService<{ judge(question: Partial<HealthQuestion>): HealthVerdict }>({
  name: 'health',
  isLocal: true,
  // The member waits for the others, and for the capabilities.
  actions: { judge: { access: 'user', audit: 'none', waitMs: 30_000 } },
});

export const OBSERVER_CALLS = ownService<ReturnType<typeof observerActions>>({
  name: 'observers',
  actions: {
    list: { access: 'user', audit: 'none' },
    remove: { access: 'root', quorumRound: 'always', needs: { name: 'text' }, audit: ['name'] },
  },
});
