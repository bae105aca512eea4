/** The process under strace. It runs a workload, or restarts members from prepared images. */
import '../../server/src/compile-cache.js';
import { openSync, renameSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { Setting } from './members.ts';
import type { Acknowledgement, Note } from './recording.ts';
import { editSources, PLANTED_BUGS, SMALL_LIMITS, WORKLOAD_EDITS } from './source-edits.ts';

export interface Job extends Setting {
  readonly workload: string;
  readonly seed: number;
  readonly plant: string | undefined;
  /** Replaces the workload. Each restart has the place of a member, and the directory with its image. */
  readonly restarts?: readonly { readonly place: number; readonly image: string }[];
}

const TIMEOUT_MS = 240_000;
setTimeout(() => {
  throw new Error(`the workload did not end within ${TIMEOUT_MS} ms`);
}, TIMEOUT_MS);

const job = JSON.parse(process.argv[2]!) as Job;
editSources([
  ...SMALL_LIMITS,
  ...(WORKLOAD_EDITS[job.workload] ?? []),
  ...(job.plant === undefined ? [] : [PLANTED_BUGS[job.plant]!]),
]);
const { membersOf } = await import('./members.ts');
const { recover } = await import('./recover.ts');
const { Driver } = await import('./driver.ts');
const { WORKLOADS } = await import('./workloads.ts');

const notes = openSync(join(job.directory, 'notes'), 'w');
const note = (what: Note): void => void writeSync(notes, `note ${JSON.stringify(what)}\n`);
const members = membersOf(job);

if (job.restarts === undefined) {
  const driver = new Driver(members, job.seed, note);
  await Promise.all(members.map((member) => member.start()));
  await WORKLOADS[job.workload]!.run(driver);
  for (const member of members) await member.stop();
}
for (const [number, { place, image }] of (job.restarts ?? []).entries()) {
  const { config, disk } = members[place]!;
  const acknowledge = (what: Acknowledgement) =>
    note({ kind: 'acknowledged', member: config.memberId, what });
  renameSync(image, disk);
  note({ kind: 'restart', number });
  await recover(config, ({ incarnation, entries }) => {
    // A member relies on what it has recovered, whether or not it acknowledged that before (D5).
    acknowledge({ kind: 'incarnation', incarnation });
    if (job.size === 1) acknowledge({ kind: 'entries', first: 1, last: entries.at(-1)?.index ?? 0 });
  });
  renameSync(disk, image);
}
process.exit();
