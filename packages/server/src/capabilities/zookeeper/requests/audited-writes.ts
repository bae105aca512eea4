/** Gives each write of one connection its line in the audit log. */
import { hash } from 'node:crypto';
import type { TreeCommand, ZnodeOutcome } from '@synod/coordination/tree/tree-commands.ts';
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import type { ZkIdentity } from '@synod/coordination/tree/znode.ts';
import type { AuditEntry, AuditOutcome } from '../../../base/log/audit-entry.ts';
import { KNOWN_FAILURES, outcomesOf } from './request-handler.ts';
import type { TreeAnswer, TreeRequests } from './tree-access.ts';

export type ConnectionAudit = (entry: Omit<AuditEntry, 'address' | 'protocol'>) => void;
type WritingCommand = Extract<TreeCommand, { readonly identities: unknown }>;

export function auditedWrites(
  writes: TreeRequests,
  audit: ConnectionAudit,
  digestAlgorithm: string,
): TreeRequests {
  const open = new Set<WritingCommand>();
  const end = (command: WritingCommand, answer?: TreeAnswer): void => {
    if (!open.delete(command)) return;
    // Digests come last, so that long ones cannot push a login out of the line.
    const user = command.identities
      .toSorted((one, other) => Number(one.scheme === 'digest') - Number(other.scheme === 'digest'))
      .flatMap((identity) => nameOf(identity, digestAlgorithm) ?? [])
      .join(' ');
    audit({ user: textOf(user), ...changeOf(command, outcomesOf(answer)), ...resultOf(answer) });
  };
  return {
    submit(command, complete) {
      if (!('identities' in command)) return writes.submit(command, complete);
      open.add(command);
      writes.submit(command, (answer) => {
        end(command, answer);
        complete(answer);
      });
    },
    close() {
      writes.close();
      // A client that hangs up does not take its writes back.
      for (const command of open) end(command);
    },
  };
}

/** Only a login counts as a plain name, because anybody can make up that of a digest. */
function nameOf({ scheme, id }: ZkIdentity, digestAlgorithm: string): string | undefined {
  if (scheme === 'sasl') return id;
  if (scheme === 'x509') return `x509:${id}`;
  if (scheme !== 'digest') return undefined;
  const [name = '', digest] = id.split(':');
  // Without a colon, the whole secret has become the name.
  const isSecret = hash(digestAlgorithm, Buffer.from(name, 'latin1'), 'base64') === digest;
  return `digest:${isSecret ? '' : encodeURIComponent(textOf(name))}`;
}

function changeOf(
  command: WritingCommand,
  outcomes: readonly ZnodeOutcome[],
): Pick<AuditEntry, 'action' | 'target'> {
  const pathOf = (asked: string, outcome?: ZnodeOutcome): string =>
    textOf(outcome?.kind === 'created' ? outcome.path : asked);
  if (command.kind === 'import')
    return { action: 'importZnode', target: { path: pathOf(command.change.path) } };
  if (command.kind === 'write')
    return { action: command.operation.kind, target: { path: pathOf(command.operation.path, outcomes[0]) } };
  const operations = command.operations.map(({ kind, path }, at) => ({ [kind]: pathOf(path, outcomes[at]) }));
  return { action: 'multi', target: { operations } };
}

function resultOf(answer: TreeAnswer | undefined): AuditOutcome {
  if (answer === undefined) return { outcome: 'unknown' };
  if (answer.kind === 'abandoned') return { outcome: 'failed' };
  if (answer.kind === 'failure' || answer.kind === 'serviceFailure') {
    const code = KNOWN_FAILURES[answer.kind === 'failure' ? answer.reason.code : answer.code];
    return { outcome: code === undefined ? 'unknown' : 'failed', code };
  }
  for (const one of outcomesOf(answer))
    if (one.kind === 'refused' && one.error !== TREE_ERROR.none)
      return { outcome: one.error === TREE_ERROR.noPermission ? 'denied' : 'failed', code: one.error };
  return { outcome: 'ok' };
}

function textOf(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}
