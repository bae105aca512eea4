/** `synod sim` as users run it: wrong options, output formats and failing seeds. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { readConnectivityOptions } from '../../../src/cli/sim/connectivity.ts';
import { readSimOptions, SimOptionProblem, type SimOptions } from '../../../src/cli/sim/options.ts';

const MAIN = fileURLToPath(new URL('../../../src/main.ts', import.meta.url));

function synod(...args: string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args], { encoding: 'utf8' });
  return { status, stdout, stderr };
}

const options = (given: Partial<SimOptions>): SimOptions => ({ protocol: 'raft', faults: 'swarm', ...given });

test('an error about a wrong option says what was expected', () => {
  const problems: [Partial<SimOptions>, RegExp][] = [
    [{ protocol: 'raftt' }, /--protocol does not know raftt\. Did you mean raft\?/],
    [{ faults: 'crash,cot' }, /--faults does not know cot\. Did you mean cut\? It knows: crash, /],
    [{ mutant: 'vote-before-durible' }, /--mutant does not know .* Did you mean vote-before-durable\?/],
    [{ timing: 'slow' }, /--timing does not know slow\..* It knows: synchronous, partial, asynchronous/],
    [{ members: '0' }, /--members is a whole number from 1 to 9, not 0/],
    [{ seed: '-1' }, /--seed is a whole number from 0 on, not -1/],
    [{ seeds: '5' }, /--seeds is FIRST\.\.LAST/],
    [{ seeds: '9..3' }, /--seeds is FIRST\.\.LAST with the smaller first, not 9\.\.3/],
    [{ minutes: 'soon' }, /--minutes is a number above 0 or a duration such as 90s, not soon/],
    [{ keep: '1,x' }, /--keep is a whole number from 1 on, not x/],
    [{ protocol: 'bot' }, /--protocol does not know bot\. Did you mean both\? It knows: raft, paxos, both/],
    [{ members: '10' }, /--members is a whole number from 1 to 9, not 10/],
    [{ members: 'three' }, /--members is a whole number from 1 to 9, not three/],
    [{ seeds: '3..' }, /--seeds is FIRST\.\.LAST, as in 1\.\.2000, not 3\.\./],
    [{ seeds: '1..2..3' }, /--seeds is FIRST\.\.LAST, as in 1\.\.2000, not 1\.\.2\.\.3/],
    [{ minutes: '0' }, /--minutes is a number above 0 or a duration such as 90s, not 0/],
    [{ jobs: '0' }, /--jobs is a whole number from 1 to 64, not 0/],
    [{ seed: '1', seeds: '1..2' }, /--seed and --seeds exclude each other/],
    [{ mutant: 'lease-leaves-a-key', mutants: true }, /--mutant and --mutants exclude each other/],
    [{ seeds: '1..2', keep: '1' }, /--keep numbers the faults of one schedule: give its seed/],
    [
      { compare: 'idle,latncy' },
      /--compare does not know latncy\. Did you mean latency\? It knows: commits, /,
    ],
    [{ compare: true, seed: '3' }, /--compare measures both protocols in worlds of its own/],
    [{ traceMembers: 'm0,leader' }, /--trace-members is a list of members/],
    [{ traceTime: '5' }, /--trace-time is FROM..UNTIL/],
    [{ traceTime: '5..4.5' }, /with the smaller first/],
    [{ traceGroups: '0', mutants: true }, /--trace prints one world after the other/],
    [{ trace: true, jobs: '2' }, /--trace prints one world after the other/],
    [{ protocol: 'paxos', mutant: 'vote-before-durable' }, /is a bug of raft: give --protocol raft or both/],
  ];
  for (const [given, message] of problems)
    assert.throws(
      () => readSimOptions(options(given)),
      (error: unknown) => error instanceof SimOptionProblem && message.test(error.message),
      JSON.stringify(given),
    );
});

test('the options decide which seeds run and for how long', () => {
  assert.deepEqual([readSimOptions(options({})).firstSeed, readSimOptions(options({})).lastSeed], [1, 100]);
  assert.equal(readSimOptions(options({ seeds: '3..9' })).lastSeed, 9);
  assert.ok(readSimOptions(options({ minutes: '2' })).lastSeed > 1e9);
  assert.deepEqual(readSimOptions(options({ faults: 'none' })).faults, []);
});

test('a seed gives the same trace hash again, and a planted bug prints the command that replays it', () => {
  const first = synod('sim', '--seed', '3');
  assert.equal(first.status, 0, first.stderr);
  assert.match(first.stdout, /1 seeds, .* operations and .* no failures\ntrace hash [0-9a-f]{16}\n/);
  const hash = (output: string): string => /trace hash (\w+)/.exec(output)![1]!;
  assert.equal(hash(synod('sim', '--seed', '3').stdout), hash(first.stdout));

  const failing = synod('sim', '--seeds', '1..9', '--mutant', 'lease-leaves-a-key');
  assert.equal(failing.status, 1);
  assert.match(failing.stdout, /npm run sim -- --protocol raft --seed \d+ --mutant lease-leaves-a-key\n/);
  assert.match(failing.stdout, /To read its last events, add --trace-time \d+\.\. /);
  const wrong = synod('sim', '--faults', 'crsh');
  assert.equal(wrong.status, 2);
  assert.match(wrong.stderr, /Did you mean crash\?/);
});

test('a filter for a member or group that the run lacks names those that it has', () => {
  const { stderr } = synod(
    ...'sim --seed 1 --members 3 --faults none --trace-members m9 --trace-time 0..1'.split(' '),
  );
  assert.match(stderr, /has no m9\. It has 0, m0, m1, m2\./);
});

test('a filter prints the trace of its members and its time', () => {
  const { stdout } = synod(
    ...'sim --seed 1 --members 3 --faults none --trace-members m1 --trace-time 1..2'.split(' '),
  );
  assert.match(stdout, /^1\.\d+ m1 → m\d heartbeat: term 1, /m);
  assert.doesNotMatch(stdout, /m[02] → m[02]|^([02-9]|\d\d)\.\d{6} /m);
});

test('--json prints one line for each world and one for the totals', () => {
  const { status, stdout } = synod('sim', '--seeds', '1..2', '--json');
  assert.equal(status, 0);
  const lines = stdout.trimEnd().split('\n');
  const worlds = lines
    .slice(0, -1)
    .map((line) => JSON.parse(line) as { seed: number; failure: unknown; traceHash: string });
  assert.deepEqual(
    worlds.map(({ seed, failure }) => [seed, failure]),
    [
      [1, null],
      [2, null],
    ],
  );
  for (const { traceHash } of worlds) assert.match(traceHash, /^[0-9a-f]{16}$/);
  const { summary } = JSON.parse(lines.at(-1)!) as {
    summary: { protocols: Record<string, { seeds: number }>; failedSeed: unknown; traceHash: string };
  };
  assert.equal(summary.protocols['raft']?.seeds, 2);
  assert.equal(summary.failedSeed, null);
  assert.match(summary.traceHash, /^[0-9a-f]{16}$/);
});

test('--compare measures both protocols and prints a table or JSON', () => {
  assert.ok(readSimOptions(options({ compare: true })).tables.length >= 7);
  const { status, stdout } = synod('sim', '--compare', 'latency');
  assert.equal(status, 0);
  assert.match(
    stdout,
    /^latency: .*\n\n\| operation \| asked of a \| raft \| paxos \|\n\|---.*\n\| put \| leader \| 2\.0 \|/,
  );
  const [line] = synod('sim', '--compare', 'latency', '--json').stdout.split('\n');
  const table = JSON.parse(line!) as { name: string; columns: string[]; rows: string[][] };
  assert.equal(table.name, 'latency');
  for (const row of table.rows) assert.equal(row.length, table.columns.length);
});

test('Ctrl-C ends a run with the totals so far', async () => {
  const child = spawn(process.execPath, [MAIN, 'sim', '--seeds', '1..1000000', '--json']);
  let output = '';
  child.stdout.setEncoding('utf8');
  child.stdout.on('data', (text: string) => {
    // The first world has ended, so the run is under way.
    if (output === '') child.kill('SIGINT');
    output += text;
  });
  const [code] = (await once(child, 'close')) as [number];
  assert.equal(code, 130);
  const { summary } = JSON.parse(output.trimEnd().split('\n').at(-1)!) as {
    summary: { stoppedBy: string; protocols: { raft: { seeds: number } } };
  };
  assert.equal(summary.stoppedBy, 'SIGINT');
  assert.ok(summary.protocols.raft.seeds >= 1);
});

test('--connectivity rejects unsupported options and lists the supported ones', () => {
  const problems: [Partial<SimOptions>, RegExp][] = [
    [{ members: '4' }, /--members 3 and --members 5, not 4/],
    [{ seeds: '1..9' }, /leave --seeds away.* It takes --protocol, --members, --seed and --json/],
    [{ faults: 'none' }, /leave --faults away/],
    [{ mutants: true }, /leave --mutants away/],
    [{ protocol: 'raftt' }, /Did you mean raft\?/],
  ];
  for (const [given, message] of problems)
    assert.throws(
      () => readConnectivityOptions(options(given)),
      (error: unknown) => error instanceof SimOptionProblem && message.test(error.message),
      JSON.stringify(given),
    );
  assert.equal(readConnectivityOptions(options({})).seed, 1);
  assert.equal(readConnectivityOptions(options({})).graphs.length, 2);
});
