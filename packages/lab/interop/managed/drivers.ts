/**
 * Tries what docs/use/connect.md promises: each driver with each way to load a credentials file. `drivers.test.ts` starts it.
 * Members and clients share a network that has only loopback.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { shellWord } from '../../../server/src/terminal/process/help-layout.ts';
import { Section } from '../../drill/manual.ts';
import { installJavaLibrary, SMALL_JVM } from '../../harness/java-programs.ts';
import { createHub, shell } from '../../harness/namespaces.ts';
import { CACHE, pythonPackages, ROOT } from '../../harness/paths.ts';
import { ShellMachine } from '../../harness/shell-machines.ts';
import { target } from '../../harness/target.ts';
import { DRIVERS, SYSTEMD_PARSER } from './suites.ts';

const programs = (command: string, ...clients: string[]): string[] =>
  clients.map((client) => `${command} ${client}`);
const node = (...clients: string[]) =>
  programs(`node $NODE_FLAGS '${import.meta.dirname}/node-clients.mjs'`, ...clients);
const python = (...clients: string[]) =>
  programs(`python3 '${import.meta.dirname}/python-clients.py'`, ...clients);
const go = (...clients: string[]) => programs('go-clients', ...clients);
const java = (...clients: string[]) => programs(`java ${SMALL_JVM.join(' ')}`, ...clients);
const withUrl = (driver: string): string => `${driver} DATABASE_URL`;

const PSQL = `psql -w -c "insert into shop values ('$WORD') returning word"`;
/** These drivers read all members from PGHOST. */
const PYTHON_SQL = python('psycopg', 'psycopg2', 'asyncpg', 'sqlalchemy');
const GO_SQL = go('pgx', 'postgres');
const FAILING_OVER = [
  ...PYTHON_SQL,
  ...python('sqlalchemy_asyncpg'),
  ...GO_SQL,
  ...java('JavaClients jdbc'),
  PSQL,
];
/** These drivers read the CA file's path from DATABASE_URL. */
const NODE_SQL = node('pg', 'postgres');
const NODE_OTHERS = node('postgres3', 's3', 'sqs', 'sns');
const PYTHON_AND_GO = [
  ...[...PYTHON_SQL, ...GO_SQL].map(withUrl),
  ...python('sqlalchemy_asyncpg', 's3', 'sqs', 'celery'),
  ...go('s3', 'sqs'),
];
const ALL = [
  ...NODE_SQL,
  ...NODE_OTHERS,
  ...PYTHON_AND_GO,
  ...java('JavaClients jdbc', ...programs('-Djavax.net.ssl.trustStore=truststore JavaClients', 's3', 'sqs')),
  `${PSQL} -h \${PGHOST%%,*}`,
  'curl -sSf --cacert "$SYNOD_CACERT" -u $SYNOD_USER:$SYNOD_PASSWORD -X PUT -d x -w %{url} $WEBDAV_URL/shop/$WORD',
  'curl -sSf --cacert "$CONSUL_CACERT" -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" -X PUT -w %{url} $CONSUL_HTTP_ADDR/v1/kv/shop/$WORD',
  'synod put shop/word $WORD; synod get shop/word',
];

createHub();
const host = new ShellMachine('host', 1, {
  environment: {
    PATH: [
      dirname(process.execPath),
      join(ROOT, 'node_modules/.bin'),
      DRIVERS,
      `${DRIVERS}/usr/bin`,
      process.env['PATH'],
    ].join(':'),
    NODE_PATH: join(CACHE, 'node_modules'),
    PYTHONPATH: ['managed', 'drivers'].map(pythonPackages).join(':'),
    CLASSPATH: `${DRIVERS}:${installJavaLibrary('drivers')}/*`,
    AWS_EC2_METADATA_DISABLED: 'true',
  },
});
shell('ip -n host link delete eth0');
const protocol = target.name === 'synod-paxos' ? 'paxos' : 'raft';
const init = `synod init --with postgres,queues,files --consensus ${protocol} --address 127.0.0.11 --data-dir data`;
const joinCommand = await host.startUntil(init, /synod join synod1\S+(?=\n)/);
for (const member of [2, 3])
  await host.startUntil(
    `${joinCommand} --address 127.0.0.1${member} --data-dir m${member}`,
    /is ready, with TLS/,
  );

const manual = (heading: string, words: string): string =>
  new Section('../use/connect', heading).block(words).join('\n');
await host.admin(`synod health --wait
  export ETCDCTL_ENDPOINTS=https://127.0.0.11:2379
  ${manual('Create credentials', 'user credentials')}
  ${manual('Create credentials', '//files/')}
  ${manual('Create credentials', 'create role')}
  mkdir 'other place' environment.d; mv shop.env 'other place'
  synod user credentials shop --file in-place.env
  synod user credentials shop --file agent.env --via agent
  synod user credentials shop --file plain.env --format plain --ca-path "$PWD/other place/plain-ca.pem"
  mv plain-ca.pem 'other place'; cp plain.env environment.d/shop.conf
  . ./in-place.env; psql -c 'create table shop (word text)'
  ${manual('Java', 'keytool')}`);

const TRUST = "NODE_EXTRA_CA_CERTS='other place/plain-ca.pem'";
await tryAll('bash, with a moved file', ". 'other place/shop.env'", ALL);
await tryAll('sh', `eval "$(sh -euc '. ./in-place.env; export -p')"`, [...NODE_SQL, ...FAILING_OVER]);
await tryAll(
  'docker --env-file',
  `export ${(await dockerVariables('plain.env')).map(shellWord).join(' ')}`,
  ALL,
);
// This program has the parser of EnvironmentFile=, and runs without a service manager.
await tryAll('systemd', `set -a; eval "$(XDG_CONFIG_HOME=$PWD ${SYSTEMD_PARSER} | grep -v ^PATH=)"`, ALL);
for (const file of ['plain.env', 'in-place.env']) {
  for (const load of [`NODE_FLAGS=--env-file=${file}`, `DOTENV=${file}`]) {
    await tryAll(load, `export ${load}`, NODE_SQL);
    await tryAll(`${load} with NODE_EXTRA_CA_CERTS`, `export ${load} ${TRUST}`, NODE_OTHERS);
  }
}
await tryAll('dotenv of Python and Go', 'export DOTENV=plain.env', PYTHON_AND_GO);

await host.startUntil(
  `synod agent ${await host.admin('synod token create --role agent')}`,
  /the agent is ready/,
);
await host.run('kill -9 $(cat data/synod.pid)');
await host.shows(`. ./agent.env; psql -c "insert into shop values ('')"`, /INSERT/);
await tryAll('without the first member', '. ./in-place.env', FAILING_OVER);
await tryAll('the agent, without the first member', '. ./agent.env', ALL);

await host.run(`. m2/admin.env; ${manual('Replace or revoke a file', '--password-generation')}`);
await assert.rejects(host.run(`. ./agent.env; ${PSQL}`), /password authentication failed/);
await tryAll('the next generation of the password', '. ./new.env', [PSQL]);
// The namespaces end with this process, and so does everything in them.
process.exit();

async function tryAll(title: string, load: string, clients: readonly string[]): Promise<void> {
  let count = 0;
  for (const client of clients) {
    const word = randomUUID();
    const { output, failure } = await host.run(`export SPACE=shop WORD=${word}\n${load}\n${client}`).then(
      (output) => ({ output, failure: '' }),
      ({ stderr }) => ({ output: '', failure: stderr }),
    );
    if (output.includes(word)) count++;
    else console.log(`WRONG: ${title}: ${client}: ${output}${failure}`);
  }
  if (count < clients.length) process.exitCode = 1;
  console.log(`${title}: ${count} of ${clients.length} clients work`);
}

/** Docker's client parses the file. A mock of the engine receives the container's variables. */
async function dockerVariables(file: string): Promise<string[]> {
  let variables: string[] = [];
  const socket = `${host.directory}/engine.sock`;
  createServer(async (request, response) => {
    if (request.url!.endsWith('/containers/create'))
      variables = ((await json(request)) as { Env: string[] }).Env;
    response.end('{}');
  }).listen(socket);
  await host.run(`docker --host unix://${socket} create --env-file ${file} shop`);
  return variables;
}
