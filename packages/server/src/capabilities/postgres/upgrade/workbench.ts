/**
 * An empty database of the next major version, and the tools that work on it. It lies inside the server's directory, so
 * `pg_upgrade` reaches both by one descriptor. Its servers have no port (PG6), and end with the member (PG7).
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, closeSync, openSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { spawnWithoutFiles } from '../../../host/child-stdio.ts';
import { initialize } from '../roles/founding.ts';
import type { RoleParts } from '../roles/role-parts.ts';
import type { PostgresPrograms } from '../server/programs.ts';
import { ServerDirectory } from '../server/server-directory.ts';
import { MEMBER_SESSION, ServerProcess } from '../server/server-process.ts';
import { inWorkbench, OLD_DIRECTORY } from '../server/workbench-files.ts';
import { MEMBER_NAME, type ServerParameters, SLOT_LIMIT, UPGRADE_DIRECTORY } from '../settings/settings.ts';
import { TOOL_OUTPUT_MAX } from './limits.ts';

/**
 * Runs a command until its standard input closes, which it does however the member ends. `pg_ctl` detaches its servers
 * from the process group. The second pass finds one that had not written its lock yet.
 */
const WATCHED = `cd "$PGHOST" && exec 4<&0 2>&1 || exit
( trap '' TERM; read line <&4; kill -TERM 0
  for pass in 1 2; do
    for data in ../data ../${OLD_DIRECTORY}/data; do read pid <$data/postmaster.pid && kill -QUIT "$pid"; done
    sleep 1
  done ) >/dev/null 2>&1 &
"$@" </dev/null; code=$?; kill -KILL $!; exit $code`;

/** No job or subscription may act from a copy, and a second server must fit beside the running one. */
const QUIET: ServerParameters = {
  max_worker_processes: '0',
  autovacuum: 'off',
  shared_buffers: '128MB',
  huge_pages: 'off',
  fsync: 'off',
  [SLOT_LIMIT]: '-1',
};

export class Workbench {
  readonly parts: RoleParts;
  readonly directory: ServerDirectory;
  /** The directory as the tools name it. */
  readonly inside: string;
  readonly parameters: ServerParameters;
  readonly signal: AbortSignal;
  private variables: NodeJS.ProcessEnv = {};

  /** Leaves no file and no process. The signal ends the servers and tools. */
  static async use<Result>(
    parts: RoleParts,
    programs: PostgresPrograms,
    signal: AbortSignal,
    work: (bench: Workbench) => Promise<Result>,
  ): Promise<Result> {
    const bench = new Workbench(parts, programs, signal);
    return inWorkbench(bench.directory, async () => {
      bench.variables = await initialize(bench.directory);
      return work(bench);
    });
  }

  private constructor(parts: RoleParts, programs: PostgresPrograms, signal: AbortSignal) {
    const name = join(UPGRADE_DIRECTORY, randomBytes(3).toString('hex'));
    this.parts = parts;
    this.signal = signal;
    this.directory = new ServerDirectory(join(parts.directory.path, name), programs);
    chmodSync(dirname(this.directory.path), 0o755);
    this.inside = join(parts.directory.inside, name);
    const capacities = Object.entries(databaseOf(parts.archive.state).capacities);
    this.parameters = {
      ...parts.settings.parameters,
      ...Object.fromEntries(capacities.map(([name, count]) => [name, String(count)])),
      ...QUIET,
    };
  }

  async withServer<Result>(work: (server: ServerProcess) => Promise<Result>): Promise<Result> {
    const { signal, parameters } = this;
    // The fatal line about a bad configuration does not name the parameter.
    const causes: string[] = [];
    const printed = (line: string): unknown =>
      causes.push(...(/LOG: +(.* parameter ".*?")/.exec(line)?.slice(1) ?? []));
    const server = new ServerProcess(this.directory, { parameters, printed });
    const kill = (): Promise<void> => server.kill();
    signal.addEventListener('abort', kill);
    try {
      await server
        .untilStarted(() => signal.throwIfAborted())
        .catch(({ message }: Error) => {
          throw new Error(
            `PostgreSQL ${this.directory.programs.major} does not start: ${causes.join(', ') || message}. Change --postgres-settings, or install what they need`,
          );
        });
      return await work(server);
    } finally {
      signal.removeEventListener('abort', kill);
      await kill();
    }
  }

  /**
   * Runs a tool of the new version, connected to this workbench by default. Rejects with the end of its output.
   * @param printed gets each new piece of the output, after the end of the earlier ones
   */
  async run(program: string, args: readonly string[], printed?: (output: string) => void): Promise<void> {
    const { signal } = this;
    const { directory, account } = this.directory.programs;
    signal.throwIfAborted();
    const descriptor = openSync(this.parts.directory.path, 'r');
    const child = spawnWithoutFiles(
      '/bin/sh',
      ['-c', WATCHED, 'synod-watchdog', join(directory, program), ...args],
      {
        cwd: '/',
        env: this.environment(),
        stdio: ['pipe', 'pipe', 'ignore', descriptor],
        detached: true,
        uid: account?.uid,
        gid: account?.gid,
      },
    );
    closeSync(descriptor);
    let output = '';
    child.stdout?.setEncoding('utf8').on('data', (text) => {
      printed?.(output + text);
      output = (output + text).slice(-TOOL_OUTPUT_MAX);
    });
    const end = (): unknown => child.stdin?.destroy();
    signal.addEventListener('abort', end);
    const [code] = await once(child, 'close').finally(() => signal.removeEventListener('abort', end));
    signal.throwIfAborted();
    if (code !== 0) throw new Error(output.trim() || `${program} has ended with the code ${code}`);
  }

  private environment(): NodeJS.ProcessEnv {
    const { user, database, client_encoding, search_path, ...session } = MEMBER_SESSION;
    return {
      ...this.variables,
      LC_ALL: 'C',
      PATH: '/usr/bin:/bin',
      LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'],
      PGHOST: `${this.inside}/run`,
      PGPORT: '5432',
      PGUSER: MEMBER_NAME,
      PGOPTIONS: Object.entries(session)
        .map(([name, value]) => `--${name}=${value.replaceAll(' ', '\\ ')}`)
        .join(' '),
    };
  }
}
