/** Runs `pg_upgrade` from the primary's files into a workbench, and the trials that come before it. */
import { createReadStream } from 'node:fs';
import { rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { ServerDirectory } from '../server/server-directory.ts';
import { OLD_DIRECTORY } from '../server/workbench-files.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import { JOBS, OBJECTS_SHOWN_MAX, TOOL_OUTPUT_MAX } from './limits.ts';
import type { Workbench } from './workbench.ts';

const SCHEMA_FILE = 'schema.sql';

type ShowStep = (step: string) => void;

/** While the primary serves. */
export function checkFiles(bench: Workbench, show: ShowStep): Promise<void> {
  return pgUpgrade(bench, show, [
    '--check',
    `--old-datadir=${bench.parts.directory.inside}/data`,
    // It tries to start a server on these files. That must fail even if the primary has just crashed.
    '--old-options=--config_file=/dev/null/none',
  ]);
}

/** The checks of `pg_upgrade` miss objects that use what the new version has removed, such as a column of a system view. */
export async function rehearseSchema(bench: Workbench): Promise<void> {
  const file = `--file=${SCHEMA_FILE}`;
  await bench.run('pg_dumpall', [
    `--host=${bench.parts.directory.inside}/run`,
    '--schema-only',
    '--no-subscriptions',
    '--no-role-passwords',
    '--quote-all-identifiers',
    '--no-sync',
    file,
  ]);
  const complaints = new Map<number, string>();
  const complaint = new RegExp(`:(\\d+): ERROR: {2}(?!role "${MEMBER_NAME}" already exists)(.*)\\n`, 'g');
  await bench.withServer(() =>
    bench.run('psql', ['-Xq', '--dbname=template1', '--output=/dev/null', file], (output) => {
      for (const [, line, text = ''] of output.matchAll(complaint)) complaints.set(Number(line), text);
    }),
  );
  if (complaints.size === 0) return;
  const named = await withObjects(
    complaints,
    createReadStream(join(bench.directory.path, 'run', SCHEMA_FILE)),
  );
  const more = named.length > OBJECTS_SHOWN_MAX ? `\nand ${named.length - OBJECTS_SHOWN_MAX} more` : '';
  throw new Error(
    `PostgreSQL ${bench.directory.programs.major} does not accept the schema:\n${named.slice(0, OBJECTS_SHOWN_MAX).join('\n')}${more}\nChange or drop these objects. If they only need an extension's old version, use --no-rehearsal`,
  );
}

/**
 * Names the object of each complaint. A dump has a comment before each database and each object.
 * @param complaints by the line of the dump at which their statement ends
 */
async function withObjects(complaints: ReadonlyMap<number, string>, dump: Readable): Promise<string[]> {
  const byObject = new Map<string, string>();
  let [number, database, object] = [0, '', 'a role'];
  for await (const line of createInterface({ input: dump, crlfDelay: Number.POSITIVE_INFINITY })) {
    database = /^-- Database (".*") dump$/.exec(line)?.[1] ?? database;
    const [, name, type, schema] = /^-- Name: (.*); Type: (.*); Schema: (.*); Owner: /.exec(line) ?? [];
    if (type !== undefined)
      object = `${type.toLowerCase()} ${schema === '-' ? '' : `${schema}.`}${name} in the database ${database}`;
    const text = complaints.get(++number);
    // Later statements of an object only find that it is missing.
    if (text !== undefined && !byObject.has(object)) byObject.set(object, `${object}: ${text}`);
  }
  return [...byObject.values()];
}

/** After a clean stop. The member's server has no files afterwards, whatever the outcome, and builds them from the archive. */
export async function upgradeFiles(bench: Workbench, show: ShowStep): Promise<void> {
  const { directory } = bench.parts;
  const old = new ServerDirectory(join(bench.directory.path, OLD_DIRECTORY), directory.programs);
  old.close();
  old.configure(bench.parameters);
  await rename(directory.data, old.data);
  await pgUpgrade(bench, show, clusterOptions('old', join(bench.inside, OLD_DIRECTORY)));
}

async function pgUpgrade(bench: Workbench, show: ShowStep, more: readonly string[]): Promise<void> {
  const { directory, parts, inside } = bench;
  directory.configure(bench.parameters);
  const args = [
    `--old-bindir=${parts.directory.programs.directory}`,
    `--new-bindir=${directory.programs.directory}`,
    ...clusterOptions('new', inside),
    `--socketdir=${inside}/run`,
    `--jobs=${JOBS}`,
    '--link',
    '--no-sync',
  ];
  try {
    await bench.run('pg_upgrade', [...args, ...more], (output) => show(stepIn(output)));
  } catch (error) {
    throw new Error(`pg_upgrade has failed:\n${await withDetails((error as Error).message, directory.data)}`);
  }
}

/** `pg_upgrade` begins a line for each step, and ends it with "ok". */
function stepIn(output: string): string {
  return output.match(/^[A-Z].*?(?= {2}|$)/gm)?.at(-1) ?? '';
}

function clusterOptions(side: 'old' | 'new', inside: string): string[] {
  const paths = { data_directory: 'data', config_file: 'postgresql.conf', hba_file: 'pg_hba.conf' };
  return [
    `--${side}-datadir=${inside}/data`,
    ...Object.entries(paths).map(([name, path]) => `--${side}-options=--${name}='${inside}/${path}'`),
  ];
}

/** Leaves out the steps that went well, and quotes the files that the output refers to. They go with the workbench. */
async function withDetails(output: string, data: string): Promise<string> {
  const file = /[^\s"]*(pg_upgrade_output\.d\/\d[\w.]+\/(?:log\/)?(\w+\.\w+))/g;
  const texts = [
    output
      .replace(/^.* ok\n/s, '')
      .replace(file, '$2')
      .replace(/\nFailure, exiting/g, ''),
  ];
  for (const [, name = '', shortName] of output.matchAll(file)) {
    const path = join(data, name);
    const { size } = await stat(path).catch(() => ({ size: 0 }));
    if (size === 0) continue;
    const end = await createReadStream(path, { start: Math.max(0, size - TOOL_OUTPUT_MAX) }).toArray();
    texts.push(
      `${shortName} ends with:\n${end
        .join('')
        .replace(/^.*?(?=pg_restore: error)/s, '')
        .trim()}`,
    );
  }
  return texts.join('\n');
}
