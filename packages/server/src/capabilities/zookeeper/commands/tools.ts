/** The options and help of `synod import-znodes`. */
import type { Command } from 'commander';
import type { ImportOptions } from './import-znodes.ts';

const IMPORT_ZNODES_HELP_END = `
The command reads as a client, so the source may be in use. It copies paths, data, access lists and
quotas, and prints what it left. docs/use/zookeeper.md has the steps of a migration.

Examples:
  synod import-znodes zk1.example:2181 127.0.0.1:2181
  synod import-znodes zk1.example 127.0.0.1 --source-auth super:secret --overwrite
`;

export function addTools(program: Command): void {
  program
    .command('import-znodes')
    .description('copy the znodes of a running ZooKeeper ensemble into a cluster')
    .showHelpAfterError("See 'synod import-znodes --help'.")
    .argument('<source>', 'HOST:PORT of a server of the ensemble')
    .argument('<target>', 'HOST:PORT at which a member serves ZooKeeper clients')
    .option('--source-auth <user:password>', 'digest identity at the source')
    .option('--target-auth <user:password>', 'digest identity at the target')
    .option('--overwrite', 'replace the data and access lists of znodes that the target has')
    .addHelpText('after', IMPORT_ZNODES_HELP_END)
    .action(async (source: string, target: string, options: ImportOptions) => {
      const { importZnodes } = await import('./import-znodes.ts');
      process.exitCode = await importZnodes(source, target, options);
    });
}
