/** The undo of the keys below a prefix. */
import { readScheduleKey } from '@synod/client/schedule-keys.ts';
import { revision, TABLE } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { decodeRow } from '@synod/coordination/keyspace/row.ts';
import { SESSIONS_TABLE } from '@synod/coordination/sessions/sessions.ts';
import { effectOf, pairs } from '@synod/coordination/undo/differences.ts';
import type { UndoBackup, UndoKind, UndoSubject } from '../../host/contract/undo.ts';
import { UNDO_CALLS } from '../../services/undo/serve-undo.ts';
import { type KeysPage, type KeyWrite, keysPage, type ListedKey } from '../../services/undo/undo-calls.ts';

/** Consul's clients give these flags to the keys of locks and semaphores. A semaphore's list of holders has no session. */
const LOCK_FLAGS = ['2ddccbc058a50c18', 'e0f69a2baa414de0'];
/** The keyspace needs these to load. */
const OTHER_TABLES: readonly number[] = [TABLE.meta, TABLE.leases, SESSIONS_TABLE];

export const undoKeys: UndoKind = {
  name: 'keys',
  counter: 'revision',
  examplePath: 'config/',
  protocols: ['etcd', 'consul'],
  whyKept: 'they belong to a lease, a lock or a schedule',
  open(call, path): UndoSubject<KeyWrite> {
    const keysAt = (at: number) =>
      keysOf(path, (from) => call(UNDO_CALLS, 'readKeys', { path, revision: at, from }));
    // With earlier keys, a schedule would run its jobs again. So only a path that names it takes it back.
    const isOfSchedule = (name: string): boolean =>
      !path.includes('schedules/') && readScheduleKey(name) !== undefined;
    return {
      locate: (moment) => call(UNDO_CALLS, 'locateKeys', { path, ...moment }),
      async *differences(source, present) {
        const earlier = typeof source === 'number' ? keysAt(source) : keysInBackup(source, path);
        for await (const { name, past, now } of pairs({ past: earlier, now: keysAt(present) })) {
          if (past?.value === now?.value && past?.flags === now?.flags) continue;
          const isKept = isOfLock(past) || isOfLock(now) || isOfSchedule(name);
          const write = {
            name,
            modRevision: now?.modRevision ?? 0,
            ...(past && { value: past.value, flags: past.flags }),
          };
          yield { name, effect: isKept ? 'keep' : effectOf({ past, now }), write };
        }
      },
      write: async (writes) => (await call(UNDO_CALLS, 'writeKeys', { path, writes })).left,
    };
  },
};

function isOfLock(key: ListedKey | undefined): boolean {
  return key !== undefined && (key.isHeld || LOCK_FLAGS.includes(key.flags));
}

async function* keysOf(
  path: string,
  read: (from: string) => KeysPage | Promise<KeysPage>,
): AsyncGenerator<ListedKey, void> {
  for (let page = await read(path); ; page = await read(page.next)) {
    yield* page.keys;
    if (page.next === undefined) return;
  }
}

async function* keysInBackup(backup: UndoBackup, path: string): AsyncGenerator<ListedKey, void> {
  const store = await backup.store({
    keeps: (table, _, row) =>
      table === TABLE.revisions
        ? decodeRow(revision(0), row).key.startsWith(path)
        : OTHER_TABLES.includes(table),
  });
  yield* keysOf(path, (from) => keysPage(store.state(keyspaceModule), { path, revision: 0, from }));
}
