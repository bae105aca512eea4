/**
 * How a leader appends and sends: entries within each follower's window, heartbeats and commit notices. Never waits for
 * its own disk (thesis §10.2.1). What is committed is decided in leader-commit.ts.
 */
import { type Entry, type EntryKind, entryBytes } from '../vocabulary/entry.ts';
import { type LogIndex, logIndex } from '../vocabulary/numbers.ts';
import type { Append } from './messages.ts';
import type { Progress } from './progress.ts';
import type { RaftLeader, RaftState } from './state.ts';
import { entryAppended } from './transitions.ts';

const NO_ENTRIES: readonly Entry[] = [];

/** Appends to the leader's own log. All payloads of one call share one write. */
export function appendOwn(
  state: RaftState,
  leader: RaftLeader,
  kind: EntryKind,
  payloads: readonly Uint8Array[],
): void {
  for (const payload of payloads) {
    const entry: Entry = { index: logIndex(state.log.lastIndex + 1), epoch: state.term, kind, payload };
    state.log.append(entry);
    leader.uncommittedBytes += entryBytes(entry);
    state.outbox.writeLog({ kind: 'entry', entry });
    entryAppended(state, entry);
  }
  state.writes.began(state.outbox.logTicket, state.log.lastIndex);
}

/** Sends each follower the entries it lacks, as far as its window allows. */
export function replicateToAll(state: RaftState, leader: RaftLeader): void {
  for (const progress of leader.progress.values())
    if (progress.id !== state.id) replicateTo(state, leader, progress);
}

export function replicateTo(state: RaftState, leader: RaftLeader, progress: Progress): void {
  while (!progress.paused && progress.nextIndex <= state.log.lastIndex)
    if (!sendAppend(state, leader, progress)) return;
}

/**
 * Sends one append. It is empty if the follower's window has no room or there is nothing new. An empty append travels
 * behind the earlier ones, so its answer tells whether they were lost, and nothing is sent twice (W2). Returns false if the follower needs a snapshot.
 */
export function sendAppend(state: RaftState, leader: RaftLeader, progress: Progress): boolean {
  const prevIndex = logIndex(progress.nextIndex - 1);
  const prevEpoch = state.log.epochAt(prevIndex);
  if (prevEpoch === undefined) {
    askForSnapshot(state, progress);
    return false;
  }
  const slice = readWindow(state, progress);
  const entries = slice?.entries ?? NO_ENTRIES;
  const message = sharedAppend(leader, {
    kind: 'append',
    term: state.term,
    prevIndex,
    prevEpoch,
    commitIndex: state.commitIndex,
    entries,
  });
  state.outbox.send(progress.id, message);
  const lastSent = logIndex(prevIndex + entries.length);
  noteCommitSent(progress, logIndex(Math.min(state.commitIndex, lastSent)));
  if (progress.state === 'probe') progress.probeSent = true;
  else if (slice !== undefined) {
    progress.nextIndex = logIndex(lastSent + 1);
    progress.inflights.add(lastSent, slice.bytes);
  }
  return true;
}

function readWindow(state: RaftState, progress: Progress) {
  const { appendBytesMax } = state.settings.limits;
  if (progress.nextIndex > state.log.lastIndex || progress.paused) return undefined;
  const room = progress.state === 'replicate' ? progress.inflights.roomBytes : appendBytesMax;
  return state.log.read(
    progress.nextIndex,
    logIndex(state.log.lastIndex + 1),
    Math.min(room, appendBytesMax),
  );
}

function sharedAppend(leader: RaftLeader, message: Append): Append {
  const newest = leader.newestAppend;
  if (
    newest !== undefined &&
    newest.entries === message.entries &&
    newest.prevIndex === message.prevIndex &&
    newest.commitIndex === message.commitIndex
  )
    return newest;
  leader.newestAppend = message;
  return message;
}

function noteCommitSent(progress: Progress, index: LogIndex): void {
  if (index > progress.commitSent) progress.commitSent = index;
}

/** Requests a snapshot for a follower that needs trimmed entries. A silent follower gets none until it is heard from. */
function askForSnapshot(state: RaftState, progress: Progress): void {
  if (!progress.recentlyActive) return;
  const term = state.term;
  progress.becomeSnapshot(state.log.trimmedIndex);
  state.outbox.push({
    kind: 'sendSnapshot',
    to: progress.id,
    atLeast: state.log.trimmedIndex,
    install: (meta) => ({ kind: 'installSnapshot', term, meta }),
  });
}

/** Sends every follower a heartbeat with the newest read round. */
export function sendHeartbeats(state: RaftState, leader: RaftLeader): void {
  for (const progress of leader.progress.values()) {
    if (progress.id === state.id) continue;
    const commitIndex = knownCommit(state, progress);
    noteCommitSent(progress, commitIndex);
    state.outbox.send(progress.id, {
      kind: 'heartbeat',
      term: state.term,
      commitIndex,
      readRound: state.readRound,
    });
  }
}

/** The commit index, limited to what this follower is known to hold (pitfall 13). */
function knownCommit(state: RaftState, progress: Progress): LogIndex {
  return logIndex(Math.min(progress.matchIndex, state.commitIndex));
}

/**
 * Tells a follower that the commit index rose, if nothing else under way will. An idle cluster so applies entries
 * everywhere at once, and a busy one sends no extra messages.
 */
export function sendCommitNotice(state: RaftState, progress: Progress): void {
  if (progress.state !== 'replicate' || progress.inflights.count > 0) return;
  const commitIndex = knownCommit(state, progress);
  if (commitIndex <= progress.commitSent) return;
  progress.commitSent = commitIndex;
  state.outbox.send(progress.id, { kind: 'commitNotice', term: state.term, commitIndex });
}

export function sendCommitNotices(state: RaftState, leader: RaftLeader): void {
  for (const progress of leader.progress.values())
    if (progress.id !== state.id) sendCommitNotice(state, progress);
}
