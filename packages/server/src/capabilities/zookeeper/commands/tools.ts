/** The options and help of `synod import-znodes`. */
import type { Command } from 'commander';
import { addImportOptions } from '../../../services/imports/copying/import-options.ts';
import type { ImportZnodesOptions } from './import-znodes.ts';

const IMPORT_ZNODES_HELP_END = `
The command makes the target equal to the source: paths, data, access lists, quotas, versions and
counters. It deletes what an earlier import has brought and the source no longer has. It exits with
0 only if a comparison finds no difference. docs/use/zookeeper.md has the steps of a migration.

Examples:
  synod import-znodes zk1.example:2181 127.0.0.1:2181 --follow --source-auth super:secret
  synod import-znodes tls://zk1.example:2281 127.0.0.1 --source-cacert ca.pem
`;

export function addTools(program: Command): void {
  const command = program
    .command('import-znodes')
    .description('copy the znodes of a running ZooKeeper ensemble into a cluster')
    .showHelpAfterError("See 'synod import-znodes --help'.")
    .argument('<source>', '[tls://]HOST:PORT of a server of the ensemble')
    .argument('<target>', '[tls://]HOST:PORT at which a member serves ZooKeeper clients')
    .option('--source-auth <user:password>', 'digest identity at the source')
    .option('--target-auth <user:password>', 'digest identity at the target')
    .option('--source-sasl <user:password>', 'login by SASL DIGEST-MD5 at the source')
    .option('--target-sasl <user:password>', 'login by SASL DIGEST-MD5 at the target');
  addImportOptions(command)
    .addHelpText('after', IMPORT_ZNODES_HELP_END)
    .action(async (source: string, target: string, options: ImportZnodesOptions) => {
      const { importZnodes } = await import('./import-znodes.ts');
      process.exitCode = await importZnodes(source, target, options);
    });
}
