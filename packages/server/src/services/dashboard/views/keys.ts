/** Keys as a tree, and one key with its history. A visitor sees the keys that their roles may read, and no trace of others. */
import { type Key, type KeySpan, key, type RangeResult, rangeQuery } from '@synod/coordination';
import type { Keyspace } from '@synod/coordination/keyspace/keyspace.ts';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import type { KeyChangeList, KeyDetails, TreeBranch, TreeLevel } from '@synod/dashboard/api/calls.ts';
import { BRANCHES_MAX, CHANGES_MAX } from '../../../host/page-calls/limits.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';
import { refusalFor, resultOf } from '../../../host/page-calls/page-refusal.ts';
import { byteString, shownChange, spanOfPrefix } from '../../../host/page-calls/shown-values.ts';
import type { RevisionClock } from '../history/revision-clock.ts';

/** Jumps over the keys of each folder, so a level costs the same however many keys are below it. */
export function listKeys(call: PageCall): Promise<TreeLevel> {
  const { visitor, fields } = call;
  const prefix = fields.bytes('prefix');
  const from = key(fields.bytes('from'));
  const span = spanOfPrefix(prefix);
  return call.steps(keyspaceModule, function* (keyspace) {
    const firstFrom = (start: Key): Key | undefined =>
      firstKey(keyspace, visitor.readableParts({ from: start, to: span.to }));
    const branches: TreeBranch[] = [];
    let next = firstFrom(from !== '' && from.startsWith(prefix) ? from : span.from);
    while (next !== undefined && branches.length < BRANCHES_MAX) {
      const slash = next.indexOf('/', prefix.length);
      if (slash < 0) {
        branches.push({ path: next });
        next = firstFrom(key(`${next}\0`));
      } else {
        const folder = spanOfPrefix(next.slice(0, slash + 1));
        const count = visitor.readableParts(folder).reduce((sum, part) => sum + keyspace.countOf(part), 0);
        branches.push({ below: { prefix: folder.from, count } });
        next = firstFrom(folder.to!);
      }
      yield;
    }
    return { branches, next };
  });
}

function firstKey(keyspace: Keyspace, spans: readonly KeySpan[]): Key | undefined {
  for (const span of spans) for (const found of keyspace.keysOf(span)) return found;
  return undefined;
}

export async function readKey({ service, visitor, fields }: PageCall): Promise<KeyDetails> {
  const query = rangeQuery({ from: fields.key(), to: undefined }, { revision: fields.count('revision') });
  const { records } = await resultOf<RangeResult>((completion) =>
    service.range(query, false, completion, visitor.caller),
  );
  const [record] = records.map(({ value, createRevision, modRevision, version, lease }) => ({
    value: byteString(value),
    createRevision,
    modRevision,
    version,
    lease,
  }));
  return { record, mayWrite: visitor.may('write', [fields.key()]) };
}

export function readKeyHistory(call: PageCall, clock: RevisionClock): Promise<KeyChangeList> {
  const name = call.fields.key();
  const before = call.fields.count('before') || Number.POSITIVE_INFINITY;
  return call.read(keyspaceModule, (keyspace) => {
    if (!call.visitor.may('read', [name])) throw refusalFor('permissionDenied');
    const { compactRevision } = keyspace;
    const changes: KeyChangeList['changes'][number][] = [];
    for (const event of keyspace.changesOf(name, before)) {
      if (changes.length === CHANGES_MAX) return { changes, hasMore: true, compactRevision };
      changes.push({ ...shownChange(event), age: clock.ageOf(event.record.modRevision) });
    }
    return { changes, hasMore: false, compactRevision };
  });
}
