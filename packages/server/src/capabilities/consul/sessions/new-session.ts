/** Reads the body of /v1/session/create. */
import { randomUUID } from 'node:crypto';
import { type NewSession, sessionId } from '@synod/coordination';
import { NODE_ALIVE } from '@synod/coordination/sessions/node-checks.ts';
import { parseGoDuration } from '../../../base/values/durations.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { decodeFailed, type JsonFields } from '../calls/json.ts';
import {
  LOCK_DELAY_DEFAULT_NS,
  LOCK_DELAY_MAX_NS,
  SESSION_TTL_MAX_MS,
  SESSION_TTL_MIN_MS,
} from '../calls/limits.ts';

/** A number below this counts seconds, because that is what users mean; others count nanoseconds. */
const SECONDS_BELOW = 1000;

/** `node`: if the body names none. @throws ConsulError */
export function newSession(fields: JsonFields, node: string): NewSession {
  const ttl = fields.text('TTL') ?? '';
  const lists = [fields.texts('NodeChecks'), fields.texts('Checks')].filter((list) => list !== undefined);
  const nodeChecks = lists.length === 0 ? [NODE_ALIVE] : [...new Set(lists.flat())];
  const serviceChecks = fields.objects('ServiceChecks').map((check) => check.text('ID') ?? '');
  return {
    id: sessionId(randomUUID().replaceAll('-', '')),
    name: fields.text('Name') ?? '',
    node: fields.identifier('Node') || node,
    nodeChecks,
    serviceChecks,
    atEnd: endOf(fields.text('Behavior') ?? ''),
    lockDelayNs: lockDelayNsOf(fields.get('LockDelay')),
    ttl,
    leaseSeconds: leaseSecondsOf(ttl),
  };
}

function endOf(behavior: string): NewSession['atEnd'] {
  if (behavior === '' || behavior === 'release') return 'unlock';
  if (behavior === 'delete') return 'delete';
  throw new ConsulError(500, `Invalid Behavior setting '${behavior}'`);
}

function lockDelayNsOf(given: unknown): number {
  if (given === undefined) return LOCK_DELAY_DEFAULT_NS;
  let delay = typeof given === 'number' ? given : Number.NaN;
  if (typeof given === 'string') {
    const parsed = parseGoDuration(given);
    if (parsed === undefined) throw decodeFailed(`time: invalid duration ${JSON.stringify(given)}`);
    delay = Math.round(parsed * 1e6);
  }
  if (!Number.isInteger(delay) || delay < 0) throw decodeFailed("'LockDelay' expected a duration");
  return Math.min(delay < SECONDS_BELOW ? delay * 1e9 : delay, LOCK_DELAY_MAX_NS);
}

/** Consul ends a session after twice its TTL, and clients such as Patroni count on that. */
function leaseSecondsOf(ttl: string): number {
  if (ttl === '') return 0;
  const milliseconds = parseGoDuration(ttl);
  if (milliseconds === undefined)
    throw new ConsulError(500, `Invalid Session TTL '${ttl}': time: invalid duration ${JSON.stringify(ttl)}`);
  if (milliseconds === 0) return 0;
  if (milliseconds < SESSION_TTL_MIN_MS || milliseconds > SESSION_TTL_MAX_MS)
    throw new ConsulError(
      500,
      `Invalid Session TTL '${Math.round(milliseconds * 1e6)}', must be between [10s=24h0m0s]`,
    );
  return Math.ceil((2 * milliseconds) / 1000);
}
