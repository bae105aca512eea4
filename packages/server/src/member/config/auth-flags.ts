/** The flags for tokens and passwords of users. */

import { refuse } from '../../base/flags/config-problem.ts';
import { countOf } from '../../base/flags/flag-values.ts';
import type { AuthConfig } from '../../host/member-config.ts';
import { tokenOptionsOf } from '../../host/tokens/web-token-options.ts';
import { FLAGS } from './flags.ts';
import type { Values } from './values.ts';

/** bcrypt's limits. The lowest cost is insecure; the highest takes days. */
const BCRYPT_COST_MIN = 4;
const BCRYPT_COST_MAX = 31;

/** As in etcd, a lifetime of 0 and an invalid cost mean the default. */
export function authConfig(values: Values, warn: (message: string) => void): AuthConfig {
  const given = values.of('auth-token');
  const tokens = tokenOptionsOf(given.text);
  if (typeof tokens === 'string') refuse(`invalid value "${given.text}" for ${given.origin}: ${tokens}`);
  const ttlSeconds = countOf(values.of('auth-token-ttl'), 0) || Number(FLAGS['auth-token-ttl'].default);
  return { tokens, simpleTokenTtlMs: ttlSeconds * 1000, bcryptCost: bcryptCost(values, warn) };
}

function bcryptCost(values: Values, warn: (message: string) => void): number {
  const given = values.of('bcrypt-cost');
  const cost = countOf(given, 0);
  if (cost >= BCRYPT_COST_MIN && cost <= BCRYPT_COST_MAX) return cost;
  const usual = Number(FLAGS['bcrypt-cost'].default);
  warn(
    `${given.origin} must be from ${BCRYPT_COST_MIN} to ${BCRYPT_COST_MAX} (it is ${cost}): using ${usual} instead`,
  );
  return usual;
}
