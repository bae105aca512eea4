/** ZooKeeper's own command line, Curator's recipes, and Kafka, which moves here from a real ensemble. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { type JavaLibrary, JavaProgram, SMALL_JVM } from '../../harness/java-programs.ts';
import { SYNOD } from '../../harness/paths.ts';
import { skip, zookeeperCluster } from './cluster.ts';
import { startZooKeeper } from './ensembles.ts';

const cluster = zookeeperCluster(3);
const fileText = (name: string): string => readFileSync(join(import.meta.dirname, name), 'utf8');

// It lists the root, so it comes first.
test('zkCli prints what it prints for ZooKeeper 3.9, line for line', { skip }, async (t) => {
  const main = ['-Dzookeeper.extendedTypesEnabled=true', 'org.apache.zookeeper.ZooKeeperMain'];
  const cli = started(t, 'zookeeper', [...main, '-server', cluster().hosts[0]!]);
  await cli.untilOutput('state:SyncConnected');
  cli.child.stdin.end(fileText('zkcli.txt'));
  await cli.ended;
  assert.deepEqual(transcriptOf(cli.output), transcriptOf(fileText('zkcli.expected')));
});

test("Curator's recipes work, also when the leader dies", { skip }, async (t) => {
  await finishWithoutLeader(
    started(t, 'curator', [join(import.meta.dirname, 'CuratorRecipes.java'), cluster().hosts.join(',')]),
  );
});

test('Kafka keeps its records after an import, and elects a controller when the leader is dead', {
  skip,
}, async (t) => {
  const { hosts, cluster: members } = cluster();
  const ensemble = await startZooKeeper({ memberCount: 3, settings: [], flags: SMALL_JVM });
  t.after(() => ensemble.destroy());
  const source = `127.0.0.1:${ensemble.ports[0]}`;
  const places = [join(members.directory, 'kafka'), ...(await freePorts(2)).map(String)];
  const before = started(t, 'kafka', [join(import.meta.dirname, 'KafkaBrokers.java'), source, ...places]);
  before.child.stdin.end();
  await before.ended;
  assert.match(before.output, /^read 200 records$/m);

  await promisify(execFile)(SYNOD[0]!, [
    ...SYNOD.slice(1),
    'import-znodes',
    source,
    hosts[0]!,
    '--others=keep',
  ]);
  await ensemble.destroy();

  const after = started(t, 'kafka', [
    join(import.meta.dirname, 'KafkaBrokers.java'),
    hosts.join(','),
    ...places,
  ]);
  await finishWithoutLeader(after);
  assert.match(after.output, /^read 400 records$/m);
});

function started(t: TestContext, library: JavaLibrary, words: readonly string[]): JavaProgram {
  const program = new JavaProgram(library, [...SMALL_JVM, ...words]);
  t.after(() => program.kill());
  return program;
}

async function finishWithoutLeader(program: JavaProgram): Promise<void> {
  await program.untilOutput('ready\n');
  const leader = await cluster().cluster.leader();
  await leader.kill();
  program.child.stdin.end();
  const code = await program.ended;
  await leader.start();
  assert.equal(code, 0, program.output);
}

/** Without times, zxids and greetings. Another thread prints the events at any moment, so they are listed apart. */
function transcriptOf(output: string): { readonly answers: string[]; readonly events: string[] } {
  const event = /\n?(WatchedEvent .*)\n?/g;
  const plain = output
    .replace(/([cm]time = ).*/g, '$1TIME')
    .replace(/([cmp]Zxid = 0x|zxid: )[\da-f]+/g, '$1Z')
    .replace(/(CLI version: ).*/, '$1V');
  return {
    answers: plain
      .replace(/\nWATCHER::\n/g, '')
      .replace(event, '')
      .split('\n')
      .filter((line) => !/^(Connecting|Welcome|JLine|SLF4J|$)/.test(line)),
    events: Array.from(plain.matchAll(event), ([, line]) => line!).filter(
      (line) => !line.includes('state:Closed'),
    ),
  };
}
