/** The table of spellings at every option of every command, and `-w json` at every command with JSON output. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Command } from 'commander';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { microsecondsOf } from '../../src/capabilities/postgres/commands/target-time.ts';
import { commandLineProgram } from '../../src/cli/command-line.ts';
import { allCommands } from '../../src/cli/command-list.ts';
import { readSimOptions } from '../../src/cli/sim/options.ts';
import { flagsWith } from '../../src/member/config/flags.ts';
import { LIVE_SETTINGS } from '../../src/member/managed/cluster-settings.ts';
import { type Flags, readFlags } from '../../src/terminal/commands/flags.ts';
import { GLOBAL_FLAGS } from '../../src/terminal/commands/global-flags.ts';
import { endpointOf } from '../backup/test-backups.ts';
import { DoorClient } from '../capabilities/files/door-client.ts';
import { SETTINGS as FILES, untilOutcome } from '../capabilities/files/served-doors.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { run as runProcess } from '../cli/synod-process.ts';
import { TestCluster } from '../member/test-cluster.ts';
import {
  DURATIONS,
  LOCAL_MOMENTS,
  MOMENTS,
  NO_DURATIONS,
  NO_MOMENTS,
  NO_SIZES,
  SIZES,
  ZONE,
} from './spellings.ts';

process.env['TZ'] = ZONE;
const UNDERSTOOD = /--(at|to-time) is 2021-01-06T12:00:00\+09:00 \(2021-01-06T03:00:00Z\)\./;

const cluster = await TestCluster.started({ after }, { size: 1, files: FILES });
const member = cluster.members[0]!;
await untilOutcome(new DoorClient(member.running!.protocolPorts['s3']![0]!), 'GET /', '200');
const synod = (...words: string[]) => run([...words, endpointOf(member)], { stdin: 'content' });

const CLIENT_COMMANDS = await Promise.all(
  Object.entries((await allCommands()).clientCommands).map(async ([name, { load }]) => ({
    name,
    ...(await load()),
  })),
);
const OPTIONS = [{ name: '', flags: GLOBAL_FLAGS as Flags }, ...CLIENT_COMMANDS].flatMap(({ name, flags }) =>
  Object.entries(flags).map(([option, flag]) => ({ title: `${name} --${option}`, name, option, flag })),
);

const below = (command: Command): Command[] => command.commands.flatMap((one) => [one, ...below(one)]);
const OTHER_COMMANDS = below(await commandLineProgram());

test('every option of a client command takes every spelling of its size or duration', () => {
  for (const { title, option, flag } of OPTIONS) {
    const read = (text: string) => {
      let said = '';
      const { given } = readFlags([`--${option}`, text], { [option]: flag }, (message) => {
        said += message;
      });
      return [given.get(option), /two meanings\. Write (\w+)/.exec(said)?.[1]];
    };
    if (flag.kind === 'size') {
      for (const [text, bytes, plainer] of SIZES)
        if (!(flag.hasDecimalUnits && /[kMG]B$/.test(text)))
          assert.deepEqual(read(text), [bytes, plainer], `${title} ${text}`);
      for (const text of NO_SIZES) assert.throws(() => read(text), /takes a size/, `${title} ${text}`);
    } else if (flag.kind === 'duration' || flag.kind === 'seconds') {
      for (const [text, ms] of DURATIONS)
        assert.deepEqual(
          read(text),
          [flag.kind === 'seconds' ? ms / 1000 : ms, undefined],
          `${title} ${text}`,
        );
      for (const text of NO_DURATIONS)
        assert.throws(() => read(text), /takes .* such as/, `${title} ${text}`);
    }
  }
});

test('an option whose name tells of a size, duration or moment declares that', () => {
  const telling = /-(bytes|quota|time|timeout|interval|ttl|delay|wait|trash|at|after|lifetime|minutes)$/;
  const undeclared = [
    ...OPTIONS.filter(({ flag }) => /^(text|number)$/.test(flag.kind)).map(({ title }) => title),
    ...OTHER_COMMANDS.flatMap(({ options }) =>
      options
        .filter(({ flags }) => /<(?!size|duration|moment|from\.\.)/.test(flags))
        .map(({ long }) => long!),
    ),
  ];
  assert.deepEqual(
    undeclared.filter((title) => telling.test(title)),
    [],
  );
});

test('the other commands take every spelling', async () => {
  const startFlags = { ...flagsWith(CAPABILITIES), ...LIVE_SETTINGS };
  const own = OTHER_COMMANDS.flatMap(({ options }) => options)
    .filter((option) => /<(size|duration|moment)>/.test(option.flags) && !(option.name() in startFlags))
    .map(({ long }) => long);
  assert.deepEqual(own, ['--minutes', '--to-time']);
  for (const [text, ms] of DURATIONS) {
    assert.equal(readSimOptions({ protocol: 'raft', faults: 'swarm', minutes: text }).minutes, ms / 60_000);
    // The member raises a short TTL.
    if (ms >= 60_000)
      assert.equal(JSON.parse((await synod('lease', 'grant', text, '-wjson')).stdout).TTL, ms / 1000);
  }
  const toTime = (text: string, nowMs = Date.now()) => {
    const lines: string[] = [];
    return { microseconds: microsecondsOf(text, nowMs, (line) => lines.push(line)), said: lines.join() };
  };
  for (const text of MOMENTS) assert.match(toTime(text).said, UNDERSTOOD, text);
  for (const [text, problem] of NO_MOMENTS) assert.throws(() => toTime(text), problem);
  for (const text of LOCAL_MOMENTS) assert.throws(() => toTime(text), /with a zone.* 2021-01-06T03:00:00Z/);
  for (const text of ['10m ago', '03:00 UTC']) assert.throws(() => toTime(text), /with a zone/);
  assert.equal(toTime('1970-01-01 09:00:01.255014999+09').microseconds, 1_255_014);
  assert.match(toTime('@2', 0).said, /in the future/);
});

test('every client command reads a moment alike, and says which it understood', async () => {
  const names = OPTIONS.filter(({ flag }) => flag.kind === 'moment').map(({ name }) => name);
  assert.ok(names.includes('files restore') && names.includes('undo postgres'));
  for (const name of names) {
    const paths = { 'undo postgres': [], 'undo znodes': ['/a'], 'files cp': ['files:none/a', '-'] }[name];
    const at = (text: string) => synod(...name.split(' '), ...(paths ?? ['none/a']), `--at=${text}`);
    for (const text of [...MOMENTS, ...LOCAL_MOMENTS]) {
      const { stdout, stderr } = await at(text);
      assert.match(stderr, UNDERSTOOD, `${name} ${text}`);
      assert.doesNotMatch(
        stdout + stderr.replace(UNDERSTOOD, ''),
        /--at is|Warning: --at/,
        `${name} ${text}`,
      );
    }
    assert.match((await at('2021-01-06')).stderr, /--at is 2021-01-06T00:00:00\+09:00/, name);
    assert.match((await at('10m ago')).stderr, /--at is \d/, name);
    assert.match((await at('2999-01-01')).stderr, /in the future/, name);
    for (const [text, problem] of NO_MOMENTS)
      assert.match((await at(text)).stderr, problem, `${name} ${text}`);
  }
});

test('a bucket counts GB in thousands, and says so', async () => {
  const bucket = async () => JSON.parse((await synod('files', 'ls', '-wjson')).stdout).buckets[0];
  const { stderr } = await synod('files', 'bucket', 'team', '--quota=1GB', '--trash=1 day');
  assert.match(stderr, /--quota: 1GB has two meanings\. Write 1000000000, as it is read here, or 1GiB/);
  await synod('files', 'bucket', 'team', '--quota=');
  const { quotaBytes, trashMs } = await bucket();
  assert.deepEqual([quotaBytes, trashMs], [1e9, 86_400_000]);
  assert.equal((await synod('files', 'bucket', 'team', '--quota=-1')).code, 128);
  await synod('files', 'bucket', 'team', '--quota=0');
  assert.equal((await bucket()).quotaBytes, 0);
});

test('for files, a snapshot comes before a day of its name, and JavaScript’s further spellings get a warning', async () => {
  await synod('files', 'bucket', 'team');
  await synod('files', 'cp', '-', 'files:team/a');
  const at = (text: string) => synod('files', 'cp', 'files:team/a', '-', `--at=${text}`);
  assert.match((await at('yesterday')).stderr, /--at is \S+T00:00:00\+09:00/);
  await synod('files', 'snapshot', 'team', 'yesterday');
  const { stdout, stderr } = await at('yesterday');
  assert.equal(stdout, 'content');
  assert.match(stderr, /is read as the snapshot/);
  assert.match((await at('1609902000')).stderr, /is read as a revision.* write @1609902000/);
  assert.match((await at('2021-01-05 22:00 EST')).stderr, /is a guess\. Write 2021-01-06T03:00:00/);
});

test('every command with JSON output takes -w json', async (t) => {
  assert.ok(GLOBAL_FLAGS['write-out'].choices?.includes('json'));
  assert.deepEqual(
    OPTIONS.filter(({ name, option, flag }) => name && (option === 'json' || flag.short === 'w')),
    [],
  );
  const withJson = OTHER_COMMANDS.filter(({ options }) =>
    options.some(({ long, description }) => long === '--json' || /print.*JSON/.test(description)),
  );
  assert.ok(withJson.length >= 3);
  for (const command of withJson) {
    command.parseOptions(['-w', 'json']);
    assert.equal(command.opts()['json'], true, command.name());
  }
  for (const line of ['version -w json', '-w json version', 'version --json'])
    assert.ok(JSON.parse((await runProcess(t, line.split(' '))).stdout).synod, line);
});
