/** `synod service install`: writes the unit of systemd for a managed member or an agent. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { ConfigFailure, refuse } from '../../base/flags/config-problem.ts';
import { pathWithHome, usualDirectory } from '../../base/flags/home-path.ts';
import { MemberHome } from '../../member/managed/member-home.ts';
import { EXIT_FAILED, EXIT_OK } from '../../terminal/process/exit-codes.ts';
import { lastStartIn } from '../../terminal/process/last-start.ts';
import { sayOnStderr } from '../../terminal/process/say-on-stderr.ts';
import { MARK, type ServiceUnit, unitOf, VARIABLES_FILE } from './unit-text.ts';

interface ServiceOptions {
  readonly dataDir?: string;
  readonly unitDir: string;
  readonly print?: boolean;
}

/** @returns the exit code */
export function installService({ dataDir, unitDir, print }: ServiceOptions): number {
  try {
    const { name, text, warnings } = unitIn(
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
    for (const warning of warnings) sayOnStderr(warning);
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

function unitIn(directories: readonly string[]): ServiceUnit {
  for (const directory of directories) {
    const start = lastStartIn(directory);
    if (start === undefined) continue;
    return unitOf({
      directory,
      start,
      settings: MemberHome.open(directory)?.record.setup.settings ?? {},
      provided: providedVariables(),
    });
  }
  refuse(
    `there is no member or agent in ${directories.join(' or ')}. Run synod init, join or agent first, or name its --data-dir.`,
  );
}

function providedVariables(): string[] {
  try {
    return Object.keys(parseEnv(readFileSync(VARIABLES_FILE, 'utf8')));
  } catch {
    // The file is optional, and only root may read it.
    return [];
  }
}
