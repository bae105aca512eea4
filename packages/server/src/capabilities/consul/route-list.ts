/** The endpoints of Consul's API that need no more than a call. Those of KV are in `kv/kv-routes.ts`. */
import type { ConsulRoute } from './calls/route.ts';
import { AGENT_CHECK_ROUTES } from './catalogue/agent-check-endpoints.ts';
import { AGENT_ROUTES } from './catalogue/agent-endpoints.ts';
import { AGENT_HEALTH_ROUTES } from './catalogue/agent-health-endpoints.ts';
import { AGENT_SERVICE_ROUTES } from './catalogue/agent-service-endpoints.ts';
import { CATALOGUE_ROUTES } from './catalogue/catalogue-endpoints.ts';
import { COORDINATE_ROUTES } from './catalogue/coordinate-endpoints.ts';
import { EVENT_ROUTES } from './catalogue/event-endpoints.ts';
import { HEALTH_ROUTES } from './catalogue/health-endpoints.ts';
import { SESSION_ROUTES } from './sessions/session-endpoints.ts';
import { STATUS_ROUTES } from './status-endpoints.ts';

export const CONSUL_ROUTES: readonly ConsulRoute[] = [
  ...STATUS_ROUTES,
  ...SESSION_ROUTES,
  ...AGENT_ROUTES,
  ...AGENT_SERVICE_ROUTES,
  ...AGENT_CHECK_ROUTES,
  ...AGENT_HEALTH_ROUTES,
  ...CATALOGUE_ROUTES,
  ...HEALTH_ROUTES,
  ...EVENT_ROUTES,
  ...COORDINATE_ROUTES,
];
