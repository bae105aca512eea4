/** `synod service install`: writes the unit of systemd for a managed member or an agent. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ConfigFailure, refuse } from '../../base/flags/config-problem.ts';
import { pathWithHome, usualDirectory } from '../../base/flags/home-path.ts';
import { MemberHome } from '../../member/managed/member-home.ts';
import { EXIT_FAILED, EXIT_OK } from '../../terminal/process/exit-codes.ts';
import { type LastStart, lastStartIn } from '../../terminal/process/last-start.ts';
import { sayOnStderr } from '../../terminal/process/say-on-stderr.ts';
import { commandText, ownProgram, unitWord } from './unit-words.ts';

interface ServiceOptions {
  readonly dataDir?: string;
  readonly unitDir: string;
  readonly print?: boolean;
}

const MARK =
  '# Written by `synod service install`. Make changes with `systemctl edit`, so that they outlast the next run.';

/** @returns the exit code */
export function installService({ dataDir, unitDir, print }: ServiceOptions): number {
  try {
    const { name, text, backsUpToS3 } = unitFor(
      dataDir === undefined
        ? [usualDirectory('data'), usualDirectory('agent')]
        : [resolve(pathWithHome(dataDir))],
    );
    if (print) process.stdout.write(text);
    else {
      const path = join(unitDir, `${name}.service`);
      if (existsSync(path) && !readFileSync(path, 'utf8').startsWith(MARK))
        refuse(`${path} exists, and was not written by this command. Move it away, or use --print.`);
      mkdirSync(unitDir, { recursive: true });
      writeFileSync(path, text, { mode: 0o644 });
      process.stdout.write(
        `Wrote ${path}. Stop the process that you started by hand, and run:\n\n  systemctl daemon-reload && systemctl enable --now ${name}\n`,
      );
    }
    if (backsUpToS3)
      sayOnStderr(
        'The backups go to S3, and the unit has none of the variables of this shell. Put the AWS_ and proxy variables that they need into /etc/synod/environment, as NAME=VALUE without `export`, and give the file mode 600.',
      );
    return EXIT_OK;
  } catch (error) {
    const { message, syscall } = error as NodeJS.ErrnoException;
    if (!(error instanceof ConfigFailure) && syscall === undefined) throw error;
    sayOnStderr(
      `synod service install: ${message}${syscall === undefined ? '' : '. Run it as root and name --data-dir, or use --print.'}`,
    );
    return EXIT_FAILED;
  }
}

function unitFor(directories: readonly string[]): { name: string; text: string; backsUpToS3: boolean } {
  for (const directory of directories) {
    const start = lastStartIn(directory);
    if (start === undefined) continue;
    const setting = MemberHome.open(directory)?.record.setup.settings['backup-target'];
    return {
      name: start.command === 'agent' ? 'synod-agent' : 'synod',
      text: unitText(directory, start),
      backsUpToS3: /s3:\/\//i.test([setting, ...start.flags].join()),
    };
  }
  refuse(
    `there is no member or agent in ${directories.join(' or ')}. Run synod init, join or agent first, or name its --data-dir.`,
  );
}

function unitText(directory: string, { command, flags, workingDirectory, uid, gid }: LastStart): string {
  const program = commandText([...ownProgram(), command, `--data-dir=${directory}`, ...flags]);
  // A signal has no answer, so a wrong file is found before it.
  const reload = `ExecReload=${program} --validate\nExecReload=/bin/kill -HUP $MAINPID\n`;
  return `${MARK}

[Unit]
Description=${command === 'agent' ? 'An agent' : 'A member'} of a Synod cluster
Wants=network-online.target
After=network-online.target
RequiresMountsFor=${unitWord(directory)}
StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=all
SyslogIdentifier=%N
TimeoutStartSec=infinity
User=${uid}
Group=${gid}
WorkingDirectory=-${workingDirectory.replaceAll('%', '%%').replaceAll('\n', ' ')}
# For variables such as the credentials of a target for backups.
EnvironmentFile=-/etc/synod/environment
ExecStart=${program}
${command === 'agent' ? reload : ''}Restart=on-failure
RestartSec=5
RestartPreventExitStatus=2
TimeoutStopSec=30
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
