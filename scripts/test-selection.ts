/** Chooses the files that `npm test` runs, their order, and which of them share a process. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '..');

export interface TestProcess {
  /** The path of its file, or of the folder of its files. */
  readonly name: string;
  /** Relative to the root. */
  readonly files: readonly string[];
  /** The consensus protocol for its clusters. Undefined: both. */
  readonly protocol?: string;
}

const PATTERNS = ['scripts/{tidy,test-runner}.test.ts', 'packages/*/test/**/*.test.ts'];
/** Most files of these folders take less time than the start of a process. They change no global state. */
const SHARES_A_PROCESS =
  /^packages\/((consensus|coordination|playground|network)\/test|server\/test\/(config|transport|capabilities\/keys))\//;
/** A hook at the top of a file would also run for the tests of the other files in its process. */
const TOP_HOOK = /^(before|after)(Each)?\(/m;
/** Files that mostly wait go first. Those that only compute keep the processors busy until the end. */
const ORDER = [
  /\/server\/test\/(member|replicated|cli)\//,
  /\/(sdk|lab)\//,
  /\/server\//,
  /\/simulator\//,
  /./,
];
/** Calls every capability with every kind of credential. */
const OF_EVERY_CAPABILITY = 'packages/server/test/authority/';
/** These packages are clients of the keys. */
const OF_KEYS = /^packages\/(client|sdk)\/test\//;

/**
 * The files that one of `words` selects, or all if there is no word. The name of a capability selects the folders and
 * files of exactly that name. Any other word selects by a part of the path. Files named `*.long.test.ts` are a set of their own.
 */
export function selectedFiles(words: readonly string[], isLong: boolean): string[] {
  return globSync(PATTERNS, { cwd: ROOT })
    .sort()
    .filter((file) => file.endsWith('.long.test.ts') === isLong)
    .filter((file) => words.length === 0 || words.some((word) => selects(word, file)));
}

/**
 * All of the short run, or all of the long one. A file that tests whole clusters on each protocol is in both runs, with one protocol
 * in each.
 */
export function wholeRun(isLong: boolean): TestProcess[] {
  const short = selectedFiles([], false);
  const divided = short.filter((file) => /\/protocols\.ts';$/m.test(readFileSync(join(ROOT, file), 'utf8')));
  return testProcesses(isLong ? [...divided, ...selectedFiles([], true)] : short).map((each) => {
    const at = divided.indexOf(each.name);
    return at < 0 ? each : { ...each, protocol: (at + Number(isLong)) % 2 === 0 ? 'raft' : 'paxos' };
  });
}

/** Tests of the pure packages only compute. No clock decides their result, so they can run on what time others leave. */
export function isPure({ name }: TestProcess): boolean {
  return /^packages\/(consensus|coordination|simulator)\//.test(name);
}

/** The processes that run `files`, in the order of their start. */
export function testProcesses(files: readonly string[]): TestProcess[] {
  const rank = ({ name }: TestProcess): number => ORDER.findIndex((pattern) => pattern.test(name));
  const groups = new Map<string, string[]>();
  for (const file of files) {
    const folder = SHARES_A_PROCESS.exec(file)?.[0];
    const key = folder === undefined || TOP_HOOK.test(readFileSync(join(ROOT, file), 'utf8')) ? file : folder;
    groups.set(key, [...(groups.get(key) ?? []), file]);
  }
  return [...groups]
    .map(([folder, shared]) => ({ name: shared.length === 1 ? shared[0]! : folder, files: shared }))
    .sort((a, b) => rank(a) - rank(b));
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
