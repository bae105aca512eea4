/** Writes `synod start --help` from the table of flags. */

import { CAPABILITIES } from '../capabilities/list.ts';
import { flagsWith, type StartFlag } from '../member/config/flags.ts';
import { definitions, HELP_COLUMNS, paragraph } from '../terminal/process/help-layout.ts';

const NAME_COLUMNS = 36;

export function startHelp(): string {
  const working: [name: string, meaning: string][] = [];
  const harmless: string[] = [];
  const older: string[] = [];
  for (const [name, flag] of Object.entries<StartFlag>(flagsWith(CAPABILITIES))) {
    if (flag.status === 'older' || flag.status === 'gone') older.push(name);
    else if (flag.status === 'harmless') harmless.push(name);
    else working.push([`  --${name}`, `${flag.help}${defaultNote(flag.default)}`]);
  }
  return `Usage: synod start [flags]

Runs one member of a cluster, with etcd's flags. Each flag can also be an environment variable
(ETCD_DATA_DIR for --data-dir). With --config-file, the YAML file is the whole configuration, and
flags and variables are ignored.

${definitions(working, NAME_COLUMNS)}

Accepted without effect (a warning says what happens instead):
${wrapped(harmless)}

From earlier versions of etcd (accepted with a warning; discovery and proxy are refused):
${wrapped(older)}

Examples:
  # a single member, on etcd's default ports
  synod start --data-dir ./data

  # the first of three
  synod start --name m1 --data-dir ./m1 \\
    --listen-peer-urls http://10.0.0.1:2380 --initial-advertise-peer-urls http://10.0.0.1:2380 \\
    --listen-client-urls http://10.0.0.1:2379 --advertise-client-urls http://10.0.0.1:2379 \\
    --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380

Exit codes: 0 stopped on request, 1 could not start or continue, 2 invalid configuration.
`;
}

function defaultNote(text: string): string {
  return text === '' ? '' : ` (default ${text})`;
}

function wrapped(names: readonly string[]): string {
  return paragraph(names.join(', '), HELP_COLUMNS - 2).replace(/^/gm, '  ');
}
