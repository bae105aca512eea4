/** Random requests over few names, so that they meet. The names try the order of bytes around the slash, and beyond ASCII. */
import type { FileListing } from '@synod/coordination/files/model/file-questions.ts';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { KnownChange } from './reference-names.ts';

export const SIMULATED_BUCKETS = [
  { bucket: 'plain', trashMs: 600_000 },
  { bucket: 'versioned', trashMs: 600_000, versioning: 'enabled', quotaBytes: 1500 },
] as const;

const FOLDERS = ['', 'a/', 'a/', 'b/', 'a/b/', 'b/a/', 'a//', 'a/b/\u{1f600}/'];
const NAMES = ['a', 'a.', 'a0', 'a\0', 'b', '\uff21', '\u{1f600}', ''];

export function drawPlace(random: SeededRandom, isFolder = false): FilePlace {
  const bucket = random.chance(0.8) ? 'plain' : 'versioned';
  return { bucket, key: random.pick(FOLDERS) + (isFolder ? '' : random.pick(NAMES)) };
}

export function drawListing(random: SeededRandom): FileListing {
  const { bucket, key } = drawPlace(random, random.chance(0.7));
  return {
    bucket,
    prefix: random.chance(0.5) ? '' : key,
    delimiter: random.pick(['', '', '/', '/', 'a', '/b']),
    limit: 1000,
  };
}

/** Any change of names but a put. */
export function drawChange(random: SeededRandom, pastRevision: number): KnownChange {
  const isFolder = random.chance(0.6);
  const pair = { from: drawPlace(random, isFolder), to: drawPlace(random, isFolder), isFolder };
  const { bucket } = pair.from;
  const snapshot = { bucket, name: random.pick(['one', 'two']) };
  if (random.chance(0.02)) return { kind: 'emptyTrash', input: { bucket, untilMs: Number.MAX_SAFE_INTEGER } };
  return random.pick<KnownChange>([
    { kind: 'move', input: pair },
    { kind: 'move', input: pair },
    { kind: 'copy', input: pair },
    { kind: 'copy', input: { ...pair, at: { revision: pastRevision } } },
    { kind: 'remove', input: { bucket, files: Array.from({ length: 6 }, () => drawPlace(random)) } },
    { kind: 'removeFolder', input: drawPlace(random, true) },
    { kind: 'patch', input: { ...drawPlace(random), patch: { colour: 'red' } } },
    { kind: random.pick(['createSnapshot', 'deleteSnapshot']), input: snapshot },
  ]);
}
