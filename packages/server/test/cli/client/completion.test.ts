/** Shell completion, tested in real shells. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { before, test } from 'node:test';
import { describeCommandLine } from '../../../src/cli/describe-command-line.ts';
import {
  COMPLETION_SHELLS,
  type CompletionShell,
} from '../../../src/terminal/commands/command-line-description.ts';
import { run } from './recorded-terminal.ts';

const scripts = new Map<CompletionShell, string>();
before(async () => {
  for (const shell of COMPLETION_SHELLS) scripts.set(shell, (await run(['completion', shell])).stdout);
});

/** Command lines, and all completions of their last word, in any order. */
const CASES: readonly (readonly [line: string, expected: string])[] = [
  ['synod ge', 'get'],
  ['synod l', 'lease lock'],
  ['synod reb', 'rebuild'],
  ['synod lease ', 'grant revoke timetolive list keep-alive'],
  ['synod --endpoints m1:2379 lease ti', 'timetolive'],
  ['synod snapshot ', 'save status restore'],
  ['synod get --pre', '--prefix'],
  ['synod get key --print', '--print-value-only'],
  ['synod lease timetolive --k', '--keys --keepalive-time --keepalive-timeout --key'],
  ['synod get -w js', 'json'],
  ['synod get --order ', 'ASCEND DESCEND'],
  ['synod role grant-permission reader re', 'read readwrite'],
  ['synod completion ', 'bash zsh fish'],
  // Not client commands: they have other flags.
  ['synod version --', '--json --write-out --help'],
  ['synod dev --consensus ', 'raft paxos'],
  ['synod start --log-l', '--log-level'],
  ['synod start --log-level f', 'fatal'],
  ['synod sim --timing a', 'asynchronous'],
  ['synod help st', 'start'],
];
/** Completions that the shell looks up itself: files, directories and commands. Runs in the directory of the packages. */
const FOUND: readonly (readonly [line: string, expected: string])[] = [
  ['synod check pack', 'package.json'],
  ['synod get --cacert pack', 'package.json'],
  ['synod snapshot restore backup --data-dir sr', 'src'],
  ['synod snapshot restore backup --data-dir pack', ''],
  ['synod watch key -- mkfif', 'mkfifo'],
];
const PLACE = new URL('../../..', import.meta.url);

function sorted(text: string): string[] {
  return [...new Set(text.split(/\s+/).filter((word) => word !== ''))].sort();
}

/** The completions of a shell; undefined if the shell is not installed. */
function offered(shell: CompletionShell, line: string): string[] | undefined {
  const words = line.split(' ');
  const list = words.map((word) => `"${word}"`).join(' ');
  const asked: Readonly<Record<CompletionShell, string>> = {
    bash: `COMP_WORDS=(${list}); COMP_CWORD=${words.length - 1}; _synod; printf '%s\\n' "\${COMPREPLY[@]}"`,
    // Outside its line editor, zsh lacks the functions that receive completions, so stubs replace them.
    zsh: `words=(${list}); CURRENT=${words.length}; _synod`,
    fish: `complete -C '${line}' | string split -f 1 \\t | string trim -r -c /`,
  };
  const stubs = `compdef() { }; compset() { }
compadd() { for word in "\${@[2,-1]}"; do [[ $word == "$current"* ]] && print -- $word; done }
_files() { if [[ $1 == -/ ]]; then print -l -- $current*(N/); else print -l -- $current*(N.); fi }
_command_names() { print -l -- \${(k)commands[(I)$current*]} }`;
  const program = `${shell === 'zsh' ? stubs : ''}\n${scripts.get(shell)}\n${asked[shell]}`;
  const flags = { bash: ['--norc', '-c'], zsh: ['-f', '-c'], fish: ['--no-config', '-c'] }[shell];
  const ran = spawnSync(shell, [...flags, program], { encoding: 'utf8', cwd: PLACE });
  if (ran.error !== undefined) return undefined;
  assert.equal(ran.stderr, '', `${shell}: ${line}`);
  return sorted(ran.stdout);
}

for (const shell of COMPLETION_SHELLS)
  test(`${shell} completes commands, flags and arguments`, (context) => {
    for (const [line, expected] of [...CASES, ...FOUND]) {
      const words = offered(shell, line);
      if (words === undefined) return context.skip(`there is no ${shell} here`);
      assert.deepEqual(words, sorted(expected), `${shell}: ${line}`);
    }
  });

test('each script knows every command and every flag', async () => {
  const { commands } = await describeCommandLine();
  assert.ok(commands.length > 50);
  for (const [shell, script] of scripts)
    for (const { name, flags } of commands) {
      for (const word of name.split(' ')) assert.ok(script.includes(word), `${shell}: ${name}`);
      for (const { name: flag } of flags)
        assert.ok(
          script.includes(shell === 'fish' ? `-l ${flag}` : `--${flag}`),
          `${shell}: ${name} --${flag}`,
        );
    }
});
