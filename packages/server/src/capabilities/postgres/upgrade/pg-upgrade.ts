/** Runs `pg_upgrade` from the primary's files into a workbench, and the trials that come before it. */
import { createReadStream } from 'node:fs';
import { rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { ServerDirectory } from '../server/server-directory.ts';
import { OLD_DIRECTORY } from '../server/workbench-files.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import { JOBS, TOOL_OUTPUT_MAX } from './limits.ts';
import type { Workbench } from './workbench.ts';

/** While the primary serves. */
export function checkFiles(bench: Workbench): Promise<void> {
  return pgUpgrade(bench, [
    '--check',
    `--old-datadir=${bench.parts.directory.inside}/data`,
    // It tries to start a server on these files. That must fail even if the primary has just crashed.
    '--old-options=--config_file=/dev/null/none',
  ]);
}

/** The checks of `pg_upgrade` miss objects that use what the new version has removed, such as a column of a system view. */
export async function rehearseSchema(bench: Workbench): Promise<void> {
  const file = '--file=schema.sql';
  await bench.run('pg_dumpall', [
    `--host=${bench.parts.directory.inside}/run`,
    '--schema-only',
    '--no-subscriptions',
    '--no-role-passwords',
    '--quote-all-identifiers',
    '--no-sync',
    file,
  ]);
  const output = await bench.withServer(() =>
    bench.run('psql', ['-Xq', '--dbname=template1', '--output=/dev/null', file]),
  );
  const errors = output.match(new RegExp(`(?<=ERROR: {2})(?!role "${MEMBER_NAME}" already exists).*`, 'g'));
  if (errors !== null)
    throw new Error(
      `PostgreSQL ${bench.directory.programs.major} does not accept the schema:\n${errors.join('\n')}\nChange or drop these objects. If they only need an extension's old version, use --no-rehearsal`,
    );
}

/** After a clean stop. The member's server has no files afterwards, whatever the outcome, and builds them from the archive. */
export async function upgradeFiles(bench: Workbench): Promise<void> {
  const { directory } = bench.parts;
  const old = new ServerDirectory(join(bench.directory.path, OLD_DIRECTORY), directory.programs);
  old.close();
  old.configure(bench.parameters);
  await directory.distrust();
  await rename(directory.data, old.data);
  await pgUpgrade(bench, clusterOptions('old', join(bench.inside, OLD_DIRECTORY)));
}

async function pgUpgrade(bench: Workbench, more: readonly string[]): Promise<void> {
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
    await bench.run('pg_upgrade', [...args, ...more]);
  } catch (error) {
    throw new Error(`pg_upgrade has failed:\n${await withDetails((error as Error).message, directory.data)}`);
  }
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
