/** Records a workload, and restarts from the crashes in it. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DiskTracker } from './disk-tracker.ts';
import { changesOf, digestOf, type Image, readImage, writeImage } from './image.ts';
import { membersOf } from './members.ts';
import { END, PowerCut } from './power-cut.ts';
import type { Job } from './recorded-process.ts';
import { acknowledgedBy, type ClusterHistory, type DiskHistory, type Note, parseEntry } from './recording.ts';
import { readCalls, type SystemCall, trace } from './strace.ts';

export interface Recording extends ClusterHistory {
  /** In the order of the members. */
  readonly disks: readonly DiskHistory[];
}

export async function recordWorkload(job: Job): Promise<Recording> {
  const members = membersOf(job);
  for (const { disk } of members) mkdirSync(disk);
  const trackers = new Map(members.map(({ config, disk }) => [config.memberId, new DiskTracker(disk)]));
  const disks = [...trackers.values()].map(({ history }) => history);
  const recording: Recording = { disks, written: new Set(), committed: new Map(), answers: new Map() };
  for await (const call of await run(job)) {
    const note = noteIn(call);
    if (note === undefined) for (const tracker of trackers.values()) tracker.take(call);
    else if (note.kind === 'acknowledged')
      trackers.get(note.member)!.history.acknowledgements.push({ ...note.what, at: call.began });
    else if (note.kind === 'answered') recording.answers.set(note.revision, note.changes);
    else if (note.kind === 'written') for (const text of note.entries) recording.written.add(text);
    else if (note.kind === 'committed')
      for (const entry of note.entries.map(parseEntry)) recording.committed.set(entry.index, entry);
  }
  for (const [place, { disk }] of members.entries()) assertComplete(disks[place]!, disk);
  return recording;
}

export interface Restart {
  /** Of the member. */
  readonly place: number;
  readonly history: DiskHistory;
}

/**
 * The history with which a restart begins; all of it is at time 0. Without an image only the process was killed, so
 * what it did not sync can still be lost later.
 */
export function afterCrash(disk: DiskHistory, time: number, image?: Image): DiskHistory {
  const changes =
    image === undefined
      ? disk.changes
          .filter(({ at }) => at <= time)
          .map((change) => ({ ...change, at: 0, durableAt: change.durableAt <= time ? 0 : Infinity }))
      : [...changesOf(image)].map((change) => ({ ...change, at: 0, durableAt: 0 }));
  return { changes, acknowledgements: acknowledgedBy(disk, time).map((what) => ({ ...what, at: 0 })) };
}

/** Extends each history by a recovery. */
export async function recordRestarts(job: Job, restarts: readonly Restart[]): Promise<void> {
  const members = membersOf(job);
  const imageOf = (number: number): string => join(job.directory, `restart-${number}`);
  for (const { disk } of members) rmSync(disk, { recursive: true });
  for (const [number, { history }] of restarts.entries())
    writeImage(new PowerCut(history, END).newest(), imageOf(number));
  let tracker: DiskTracker | undefined;
  for await (const call of await run({
    ...job,
    restarts: restarts.map(({ place }, number) => ({ place, image: imageOf(number) })),
  })) {
    const note = noteIn(call);
    if (note?.kind === 'restart') {
      const { place, history } = restarts[note.number]!;
      tracker = new DiskTracker(members[place]!.disk, history);
    } else if (note?.kind === 'acknowledged')
      tracker!.history.acknowledgements.push({ ...note.what, at: call.began });
    else tracker?.take(call);
  }
  for (const [number, { history }] of restarts.entries()) assertComplete(history, imageOf(number));
}

async function run(job: Job): Promise<AsyncIterable<SystemCall>> {
  const output = join(job.directory, job.restarts === undefined ? 'workload.trace' : 'restarts.trace');
  await trace(
    [process.execPath, join(import.meta.dirname, 'recorded-process.ts'), JSON.stringify(job)],
    output,
  );
  return readCalls(output);
}

function noteIn({ name, strings: [bytes] }: SystemCall): Note | undefined {
  const isNote = name === 'write' && bytes?.toString('latin1', 0, 6) === 'note {';
  return isNote ? JSON.parse(bytes.toString('utf8', 5)) : undefined;
}

/** Fails if the member wrote in a way that is not traced, such as through a mapping. */
function assertComplete(history: DiskHistory, directory: string): void {
  const replayed = new PowerCut(history, END).newest();
  assert.equal(
    digestOf(replayed),
    digestOf(readImage(directory)),
    `the trace does not explain the files in ${directory}`,
  );
}
