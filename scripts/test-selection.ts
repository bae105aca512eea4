/** Chooses the files that `npm test` runs, their order, and which of them share a process. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { type FileKind, isLong, isPure, kindOf, ROOT, testFiles } from './test-tiers.ts';

export interface Selection {
  /** The name of a capability selects the folders and files of exactly that name. Any other word selects by a part of the path. */
  readonly words: readonly string[];
  readonly kind?: FileKind | undefined;
  readonly pure?: boolean | undefined;
}

/** Seconds by file, for the files that take a second or more. They only order and group the files, so they may be out of date. */
const DURATIONS_FILE = join(import.meta.dirname, 'test-durations.json');
const DURATIONS = JSON.parse(readFileSync(DURATIONS_FILE, 'utf8')) as Readonly<Record<string, number>>;
const UNRECORDED_SECONDS = 0.2;
/** Longer processes load and optimize the source less often, but the last one of a run leaves processors idle. */
const PROCESS_SECONDS_MAX = 60;
/** The example and the toy change what their process loads. The SDK's helper stops its shared member only once. */
const NEEDS_OWN_PROCESS = /lab\/test\/examples\/|toy-capability\/|sdk\/test\//;
/** Calls every capability with every kind of credential. */
const OF_EVERY_CAPABILITY = 'packages/server/test/authority/';
/** These packages are clients of the keys. */
const OF_KEYS = /^packages\/(client|sdk)\/test\//;

/** Without a kind, it selects from all files but the long ones. */
export function selectedFiles({ words, kind, pure }: Selection): string[] {
  return testFiles()
    .filter((file) => words.length === 0 || words.some((word) => selects(word, file)))
    .filter((file) => pure === undefined || isPure(file) === pure)
    .filter((file) => (kind === undefined ? !isLong(file) : kindOf(file) === kind));
}

/** For runs on one protocol. The name chooses it, so a new test does not change the protocol of others. */
export function protocolOf(name: string): 'raft' | 'paxos' {
  return crc32(name) % 2 === 0 ? 'raft' : 'paxos';
}

/** The files of each process, the slowest process first. Neighbours in a package share a process, since they load the same source. */
export function testProcesses(
  files: readonly string[],
  { isOneProtocol = false, atOnce = 1 } = {},
): string[][] {
  const secondsMax = Math.min(PROCESS_SECONDS_MAX, secondsOf(files) / atOnce);
  const groups = Map.groupBy(files, (file) =>
    isLong(file) || NEEDS_OWN_PROCESS.test(file) || secondsOf([file]) > secondsMax
      ? file
      : `${file.split('/')[1]} ${isOneProtocol && protocolOf(file)}`,
  );
  const processes: string[][] = [];
  for (const group of groups.values())
    for (const [at, file] of group.entries()) {
      if (at === 0 || secondsOf([...processes.at(-1)!, file]) > secondsMax) processes.push([]);
      processes.at(-1)!.push(file);
    }
  return processes.sort((a, b) => secondsOf(b) - secondsOf(a));
}

export function recordDurations(measured: ReadonlyMap<string, number>): void {
  const durations = testFiles()
    .map((file) => [file, measured.get(file) ?? DURATIONS[file] ?? 0] as const)
    .filter(([, seconds]) => seconds >= 1)
    .map(([file, seconds]) => [file, Math.round(seconds)]);
  writeFileSync(DURATIONS_FILE, `${JSON.stringify(Object.fromEntries(durations), undefined, 2)}\n`);
}

function secondsOf(files: readonly string[]): number {
  return files.reduce((sum, file) => sum + (DURATIONS[file] ?? UNRECORDED_SECONDS), 0);
}

function selects(word: string, file: string): boolean {
  const isCapability =
    /^[a-z-]+$/.test(word) && existsSync(join(ROOT, 'packages/server/src/capabilities', word));
  if (!isCapability) return file.includes(word);
  return (
    file.split(/[/.]/).includes(word) ||
    file.startsWith(OF_EVERY_CAPABILITY) ||
    (word === 'keys' && OF_KEYS.test(file))
  );
}
