/** `synod upgrade apply` and `synod upgrade rollback`. */
import { existsSync, readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { ConfigFailure } from '../../base/flags/config-problem.ts';
import { releaseVersion } from '../../base/release/release-version.ts';
import { MemberHome } from '../../member/managed/member-home.ts';
import { type CommandContext, clientCommand } from '../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../terminal/commands/command-failure.ts';
import { booleanFlag, durationFlag, flagValues, textFlag } from '../../terminal/commands/flags.ts';
import { GLOBAL_FLAGS, readEnvironment } from '../../terminal/commands/global-flags.ts';
import { checkFormat, firstWord, report } from '../../terminal/commands/own-commands.ts';
import { EXIT_FAILED, EXIT_INTERRUPTED } from '../../terminal/process/exit-codes.ts';
import { printable } from '../../terminal/process/help-layout.ts';
import { SLOW_NETWORK_GRACE_MS } from '../client/ask-health.ts';
import { clientOptions } from '../client/client-options.ts';
import { ownProgram } from '../managed/unit-words.ts';
import { ReleaseSwitch } from './release-switch.ts';
import { isSameProgram, type Program, releaseOfProgram, SystemdUnit, withoutLinks } from './systemd-unit.ts';
import { UpgradedMember } from './upgraded-member.ts';

const MEMBER_UNIT = 'synod.service';
const AGENT_UNIT = 'synod-agent.service';
const FLAGS = {
  name: textFlag('the member of this machine, if neither its unit nor its directory tells'),
  patience: durationFlag('switch back when the member has made no progress for this long', {
    default: 300_000,
  }),
  force: booleanFlag('take no turn, and do not switch back'),
  'unit-dir': textFlag('where the units of systemd are', { default: '/etc/systemd/system' }),
};
const STEPS =
  'It waits for the turn of the member, restarts the unit, and waits until the member serves all that it served. Otherwise it switches back. Run it as root on every machine, in any order or at once.';

type Context = CommandContext<typeof FLAGS>;
type Route = readonly [target: Program, former: Program | undefined];

export const upgradeApply = clientCommand({
  usage: '[options]',
  description: `Run the \`synod\` of the new release. ${STEPS}`,
  flags: FLAGS,
  examples: ['/opt/synod-NEW/bin/synod upgrade apply', 'synod upgrade apply --name m1'],
  graceMs: SLOW_NETWORK_GRACE_MS,
  run: (context) =>
    switchUnits(context, async (unit) => {
      const [node, file] = ownProgram();
      const target = [node, ...unit.program.slice(1, -1), file];
      const { isReady, isStopped } = await unit.state();
      if (isSameProgram(unit.program, target)) return [target, unit.former];
      // A release that fails is no place to go back to.
      return [target, (isReady || isStopped ? undefined : unit.former) ?? withoutLinks(unit.program)];
    }),
});

export const upgradeRollback = clientCommand({
  usage: '[options]',
  description: `It goes to the release that ran before \`synod upgrade apply\`. ${STEPS}`,
  flags: { ...FLAGS, to: textFlag('the file `synod` of the release to go to, if `apply` has not run here') },
  examples: ['synod upgrade rollback', 'synod upgrade rollback --to /opt/synod-OLD/bin/synod'],
  graceMs: SLOW_NETWORK_GRACE_MS,
  run: (context) =>
    switchUnits(context, async (unit) => {
      const target = await rollbackTarget(unit, context.flags.to);
      return [target, target];
    }),
});

async function rollbackTarget(unit: SystemdUnit, to: string): Promise<Program> {
  if (to !== '' && !existsSync(to)) throw badArguments(`--to ${to} does not exist`);
  if (to !== '')
    return withoutLinks([...(unit.program.length > 1 ? unit.program.slice(0, -1) : [process.execPath]), to]);
  // A release that does not run is a reason to go back.
  const release = await releaseOfProgram(unit.program).catch(() => releaseVersion());
  // The upgrade has not reached this machine. A note is from the upgrade before.
  if (release.localeCompare(releaseVersion(), 'en', { numeric: true }) < 0) return unit.program;
  if (unit.former !== undefined) return unit.former;
  throw new CommandFailure(
    EXIT_FAILED,
    `${unit.name} has no note of an earlier release. Install that release, and name its \`synod\` with --to`,
  );
}

async function switchUnits(
  context: Context,
  routeOf: (unit: SystemdUnit) => Promise<Route>,
): Promise<number> {
  const { flags, terminal } = context;
  firstWord(context, 'no argument', { min: 0, max: 0 });
  checkFormat(context);
  const units = reading(() =>
    [MEMBER_UNIT, AGENT_UNIT].flatMap((name) => SystemdUnit.open(flags['unit-dir'], name) ?? []),
  );
  if (units.length === 0)
    throw new CommandFailure(
      EXIT_FAILED,
      `${flags['unit-dir']} has neither ${MEMBER_UNIT} nor ${AGENT_UNIT}. Name another --unit-dir, or follow "By hand" in docs/operate/upgrade.md`,
    );
  // A connection of ssh that breaks must not leave a failing release in place.
  process.on('SIGHUP', () => {});
  terminal.interrupted.addEventListener('abort', () => {
    terminal.error(
      'Interrupted. The unit may have been switched: run the command again, or `synod upgrade rollback`.\n',
    );
    process.exit(EXIT_INTERRUPTED);
  });
  const results: string[] = [];
  for (const unit of units) {
    const change = new ReleaseSwitch({
      unit,
      member: unit.name === MEMBER_UNIT ? await memberOf(context, unit) : undefined,
      patienceMs: flags.patience,
      isForced: flags.force,
      tell: (text) => terminal.error(`${printable(text)}\n`),
    });
    results.push(await change.to(...(await routeOf(unit))));
  }
  return report(context, { results }, results);
}

/** A managed member's directory has its name and root's credentials. */
async function memberOf(
  context: Context,
  { dataDirectory, memberName }: SystemdUnit,
): Promise<UpgradedMember> {
  const { flags, client, terminal, dns } = context;
  const home = dataDirectory === undefined ? undefined : reading(() => MemberHome.open(dataDirectory));
  const name = home?.record.name ?? memberName ?? flags.name;
  if (flags.name !== '' && flags.name !== name)
    throw badArguments(`this machine has the member ${name}. Leave --name out`);
  if (name === '') throw badArguments('give the name of this machine’s member with --name');
  if (home === undefined || !existsSync(home.files.admin)) return new UpgradedMember(client, name);
  const { given } = readEnvironment(
    parseEnv(readFileSync(home.files.admin, 'utf8')),
    GLOBAL_FLAGS,
    new Set(),
  );
  const options = await clientOptions(flagValues(GLOBAL_FLAGS, given), terminal, dns);
  return new UpgradedMember(new EtcdClient({ ...options, graceMs: SLOW_NETWORK_GRACE_MS }), name);
}

function reading<Result>(read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    const { message, syscall } = error as NodeJS.ErrnoException;
    if (syscall !== undefined) throw new CommandFailure(EXIT_FAILED, `${message}. Run this command as root`);
    throw error instanceof ConfigFailure ? new CommandFailure(EXIT_FAILED, message) : error;
  }
}
