/** What a line of the audit log says, and how the names in a request get there without its values. */

import { withoutPasswords } from './disclosure.ts';
import { AUDIT_NAME_LENGTH_MAX, AUDIT_TARGET_LENGTH_MAX } from './limits.ts';

export interface AuditOutcome {
  /** `denied`: for lack of credentials or rights. `unknown`: the change may have been made. */
  readonly outcome: 'ok' | 'denied' | 'failed' | 'unknown';
  /** The protocol's status. Never a message, which may quote a value. */
  readonly code?: string | number | undefined;
}

export interface AuditEntry extends AuditOutcome {
  /** Undefined: the client has not proven who it is. */
  readonly user?: string | undefined;
  readonly address: string | undefined;
  readonly protocol: string;
  /** Undefined: the cluster itself. */
  readonly namespace?: string;
  readonly action: string;
  readonly target?: unknown;
}

export type Audit = (entry: AuditEntry) => void;

/** The action of a failed sign-in, in every protocol. */
export const SIGN_IN = 'signIn';

const DEPTH_MAX = 5;
const CUT = '…';

export function outcomeOfHttp(code: number): AuditOutcome {
  if (code < 400) return { outcome: 'ok', code };
  if (code === 401 || code === 403) return { outcome: 'denied', code };
  return { outcome: code < 500 || code === 501 || code === 507 ? 'failed' : 'unknown', code };
}

/** Keeps only the fields whose names match, at every depth. So a new field of a request stays out of the log. */
export function namesIn(input: unknown, fields: RegExp, depth = 0): unknown {
  if (typeof input !== 'object' || input === null) return depth === 0 ? undefined : input;
  if (depth > DEPTH_MAX) return CUT;
  if (Array.isArray(input)) return input.map((item) => namesIn(item, fields, depth + 1));
  const kept = Object.entries(input).filter(([name]) => fields.test(name));
  return Object.fromEntries(kept.map(([name, value]) => [name, namesIn(value, fields, depth + 1)]));
}

/** One line of bounded length, whatever the client has sent. */
export function auditLine(
  member: string,
  { user = '', address = '', protocol, namespace, action, target = {}, outcome, code }: AuditEntry,
): string {
  const line = JSON.stringify({
    time: new Date().toISOString(),
    member,
    user: shortName(user),
    address: address.replace(/^::ffff:(?=\d+\.)/, ''),
    protocol,
    namespace,
    action: shortName(action),
    target: shortened(target, { length: AUDIT_TARGET_LENGTH_MAX }, true),
    outcome,
    code,
  });
  // JSON leaves these as they are, but terminals and some readers of lines obey them.
  return `${line.replace(/[\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`)}\n`;
}

function shortName(name: string): string {
  return name.length > AUDIT_NAME_LENGTH_MAX
    ? name.slice(0, AUDIT_NAME_LENGTH_MAX).toWellFormed() + CUT
    : name;
}

/** Leaves out empty fields, and ends lists and objects when the room is used up. Padding cannot push out a name at the top. */
function shortened(value: unknown, room: { length: number }, isTop = false): unknown {
  if (typeof value === 'string') {
    const name = withoutPasswords(shortName(value));
    room.length -= name.length;
    return name;
  }
  if (typeof value !== 'object' || value === null) return value;
  const kept: Record<string, unknown> = {};
  for (const [name, item] of Object.entries(value)) {
    if (item === '' || item === undefined) continue;
    room.length -= name.length;
    const isFull = !isTop && room.length < 0;
    kept[name] = isFull ? CUT : shortened(item, room);
    if (isFull) break;
  }
  return Array.isArray(value) ? Object.values(kept) : kept;
}
