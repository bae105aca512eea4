/** What the audit log must say about the request of a cell. */
import { SIGN_IN } from '../../src/base/log/audit-entry.ts';
import type { GuardedMember } from './guarded-member.ts';

/** Heartbeats, and a statement of PostgreSQL. */
const UNLOGGED = /^(PUT agent\/check\/(pass|update)\/:id|insert)$/;
/** They concern the whole cluster or member. */
const WITHOUT_TARGET = /^(AuthDisable|PUT agent\/maintenance)$/;
const DOORS = ['s3', 'webdav'];

interface AuditedCell {
  readonly call: string;
  readonly column: string;
  /** Undefined: its row has no W, but an R. */
  readonly hasWritten: boolean | undefined;
  /** The number of lines before the request. */
  readonly from: number;
}

/** Waits for the lines of the file store's thread, which answers before they have arrived. */
export async function auditedCount(member: GuardedMember): Promise<number> {
  const { audited, clients } = member;
  const ports = DOORS.map((name) => member.port(name));
  const count = [...clients.values()].reduce(
    (sum, { writtenPorts }) => sum + writtenPorts.filter((port) => ports.includes(port)).length,
    0,
  );
  if (count > 0)
    await audited.until(({ protocol, action }) => DOORS.includes(protocol) && action !== SIGN_IN, count);
  return audited.all.length;
}

/** Undefined: all is well. */
export async function auditFault(
  member: GuardedMember,
  { call, column, hasWritten, from }: AuditedCell,
): Promise<string | undefined> {
  if (UNLOGGED.test(call)) return undefined;
  await auditedCount(member);
  // The failed sign-in of an earlier read may still come from the thread.
  const lines = member.audited.all
    .slice(from)
    .filter(({ protocol, action }) => !DOORS.includes(protocol) || action !== SIGN_IN);
  const isRight =
    hasWritten === undefined
      ? lines.every(({ action }) => action === SIGN_IN)
      : lines.length === 1 &&
        lines.every(({ user, address, target, outcome }) => {
          const names = JSON.stringify(target ?? {});
          if (address !== '127.0.0.1') return false;
          if (!hasWritten) return outcome !== 'ok' || names.includes('"deniedKeys":["');
          return (
            outcome === 'ok' &&
            user?.includes(column) &&
            (/:[["]*[\w/]/.test(names) || WITHOUT_TARGET.test(call))
          );
        });
  return isRight ? undefined : `the audit log has ${JSON.stringify(lines)}`;
}
