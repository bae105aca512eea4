/** Describes a request in one line of the log: its keys, but no values and no passwords. */
import type { Command, KeySpan, KeyspaceCommand, RangeQuery, StateCommand } from '@synod/coordination';

/** Longer keys are cut. */
const KEY_LENGTH_MAX = 128;

export function rangeText({ span, revision, limit, countOnly, keysOnly }: RangeQuery): string {
  const parts = [`range ${spanText(span)}`];
  if (revision > 0) parts.push(`at revision ${revision}`);
  if (limit > 0) parts.push(`limit ${limit}`);
  if (countOnly) parts.push('count only');
  else if (keysOnly) parts.push('keys only');
  return parts.join(', ');
}

export function commandText(command: StateCommand): string {
  const known = command as Command;
  if (known.module === 'keyspace') return keyspaceText(known);
  if (known.module !== 'leases') return `${command.module}: ${command.kind}`;
  return known.kind === 'checkpoint'
    ? `checkpoint of ${known.remaining.length} leases`
    : `${known.kind} lease ${known.id}`;
}

function keyspaceText(command: KeyspaceCommand): string {
  switch (command.kind) {
    case 'put':
      return `put ${keyText(command.key)}, ${command.value.length} bytes`;
    case 'deleteRange':
      return `delete ${spanText(command.span)}`;
    case 'transaction': {
      const { compares, success, failure } = command;
      return `transaction of ${compares.length} compares, ${success.length} operations if they hold, ${failure.length} else`;
    }
    case 'compact':
      return `compact at revision ${command.revision}`;
  }
}

/** Keys have one character for each byte. Most are UTF-8. */
function keyText(key: string): string {
  const text = Buffer.from(key.slice(0, KEY_LENGTH_MAX), 'latin1').toString();
  return `${JSON.stringify(text)}${key.length > KEY_LENGTH_MAX ? '…' : ''}`;
}

function spanText({ from, to }: KeySpan): string {
  if (to === undefined) return keyText(from);
  return to === '\0' ? `from ${keyText(from)} on` : `from ${keyText(from)} to ${keyText(to)}`;
}
