/** `npm run drill`: follows the operator's manual on real members under load, and compares all data. See docs/internals/drill.md. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Argument, Command, Option } from 'commander';
import { installBundle } from '../../server/src/capabilities/postgres/commands/install.ts';
import { installDebianPackages, isOnPath } from '../harness/install.ts';
import { isolation, UNSHARE } from '../harness/namespaces.ts';
import { removeData } from '../harness/remove-data.ts';
import { installKubernetes } from './chart/control-plane.ts';
import { buildImages } from './chart/image.ts';
import { writeEntrance } from './chart/shell.ts';
import { DRILLS } from './drills/list.ts';
import { DRILL_BUGS } from './plant.ts';

const command: Command = new Command('npm run drill --')
  .addArgument(new Argument('[drills...]', 'default: all').choices(Object.keys(DRILLS)))
  .addOption(
    new Option('--consensus <name>', '"both" runs two clusters side by side')
      .choices(['raft', 'paxos', 'both'])
      .default('both'),
  )
  .addOption(new Option('--managed', 'all drills on a cluster of synod init').conflicts(['short', 'plant']))
  .addOption(
    new Option('--chart', 'the Helm chart on a real control plane').conflicts(['managed', 'short', 'plant']),
  )
  .addOption(
    new Option('--shell', 'with --chart: only start Kubernetes, for use by hand').implies({ chart: true }),
  )
  .option('--short', 'on one cluster: replace a member, lose all, lose two', false)
  .addOption(
    new Option(
      '--plant <bug>',
      'build a bug into the members, and run the drill that must then fail',
    ).choices(Object.keys(DRILL_BUGS)),
  )
  .option('--megabytes <size>', 'of the database that postgres-import moves', '30')
  .option('--keep', 'keep the data and logs of a drill that passes', false)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();
const { consensus, short, managed, chart, shell, keep, plant, megabytes } = command.opts<{
  consensus: string;
  short: boolean;
  managed?: true;
  chart?: true;
  shell?: true;
  keep: boolean;
  megabytes: string;
  plant?: keyof typeof DRILL_BUGS;
}>();
if ((short || managed || chart) && command.args.length > 0)
  command.error('error: --short, --managed and --chart take no names of drills');
const all = Object.keys(DRILLS).filter(
  (name) => !DRILLS[name]!.lacks && (!managed || DRILLS[name]!.init !== undefined),
);
const byDefault = plant === undefined ? all : [DRILL_BUGS[plant].drill];
const special = shell ? 'shell' : chart ? 'chart' : short && 'short';
const names = special ? [special] : command.args.length > 0 ? command.args : byDefault;
const prefix = chart ? UNSHARE : isolation();
if (chart && (process.getuid?.() !== 0 || isolation().length === 0))
  command.error('error: --chart needs unshare, iproute2 and root');

if (chart) installKubernetes();
else await installBundle();
if (names.some((name) => /fill-disk|settings/.test(name)))
  installDebianPackages([[isOnPath('psql'), 'postgresql-client']]);
let isInterrupted = false;
const results: string[] = [];
for (const name of names) {
  if (isInterrupted) break;
  console.log(`\n${name}`);
  const protocols = consensus === 'both' && !shell ? ['raft', 'paxos'] : [consensus];
  if (chart || DRILLS[name]?.runsAlone) {
    for (const protocol of protocols) if (!isInterrupted) results.push(await runDrill(name, protocol));
  } else results.push(...(await Promise.all(protocols.map((protocol) => runDrill(name, protocol)))));
}
console.log(`\n${results.join('\n')}`);
process.exitCode = results.every((line) => line.startsWith('passed')) ? 0 : 1;

/** Resolves to its line in the summary. */
async function runDrill(name: string, protocol: string): Promise<string> {
  const title = shell ? name : `${name} on ${protocol}`;
  const { mount, init, configure, lacks } = DRILLS[name] ?? {};
  if (lacks !== undefined) return `FAILED  ${title}: it needs ${lacks}`;
  if ((mount ?? init ?? configure) !== undefined && prefix.length === 0)
    return `FAILED  ${title}: it needs unshare, iproute2, and root or user namespaces`;
  const directory = mkdtempSync(join(tmpdir(), `synod-drill-${shell ? name : protocol}-`));
  // PostgreSQL may run as another user.
  chmodSync(directory, 0o711);
  if (chart) await buildImages(directory);
  const startedMs = performance.now();
  const [program, ...words] = [
    ...prefix,
    process.execPath,
    join(import.meta.dirname, chart ? 'chart/run.ts' : 'run.ts'),
    name,
    protocol,
    directory,
  ];
  const child = spawn(program!, words, {
    stdio: ['ignore', 'inherit', 'inherit'],
    env: {
      ...process.env,
      TMPDIR: directory,
      SYNOD_DRILL_MEGABYTES: megabytes,
      ...(plant && { NODE_OPTIONS: `--import=${import.meta.resolve('./plant.ts')}?${plant}` }),
    },
  });
  if (chart) writeEntrance(directory, child.pid!);
  const interrupt = (): void => {
    isInterrupted = true;
    child.kill(prefix.length > 0 ? 'SIGKILL' : 'SIGTERM');
  };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  const [code] = await once(child, 'exit');
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  const isKept = keep || (code !== 0 && !isInterrupted);
  if (!isKept) await removeData(directory);
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  return `${code === 0 ? 'passed' : isInterrupted ? 'halted' : 'FAILED'}  ${title}, ${seconds} s${isKept ? `; logs in ${directory}` : ''}`;
}
