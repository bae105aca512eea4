#!/usr/bin/env node
/**
 * Runs the command that the arguments of `synod` name. Loads only what this command needs, so that members and client commands
 * start fast. Start it through synod.js, which is faster than running this file directly.
 */
import './compile-cache.js';

// `synod help lease grant` means `synod lease grant --help`.
if (process.argv[2] === 'help' && /^(?!help$)[a-z]/.test(process.argv[3] ?? ''))
  process.argv = [...process.argv.toSpliced(2, 1).filter((word) => !word.startsWith('-')), '--help'];

const [command, ...rest] = process.argv.slice(2);
/** The member's commands that are not client commands, and flags that ask for help or the version. */
const NOT_CLIENT =
  /^(init|join|assemble|service|dev|sim|check|rebuild|help|version|-h|--help|-v|-V|--?version)$/;
const wantsHelp = rest.some((word) => /^(-h|--help)$/.test(word));
const isMember = command === 'start' || command === 'init' || command === 'join' || command === 'assemble';

if (process.pid === 1) {
  if (isMember) (await import('./terminal/process/spare-tmpdir.ts')).clearSpareTmpdir();
  (await import('./terminal/process/process-one.ts')).restartBelowInit();
}

if (isMember) {
  const { MEMBER_RUNTIME, restartWith } = await import('./terminal/process/runtime-settings.ts');
  restartWith(MEMBER_RUNTIME);
} else if (/ (backup|snapshot) (create|save|restore|verify) /.test(process.argv.join(' '))) {
  const { STREAMING_RUNTIME, restartWith } = await import('./terminal/process/runtime-settings.ts');
  restartWith(STREAMING_RUNTIME);
}

if (command === 'start') {
  const { start } = await import('./cli/start.ts');
  await start(rest);
} else if ((command === 'init' || command === 'join') && !wantsHelp) {
  const { runManaged } = await import('./cli/managed/run-managed.ts');
  await runManaged(command, rest);
} else if (command === 'assemble' && !wantsHelp) {
  const { assemble } = await import('./cli/managed/assemble.ts');
  await assemble(rest);
} else if (command === undefined || NOT_CLIENT.test(command)) {
  const { runCommandLine } = await import('./cli/command-line.ts');
  await runCommandLine(process.argv);
} else {
  const { runClientProcess } = await import('./cli/run-client-command.ts');
  await runClientProcess(process.argv);
}
