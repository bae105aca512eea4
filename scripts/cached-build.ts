/** Keeps builds under the hash of their sources. So none is ever stale, whatever the times of the files are. */
import { createHash } from 'node:crypto';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';

export interface BuildPlan {
  readonly root: string;
  /** Patterns of files and directories below the root. */
  readonly sources: readonly string[];
  /** Whatever else the build depends on. */
  readonly salt: string;
  build(directory: string): Promise<void>;
}

/** Resolves to the directory of a build of the present sources. It stays while this process runs. */
export async function cachedBuild(plan: BuildPlan): Promise<string> {
  const home = join(plan.root, '.cache/builds');
  const name = hashOf(plan);
  const directory = join(home, name);
  // This claim tells other processes that this build is in use.
  mkdirSync(`${directory}.${process.pid}`, { recursive: true });
  removeUnclaimed(home);
  if (existsSync(directory)) return directory;
  const draft = mkdtempSync(`${directory}.${process.pid}.draft`);
  await plan.build(draft);
  if (hashOf(plan) !== name) return await cachedBuild(plan);
  try {
    renameSync(draft, directory);
  } catch (error) {
    // Another process may have finished the same build first.
    if (!existsSync(directory)) throw error;
  }
  return directory;
}

function hashOf({ root, sources, salt }: BuildPlan): string {
  const hash = createHash('sha256').update(salt);
  const add = (path: string): void => {
    // An editor's lock may be a link to nothing.
    const found = statSync(path, { throwIfNoEntry: false });
    if (found?.isFile()) hash.update(`${path} ${found.size} `).update(readFileSync(path));
    else if (found?.isDirectory()) for (const name of readdirSync(path).sort()) add(join(path, name));
  };
  for (const path of globSync([...sources], { cwd: root }).sort()) add(join(root, path));
  return hash.digest('hex').slice(0, 16);
}

/** A running cluster loads parts of its build at any time. */
function removeUnclaimed(home: string): void {
  const names = readdirSync(home);
  const claims = names.filter((name) => isRunning(Number(name.split('.')[1])));
  for (const name of names)
    if (!claims.some((claim) => claim.startsWith(name)))
      rmSync(join(home, name), { recursive: true, force: true });
}

function isRunning(processId: number): boolean {
  try {
    return process.kill(processId, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
