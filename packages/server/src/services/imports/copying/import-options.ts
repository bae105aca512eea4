/** The options that all imports have. */
import { type Command, Option } from 'commander';

/** What becomes of data that the target has from others: from clients, or from an import of another source. */
export interface ImportRules {
  /** Replaces it where the source has the same name. */
  readonly overwrite?: boolean;
  /** Where the source has no such name. Undefined: it stays, and the import fails. */
  readonly others?: 'keep' | 'delete' | undefined;
}

export interface ImportOptions extends ImportRules, Readonly<Partial<Record<`${Side}${TlsFile}`, string>>> {
  readonly follow?: boolean;
}

export type Side = 'source' | 'target';
type TlsFile = 'Cacert' | 'Cert' | 'Key';

export const IMPORT_HELP = {
  follow: 'copy changes until Ctrl-C, and only then verify',
  overwrite: 'replace what the target has from others under the same name',
  others: 'keep or delete what only the target has, from others; default: keep it and fail',
} as const;

export function addImportOptions(command: Command): Command {
  command
    .option('--follow', IMPORT_HELP.follow)
    .option('--overwrite', IMPORT_HELP.overwrite)
    .addOption(new Option('--others <fate>', IMPORT_HELP.others).choices(['keep', 'delete']));
  for (const side of ['source', 'target']) addTlsOptions(command, `--${side}-`, `the ${side}`);
  return command;
}

export function addTlsOptions(command: Command, prefix: string, server: string): Command {
  return command
    .option(`${prefix}cacert <file>`, `authority that signed the certificate of ${server}`)
    .option(`${prefix}cert <file>`, `client certificate for ${server}`)
    .option(`${prefix}key <file>`, 'key of that certificate');
}
