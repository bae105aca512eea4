/** `node --import=plant.ts?NUMBER` builds a bug into one of PostgreSQL's shortcuts or decisions. */
import { editSources } from '../../crash-images/source-edits.ts';

/** @param test the unit test that must fail */
function bugsIn(file: string, test: string, bugs: Record<string, [find: string, replacement: string]>) {
  return Object.entries(bugs).map(([name, [find, replacement]]) => ({ name, test, file, find, replacement }));
}

export const POSTGRES_BUGS = [
  ...bugsIn('replication/gate.ts', 'gate', {
    'PG2 a question from before the request counts': ['confirmed > since', 'confirmed >= since'],
    'PG2 WAL from before the request counts': ['acceptedLsn > since', 'acceptedLsn >= since'],
    'PG14 a commit is forgotten with its refused answer': ['this.isLookEnough = false;', ''],
    'PG14 an answer ignores the lookout': ['isLookEnough ? lsn', 'isLookEnough ? 0'],
  }),
  ...bugsIn('replication/gated-stream.ts', 'gate', {
    'PG1 any answer that looks like BEGIN passes': ['= this.isLastRequestBegin &&', '='],
    'PG2 the early question counts for a slow answer': ['< EARLY_QUESTION_MS', '< Infinity'],
    'PG14 a reader of WAL needs no probe': ['if (revealsWal)', 'if (false)'],
  }),
  ...bugsIn('replication/wal-lookout.ts', 'wal-lookout', {
    'PG14 commits go unseen': ['heap2: 9', '$&, transaction: 1'],
    'PG14 sequences go unseen': ['heap2: 9', '$&, sequence: 15'],
    'PG14 unreadable WAL goes unseen': ['(last)) return end', '(last)) return revealed'],
    'PG14 transaction ids go unseen': ['>= UNLOGGED_IDS_MAX', '>= Infinity'],
    'PG11 changes of slots go unseen': ['memory.haveSlotsChanged()', 'false'],
  }),
  ...bugsIn('roles/former-primary.ts', 'rewind', {
    'PG13 files are rewound after a power cut': ['mark.pageCache !== pageCache', 'false'],
  }),
  ...bugsIn('log/log-state.ts', 'upgrade', {
    'PG15 an upgrade begins without the last WAL': ["'draining' || command.lsn !== endLsn", "'draining'"],
    'PG15 a partial copy replaces the database': ['|| !isComplete', ''],
  }),
  ...bugsIn('undo/way-back.ts', 'way-back', {
    'PG16 an undo joins two histories': [', forkOf(one.timelines, last.timelines)', ''],
  }),
];

const number = new URL(import.meta.url).search.slice(1);
if (number !== '') editSources([POSTGRES_BUGS[Number(number)]!]);
