/** Finds the suites, and selects those of a run. Each folder describes its own in a `suites.ts`. */
import { globSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

export interface SuiteFolder {
  /** Begins the names of its suites: with `consul-`, `go.test.ts` is `consul-go`. */
  readonly prefix?: string;
  /** Installs what all of its suites need. */
  readonly install?: () => void;
  /** A client of AWS that ignores its endpoint would call the real service. So CI runs these suites without a network. */
  readonly hasAwsClients?: true;
  /** By path in the folder, without `.test.ts`. A suite that is like the default needs no entry. */
  readonly suites?: Readonly<Record<string, SuiteTraits>>;
}

export interface SuiteTraits {
  /** Default: the folder's prefix and the suite's path, with `-` for `/`. */
  readonly name?: string;
  /** Installs what only this suite needs. */
  readonly install?: (run: { readonly isOnce: boolean }) => void;
  /** `--short` runs it. The sample has the main clients of each capability, and a fail-over. */
  readonly isSample?: true;
  /** `--once` leaves it out: it has large downloads, a long build, or a long run of what others also cover. */
  readonly isLong?: true;
  /** It expects etcd's behaviour but starts no etcd. Without `--once` it runs on etcd too. */
  readonly isConfirmedOnEtcd?: true;
  /** `--namespaces` runs it against each of two namespaces. It uses `sharedCluster`, and changes no members. */
  readonly suitsNamespaces?: true;
}

export interface Suite extends SuiteTraits {
  readonly name: string;
  /** Relative to this folder. */
  readonly file: string;
  readonly folder: SuiteFolder;
}

export interface Selection {
  /** Each is a part of a suite's name or path. None selects all suites. */
  readonly words: readonly string[];
  readonly isOnce: boolean;
  readonly isShort: boolean;
}

/** In the order of their names. */
export async function allSuites(): Promise<Suite[]> {
  const folders = new Set(
    globSync('**/*.test.ts', { cwd: import.meta.dirname }).map((file) => file.split('/')[0]!),
  );
  const suites = (await Promise.all([...folders].map(suitesIn))).flat();
  return suites.sort((a, b) => (`${a.name}.` < `${b.name}.` ? -1 : 1));
}

export function selectSuites(suites: readonly Suite[], { words, isOnce, isShort }: Selection): Suite[] {
  return suites
    .filter(({ name, file }) => isSelected(words, `${name}.test.ts`, `packages/lab/interop/${file}`))
    .filter(({ isLong }) => !(isOnce && isLong && words.length === 0))
    .filter(({ isSample }) => !isShort || isSample);
}

export function isSelected(words: readonly string[], ...names: string[]): boolean {
  return words.length === 0 || words.some((word) => names.some((name) => name.includes(word)));
}

async function suitesIn(directory: string): Promise<Suite[]> {
  const { SUITES: folder } = (await import(`./${directory}/suites.ts`)) as { SUITES: SuiteFolder };
  const paths = globSync('**/*.test.ts', { cwd: join(import.meta.dirname, directory) }).map((file) =>
    join(dirname(file), basename(file, '.test.ts')),
  );
  const unknown = Object.keys(folder.suites ?? {}).find((path) => !paths.includes(path));
  if (unknown !== undefined)
    throw new Error(`${directory}/suites.ts names ${unknown}.test.ts, which does not exist.`);
  return paths.map((path) => ({
    name: `${folder.prefix ?? ''}${path.replaceAll('/', '-')}`,
    ...folder.suites?.[path],
    file: `${directory}/${path}.test.ts`,
    folder,
  }));
}
