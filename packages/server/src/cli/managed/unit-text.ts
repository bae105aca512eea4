/** The unit that repeats a start of a managed member or an agent, and what the operator must do for it. */
import { delimiter, resolve } from 'node:path';
import type { ClusterSettings } from '@synod/coordination/setup/setup-module.ts';
import type { LastStart } from '../../terminal/process/last-start.ts';
import { type LastingVariables, lastingVariables } from '../../terminal/process/lasting-variables.ts';
import { STOP_MS_MAX } from '../member/run-member.ts';
import { mountLines, pathsOfFlags } from './unit-mounts.ts';
import { deniedTo } from './unit-user.ts';
import { commandText, ownProgram, unitWord } from './unit-words.ts';

export interface UnitSources {
  readonly directory: string;
  readonly start: LastStart;
  readonly settings: ClusterSettings;
  /** The names in VARIABLES_FILE. */
  readonly provided: readonly string[];
  /** Default: this machine's. */
  readonly mountPoints?: readonly string[];
}

export interface ServiceUnit {
  readonly name: string;
  readonly text: string;
  readonly warnings: readonly string[];
}

export const MARK =
  '# Written by `synod service install`. Make changes with `systemctl edit`, so that they outlast the next run.';
export const VARIABLES_FILE = '/etc/synod/environment';
/** A member that gives up its stop must have the time to log why. */
const STOP_SECONDS = STOP_MS_MAX / 1000 + 15;
/** systemd's own PATH, which has systemd-notify. */
const SYSTEM_PATH = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];
const PATH_FLAGS = /-(dir|file|bin)$|^(backup-target|audit-log|log-outputs)$/;

export function unitOf({ directory, start, settings, provided, mountPoints }: UnitSources): ServiceUnit {
  const ofSettings = Object.entries(settings).map(([name, text]) => `--${name}=${text}`);
  const whole = { ...start, flags: [...ofSettings, ...start.flags] };
  const backsUpToS3 = whole.flags.some((word) => /^--backup-target=s3:\/\//i.test(word));
  const hasOwnAws = provided.some((name) => name.startsWith('AWS_'));
  const variables = Object.entries(variablesOf(start)).filter(
    // Without a bucket, the AWS_ variables are those of a client, and would misdirect later backups.
    ([name]) => !provided.includes(name) && (!name.startsWith('AWS_') || (backsUpToS3 && !hasOwnAws)),
  );
  const plain = variables.flatMap(([name, text]) => (text === null ? [] : [[name, text] as const]));
  const secrets = variables.filter(([, text]) => text === null).map(([name]) => name);
  const data = [directory, ...pathsOfFlags(start, /^wal-dir$/)];
  const others = [
    ...[...ownProgram(), start.workingDirectory, ...pathsOfFlags(whole, PATH_FLAGS)],
    ...plain.flatMap(([, text]) => text.split(delimiter).filter((part) => part.startsWith('/'))),
  ];
  return {
    name: start.command === 'agent' ? 'synod-agent' : 'synod',
    text: unitText(directory, start, {
      mounts: mountLines({ data, others }, mountPoints),
      variables: plain.map(([name, text]) => `Environment=${unitWord(`${name}=${text}`)}\n`).join(''),
    }),
    warnings: [...secretWarnings(secrets, backsUpToS3 && !hasOwnAws), ...accessWarnings(start)],
  };
}

/** Those of the last start, because this command may run in another shell, as under sudo. */
function variablesOf({ environment, workingDirectory }: LastStart): LastingVariables {
  // The member's user can write the note, so it is filtered again.
  const variables = lastingVariables(environment ?? process.env);
  const path = variables['PATH']?.split(delimiter).map((one) => resolve(workingDirectory, one)) ?? [];
  return { ...variables, PATH: [...new Set([...path, ...SYSTEM_PATH])].join(delimiter) };
}

function secretWarnings(secrets: readonly string[], needsCredentials: boolean): string[] {
  const how = `into ${VARIABLES_FILE}, as NAME=VALUE without \`export\`, and give the file mode 600.`;
  if (secrets.length > 0)
    return [
      `Everybody can read a unit, so it lacks these secrets of the last start: ${secrets.join(', ')}. Put them ${how}`,
    ];
  return needsCredentials
    ? [
        `The backups go to S3. Unless a profile or the machine’s role gives the credentials, put their AWS_ variables ${how}`,
      ]
    : [];
}

function accessWarnings(start: LastStart): string[] {
  const [program, certificates] = [ownProgram(), pathsOfFlags(start, /^(cert|key)-file$/)];
  const denied = deniedTo(start, [...program, ...certificates]);
  const warning = (paths: readonly string[], remedy: string): string[] => {
    const names = denied.filter((path) => paths.includes(path)).join(' and ');
    return names ? [`The unit runs as the user ${start.uid}, who cannot read ${names}. ${remedy}`] : [];
  };
  const copy = `install -D -m 600 -o ${start.uid} -t /etc/synod/tls/"$(basename "$RENEWED_LINEAGE")" "$RENEWED_LINEAGE"/fullchain.pem "$RENEWED_LINEAGE"/privkey.pem`;
  return [
    ...warning(
      program,
      'The unit cannot start. Install Node and Synod where that user can read them, such as in /opt, and run this command from there.',
    ),
    ...warning(
      certificates,
      `The member will miss every renewal. Copy the files for that user now and at each renewal, and name the copies in --cert-file and --key-file. Then run this command again. For certbot:\n\n  --deploy-hook '${copy}'\n`,
    ),
  ];
}

function unitText(
  directory: string,
  { command, flags, workingDirectory, uid, gid }: LastStart,
  { mounts, variables }: { readonly mounts: string; readonly variables: string },
): string {
  const program = commandText([...ownProgram(), command, `--data-dir=${directory}`, ...flags]);
  // A signal has no answer, so a wrong file is found before it.
  const reload = `ExecReload=${program} --validate\nExecReload=/bin/kill -HUP $MAINPID\n`;
  return `${MARK}

[Unit]
Description=${command === 'agent' ? 'An agent' : 'A member'} of a Synod cluster
# With the default dependencies, multi-user.target would wait until the cluster has a majority.
DefaultDependencies=no
Requires=sysinit.target
Conflicts=shutdown.target
Before=shutdown.target
Wants=network-online.target
After=sysinit.target basic.target network-online.target
${mounts}StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=all
SyslogIdentifier=%N
TimeoutStartSec=infinity
User=${uid}
Group=${gid}
WorkingDirectory=-${workingDirectory.replaceAll('%', '%%').replaceAll('\n', ' ')}
${variables}# For secrets, such as the credentials of a target for backups. It overrides the variables above.
EnvironmentFile=-${VARIABLES_FILE}
ExecStart=${program}
${command === 'agent' ? reload : ''}Restart=on-failure
RestartSec=5
RestartPreventExitStatus=2
TimeoutStopSec=${STOP_SECONDS}
KillMode=mixed
OOMPolicy=continue
LimitNOFILE=65536
UMask=0077
NoNewPrivileges=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes

[Install]
WantedBy=multi-user.target
`;
}
