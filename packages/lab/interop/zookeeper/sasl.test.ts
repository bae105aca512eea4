/** SASL DIGEST-MD5 with Java's client, kazoo and Kafka. A real server and Synod have the same JAAS file. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { ZooKeeperClient } from '../../../server/src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { type JavaLibrary, JavaProgram, SMALL_JVM } from '../../harness/java-programs.ts';
import { SYNOD } from '../../harness/paths.ts';
import { python, skip } from './cluster.ts';
import { type Ensemble, startSynod, startZooKeeper } from './ensembles.ts';

const JAAS = join(import.meta.dirname, 'jaas.conf');
const JVM = [...SMALL_JVM, `-Djava.security.auth.login.config=${JAAS}`, '-Dzookeeper.fips-mode=false'];
const SETTINGS = [
  'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
  'superUser=admin',
];
const hostsOf = ({ ports }: Ensemble): string[] => ports.map((port) => `127.0.0.1:${port}`);

function started(t: TestContext, library: JavaLibrary, file: string, words: readonly string[]): JavaProgram {
  const program = new JavaProgram(library, [...JVM, join(import.meta.dirname, file), ...words]);
  t.after(() => program.kill());
  return program;
}

async function outputOf(program: JavaProgram): Promise<string> {
  program.child.stdin.end();
  assert.equal(await program.ended, 0, program.output);
  return program.output;
}

describe('SASL', { skip }, () => {
  let real: Ensemble;
  let synod: Awaited<ReturnType<typeof startSynod>>;
  before(async () => {
    real = await startZooKeeper({
      memberCount: 1,
      settings: [...SETTINGS, 'sessionRequireClientSASLAuth=true'],
      flags: JVM,
    });
    synod = await startSynod({
      memberCount: 3,
      settings: SETTINGS,
      flags: [`--zookeeper-jaas-file=${JAAS}`, '--zookeeper-require-auth'],
    });
  });
  after(() => Promise.all([real?.destroy(), synod?.destroy()]));

  test("Java's client has the rights that it has at ZooKeeper", async (t) => {
    for (const { ports } of [real, synod]) {
      const output = await outputOf(started(t, 'zookeeper', 'SaslLogins.java', [String(ports[0])]));
      assert.deepEqual(output.match(/(?<=^> ).*/gm), [
        "acl 31,s{'sasl,'kafka}",
        'I am kafka',
        'Super 0',
        'Admin 0',
        'Other -102',
        'Wrong refused',
        'after a reconnect NodeDataChanged',
        'with the authzid of admin other',
      ]);
    }
  });

  test('kazoo logs in by SASL or a digest, also after a reconnect', async () => {
    const { succeeded, output } = await python(['logins.py', hostsOf(synod).join()], { timeoutMs: 90_000 });
    assert.ok(succeeded, output);
  });

  test('Kafka with zookeeper.set.acl moves here by an import, and outlives the leader', async (t) => {
    const places = [join(synod.cluster.directory, 'kafka'), ...(await freePorts(2)).map(String)];
    const brokersAt = (ensemble: Ensemble) =>
      started(t, 'kafka', 'KafkaBrokers.java', [hostsOf(ensemble).join(), ...places]);
    await outputOf(brokersAt(real));
    const logins = ['--source-sasl=kafka:kafka-sécret', '--target-sasl=kafka:kafka-sécret'];
    await promisify(execFile)(SYNOD[0]!, [
      ...SYNOD.slice(1),
      'import-znodes',
      hostsOf(real)[0]!,
      hostsOf(synod)[0]!,
      ...logins,
    ]);
    const other = await ZooKeeperClient.open({ host: '127.0.0.1', port: synod.ports[0]! });
    t.after(() => other.close());
    await other.logIn('other:other-sécret');
    await assert.rejects(other.setData('/kafka/brokers/topics/orders', null), { code: -102 });
    const brokers = brokersAt(synod);
    await brokers.untilOutput('ready\n');
    await (await synod.cluster.leader()).kill();
    assert.match(await outputOf(brokers), /^read 400 records$/m);
  });
});
