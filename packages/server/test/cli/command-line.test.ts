/** The commands of `synod` as processes: output and exit codes. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { commandLineProgram } from '../../src/cli/command-line.ts';
import { allCommands } from '../../src/cli/command-list.ts';
import { mainHelp } from '../../src/cli/main-help.ts';
import { flagsWith } from '../../src/member/config/flags.ts';
import { run } from './synod-process.ts';

const FLAGS = flagsWith(CAPABILITIES);

const done = { code: 0, stderr: '' };

test('help prints examples to stdout and exits with 0', async (context) => {
  const cases: readonly (readonly [args: readonly string[], words: RegExp])[] = [
    [[], /Usage: synod/],
    [['--help'], /Usage: synod/],
    [['start', '--help'], /Usage: synod start/],
    [['start', '-h'], /Usage: synod start/],
    [['help', 'start'], /Usage: synod start/],
    [['init', '--help'], /Usage: synod init/],
    [['agent', '--help'], /Usage: synod agent/],
    [['help', 'lease'], /Usage: synod lease COMMAND/],
    [['help', 'put', '--', 'key'], /Usage: synod put/],
    [['help', 'postgres', 'status'], /Usage: synod postgres status/],
  ];
  const endings = await Promise.all(cases.map(([args]) => run(context, args)));
  endings.forEach(({ stdout, ...rest }, at) => {
    assert.deepEqual(rest, done, cases[at]![0].join(' '));
    assert.match(stdout, cases[at]![1]);
    assert.match(stdout, /^Examples:/m);
    const tooWide = stdout.split('\n').filter((line) => [...line].length > 100);
    assert.deepEqual(tooWide, [], cases[at]![0].join(' '));
  });
  assert.equal(endings[4]!.stdout.trim(), endings[2]!.stdout.trim());
  for (const flag of Object.keys(FLAGS)) assert.ok(endings[2]!.stdout.includes(flag), flag);
});

test('the main help fits a screen, and leads to every command and its examples', async (context) => {
  const table = await allCommands();
  assert.ok(mainHelp().split('\n').length < 60);
  const named = [...mainHelp().matchAll(/^ {2}([a-z-]+(?:, [a-z-]+)*) {2}/gm)].flatMap(([, words]) =>
    words!.split(', '),
  );
  assert.deepEqual([...named, 'help'].sort(), [...table.firstWords].sort());
  const { stdout } = await run(context, ['help', '--all']);
  for (const name of [...Object.keys(table.clientCommands), 'init', 'postgres hand-over'])
    assert.match(stdout, new RegExp(`^  ${name}  +\\w`, 'm'));
  for (const command of (await commandLineProgram()).commands.flatMap((top) => [top, ...top.commands])) {
    let help = '';
    command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
    assert.match(help, /^Examples:\n {2}\S/m, command.name());
    assert.doesNotMatch(help, /^.{101}/mu, command.name());
  }
});

test('prints the version as text or JSON', async (context) => {
  const commands = [['version'], ['--version'], ['start', '--version'], ['version', '--json']];
  const [text, alias, asEtcd, json] = await Promise.all(commands.map((args) => run(context, args)));
  assert.match(text!.stdout, /^synod \d+\.\d+\.\d+\nserves clients of etcd as 3\.\d+\.\d+\nnode 2\d\./);
  assert.equal(alias!.stdout, text!.stdout);
  assert.equal(asEtcd!.stdout, text!.stdout);
  const facts = JSON.parse(json!.stdout) as Record<string, string>;
  assert.deepEqual(Object.keys(facts), ['synod', 'etcd', 'node', 'platform', 'commit']);
  const { stdout: head } = spawnSync('git', ['rev-parse', 'HEAD'], {
    cwd: import.meta.dirname,
    encoding: 'utf8',
  });
  assert.ok(text!.stdout.includes(`\ncommit ${head?.slice(0, 8) || 'unknown'}`));
  assert.equal(facts['node'], process.versions.node);
});

test('an invalid command line exits with 2, suggests the nearest word and names the help', async (context) => {
  const cases: readonly (readonly [line: string, words: RegExp])[] = [
    ['verson', /unknown command 'verson'\n\(Did you mean version\?\)\nSee 'synod --help'/],
    ['--endpoints m1:2379 frob', /unknown command 'frob'\nSee 'synod --help'/],
    ['version --jsn', /unknown option '--jsn'\n\(Did you mean --json\?\)\nSee 'synod version --help'/],
    ['dev --membrs 3', /unknown option '--membrs'\n\(Did you mean --members\?\)\nSee 'synod dev --help'/],
    ['dev --members 0', /'0' is invalid. It must be a whole number from 1 to 9/],
    ['dev --members three', /It must be a whole number from 1 to 9/],
    ['dev --base-port 70000', /It must be a whole number from 1 to 65535/],
    ['dev --consensus zab', /Allowed choices are raft, paxos/],
    ['dev extra', /too many arguments/],
    ['rebuild', /required option '--data-dir <directory>' not specified/],
    [
      'start --data-di x',
      /^synod: unknown flag --data-di. Did you mean --data-dir\? See 'synod start --help'.\n$/,
    ],
  ];
  const endings = await Promise.all(cases.map(([line]) => run(context, line.split(' '))));
  endings.forEach(({ code, stdout, stderr }, at) => {
    assert.deepEqual({ code, stdout }, { code: 2, stdout: '' }, cases[at]![0]);
    assert.match(stderr, cases[at]![1]);
  });
});

test('an invalid configuration prints one line and exits with 2, so that systemd does not retry', async (context) => {
  const cases: readonly (readonly [line: string, words: RegExp])[] = [
    ['dev --base-port 65530', /^synod dev: --base-port 65530 leaves no ports for 3 members\n$/],
    ['start --discovery w', /^synod: --discovery is from an earlier version of etcd/],
    ['start extra', /^synod: 'extra' is not a valid flag/],
    ['start --log-outputs /proc/no-such-place/log', /^synod: cannot open the log \(--log-outputs\): /],
  ];
  const endings = await Promise.all(cases.map(([line]) => run(context, line.split(' '))));
  endings.forEach(({ code, stdout, stderr }, at) => {
    assert.deepEqual({ code, stdout }, { code: 2, stdout: '' }, cases[at]![0]);
    assert.match(stderr, cases[at]![1]);
    assert.equal(stderr.trimEnd().split('\n').length, 1);
  });
});

test('synod start reads the environment', async (context) => {
  const ending = await run(context, ['start'], { ETCD_ELECTION_TIMEOUT: '1' });
  assert.equal(ending.code, 2);
  assert.match(ending.stderr, /--election-timeout\[1ms\] should be at least as 5 times/);
});
