/** `synod start`: runs one member in this process. */

import { existsSync } from 'node:fs';
import { SYSTEM_DNS } from '@synod/network/dns/dns.ts';
import { CAPABILITIES } from '../capabilities/list.ts';
import { readDiscoveredConfig } from '../member/config/discovered-cluster.ts';
import { homeFiles } from '../member/managed/member-home.ts';
import { EXIT_USAGE } from '../terminal/process/exit-codes.ts';
import { sayOnStderr } from '../terminal/process/say-on-stderr.ts';
import { processSources, runMember } from './member/run-member.ts';

export async function start(givenArguments: readonly string[]): Promise<void> {
  if (givenArguments.some((argument) => /^--?(h|help)$/.test(argument))) {
    const { startHelp } = await import('./start-help.ts');
    process.stdout.write(startHelp());
    return;
  }
  if (givenArguments.some((argument) => /^--?version$/.test(argument))) {
    const { versionText } = await import('./version.ts');
    process.stdout.write(versionText());
    return;
  }
  const result = await readDiscoveredConfig(processSources(givenArguments), SYSTEM_DNS);
  if (!result.ok) {
    sayOnStderr(`synod: ${result.problem.message}`);
    process.exit(EXIT_USAGE);
  }
  const { config, warnings } = result;
  // By its flags alone, a managed member would start without TLS.
  if (existsSync(homeFiles(config.dataDirectory).record)) {
    const { runManaged } = await import('./managed/run-managed.ts');
    return await runManaged('join', [`--data-dir=${config.dataDirectory}`, ...givenArguments]);
  }
  await runMember(config, warnings, async (log, tuning) =>
    (await import('../member/start-member.ts')).startMember(CAPABILITIES, config, log, tuning),
  );
}
