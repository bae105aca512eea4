/** Follows "On three machines" of the README, and tries every client with and without credentials. `readme.test.ts` starts it. */
import { randomUUID } from 'node:crypto';
import { copyFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Section } from '../../drill/manual.ts';
import { createHub, shell } from '../../harness/namespaces.ts';
import { CACHE, pythonPackages } from '../../harness/paths.ts';
import { ShellMachine } from '../../harness/shell-machines.ts';
import { target } from '../../harness/target.ts';
import { CLIENTS } from './clients.ts';
import { CONSUL_PROGRAMS } from './suites.ts';

const LOOPBACK_ONLY = { network: 'loopback-only' };
const WITHOUT_SECRETS = `DATABASE_URL=\${DATABASE_URL/:$PGPASSWORD/}
  unset SYNOD_USER SYNOD_PASSWORD ETCDCTL_USER CONSUL_HTTP_TOKEN PGPASSWORD AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY`;
const WITHOUT_TLS = `eval "$(export -p | sed 's/https:/http:/g; s/verify-full/disable/')"
  unset SYNOD_CACERT ETCDCTL_CACERT CONSUL_CACERT PGSSLROOTCERT AWS_CA_BUNDLE NODE_EXTRA_CA_CERTS`;

createHub();
const [first, second, third, fourth] = [newHost(1), newHost(2), newHost(3), newHost(4)];
const readme = new Section('../../README', 'On three machines');
const [init] = readme.block('synod init');
const protocol = target.name === 'synod-paxos' ? ' --consensus paxos' : '';
const printed = await first.startUntil(init + protocol, /synod join synod1\S+\n/);
await Promise.all([second, third].map((host) => host.startUntil(printed, /is ready, with TLS/)));
const [asRoot, ...firstSteps] = readme.block('admin.env') as [string, ...string[]];
await third.run([asRoot, ...firstSteps].join('\n'));

const credentials = new Section('../use/connect', 'Create credentials');
await second.run(`${asRoot}
  ${[...credentials.block('user credentials'), ...credentials.block('create role')].join('\n')}
  for prefix in //queue/shop-- //topic/shop-- //files/shop/; do synod role grant-permission shop readwrite --prefix $prefix; done
  for space in admin shop; do
    synod put $space/greeting hello
    curl -sSf --cacert $SYNOD_CACERT -u root:$SYNOD_PASSWORD -X MKCOL $WEBDAV_URL/$space
  done
  for database in postgres shop; do psql -d $database -c 'create table admin (word text)'; done
  cp /var/lib/synod/data/admin.env '${fourth.directory}'
  # A later file must fit the same role of PostgreSQL.
  rm shop.env; synod user credentials shop
  mv shop.env '${fourth.directory}'`);
await fourth.run(`. ./shop.env; psql -c 'create table shop (word text)'`);
copyFileSync(join(import.meta.dirname, 'node-clients.mjs'), 'lib/node-clients.mjs');
await relayFromLoopback([first, second, third].map(({ address }) => address));

await tryAll('admin.env on a member', first, asRoot);
await tryAll('a copy of admin.env', fourth, '. ./admin.env');
await tryAll('only the authority', fourth, `. ./admin.env; ${WITHOUT_SECRETS}`, 'anonymous');
await tryAll('plain text', fourth, `. ./admin.env; ${WITHOUT_SECRETS}; ${WITHOUT_TLS}`, 'plain');
await tryAll('shop.env outside its rights', fourth, '. ./shop.env', 'forbidden');
await tryAll('shop.env', fourth, '. ./shop.env; SPACE=shop');
// The namespaces end with this process, and so does everything in them.
process.exit();

/** The working directory of this process is the prefix of the installed package. */
function newHost(number: number): ShellMachine {
  const environment = {
    PATH: [resolve('bin'), dirname(process.execPath), CONSUL_PROGRAMS, process.env['PATH']].join(':'),
    NODE_PATH: join(CACHE, 'node_modules'),
    PYTHONPATH: pythonPackages('managed'),
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  return new ShellMachine(`host${number}`, number, { parent: process.cwd(), environment });
}

/** Every client must work, or fail with this refusal. */
async function tryAll(
  title: string,
  host: ShellMachine,
  setUp: string,
  refusal?: 'plain' | 'anonymous' | 'forbidden',
): Promise<void> {
  let count = 0;
  for (const [name, client] of Object.entries(CLIENTS)) {
    const word = randomUUID();
    const script = `export SPACE=admin WORD=${word}\n${setUp}\n${client.script}`;
    const { isRight, said } = await host.run(script, client.isOfAws && LOOPBACK_ONLY).then(
      (said) => ({ said, isRight: refusal === undefined && said.includes(word) }),
      ({ stderr: said }) => ({ said, isRight: refusal !== undefined && client[refusal].test(said) }),
    );
    if (isRight) count++;
    else {
      console.log(`WRONG: ${name} with ${title}: ${said}`);
      process.exitCode = 1;
    }
  }
  console.log(`${title}: ${count} clients ${refusal === undefined ? 'work' : 'are refused'}`);
}

async function relayFromLoopback(addresses: readonly string[]): Promise<void> {
  const { network } = LOOPBACK_ONLY;
  shell(`ip netns add ${network}; ip -n ${network} link set lo up`);
  for (const address of addresses) shell(`ip -n ${network} address add ${address}/32 dev lo`);
  const relay = (side: string) =>
    `node '${join(import.meta.dirname, 'relay.ts')}' ${side} ${addresses.join(' ')}`;
  await fourth.startUntil(relay('outside'), /^listening/);
  await fourth.startUntil(relay('inside'), /^listening/, LOOPBACK_ONLY);
}
