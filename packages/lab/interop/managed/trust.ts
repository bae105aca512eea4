/**
 * Tries what the manual promises of the cluster's CA and of the owner's certificate. `trust.test.ts` starts it. Members and clients
 * share a network that has only loopback. A root and an intermediate with RSA keys stand in for a public CA.
 */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { until } from '@synod/network/test/until.ts';
import { Section } from '../../drill/manual.ts';
import { launchChromium } from '../../harness/chromium.ts';
import { createHub, shell } from '../../harness/namespaces.ts';
import { pythonPackages, ROOT } from '../../harness/paths.ts';
import { ShellMachine } from '../../harness/shell-machines.ts';
import { target } from '../../harness/target.ts';
import { S3_PROGRAMS } from './suites.ts';

const NAME = 'synod.example.test';
const S3_PORTS = [2387, 2407, 2427];

createHub();
const host = new ShellMachine('host', 1, {
  environment: {
    PATH: [dirname(process.execPath), join(ROOT, 'node_modules/.bin'), process.env['PATH'], S3_PROGRAMS].join(
      ':',
    ),
    PYTHONPATH: ['managed', 's3-programs'].map(pythonPackages).join(':'),
    AWS_EC2_METADATA_DISABLED: 'true',
  },
});
const fileOf = (name: string): string => join(host.directory, name);
// The wildcard of the owner's certificate covers the members' addresses too.
host.write('hosts', `127.0.0.1 localhost m1.example.test m2.example.test m3.example.test ${NAME}\n`);
// The browser and the load run in this process's network, so the machine shares it.
shell(
  `ip netns delete host; ip netns attach host 1; ip link delete hub; mount --bind ${fileOf('hosts')} /etc/hosts`,
);

await host.run(`issue() { openssl req -x509 -newkey rsa:2048 -nodes -keyout $1.key -out $1.pem -subj /CN=$1 "\${@:2}" 2>/dev/null; }
  issue root -addext keyUsage=keyCertSign; issue intermediate -addext keyUsage=keyCertSign -CA root.pem -CAkey root.key
  for n in 1 2; do issue $n -CA intermediate.pem -CAkey intermediate.key -addext basicConstraints=CA:FALSE -addext 'subjectAltName=DNS:*.example.test'; done
  mkdir -p live .pki/nssdb; cat 1.pem intermediate.pem >live/fullchain.pem; cp 1.key live/privkey.pem
  certutil -d sql:.pki/nssdb -N --empty-password; certutil -d sql:.pki/nssdb -A -n root -t C,, -i root.pem`);
shell(`mount --bind ${fileOf('root.pem')} /etc/ssl/certs/ca-certificates.crt`);

const manual = (page: string, heading: string, words: string): string =>
  new Section(page, heading)
    .block(words)
    .join('\n')
    .replaceAll('/etc/letsencrypt/live/synod.example.com', 'live')
    .replaceAll('synod.example.com', NAME);
const ofConnect = (heading: string, words: string): string => manual('../use/connect', heading, words);

const init = manual('tls', 'Your own certificate', 'synod init').replace(
  '--with files',
  '--with files,queues,postgres',
);
const flags = /--cert-file.*/.exec(init)![0];
const protocol = target.name === 'synod-paxos' ? 'paxos' : 'raft';
const joinCommand = await host.startUntil(
  `${init} --consensus ${protocol} --address m1.example.test --data-dir data`,
  /synod join synod1\S+(?=\n)/,
);
for (const member of [2, 3])
  await host.startUntil(
    `${joinCommand} ${flags} --address m${member}.example.test --base-port ${2359 + 20 * member} --namespace-port-offset ${member} --data-dir m${member}`,
    /is ready, with TLS/,
  );
await host.admin(`synod health --wait
  ${['user credentials', '//files/', 'create role'].map((words) => ofConnect('Create credentials', words)).join('\n')}
  ${ofConnect('Trust', '--also-trust')}
  ${manual('tls', 'Your own certificate', '--via')}
  synod user credentials shop --via ${NAME} --format plain --file public-plain.env`);

const LOADS = [
  '. ./shop.env',
  '. ./public.env',
  'export $(grep -v ^# wide.env)',
  'export $(grep -v ^# public-plain.env)',
];
for (const load of LOADS) await tryPrograms(load);
await tryBrowser();
await renewUnderLoad();
// The namespaces end with this process, and so does everything in them.
process.exit();

async function tryPrograms(load: string): Promise<void> {
  const run = (script: string) => host.run(`${load}\n${script}`);
  const sqlite = (file: string, sql: string) =>
    `python3 -c 'import sqlite3; c = sqlite3.connect("${file}", isolation_level=None); print(c.execute("${sql}").fetchone())'`;
  await run(`rm -rf shop.db* .shop.db* copy.db* .mc; ${sqlite('shop.db', 'create table t as select 42')}`);
  await run(
    `${ofConnect('S3 programs', 'mc alias')}\nmc cat synod/shop/shop.db | cmp - shop.db; mc rm -r --force synod/shop`,
  );

  const write = `from deltalake import write_deltalake; from arro3.core import Array, DataType, Table
for mode in "error", "append": write_deltalake("s3://shop/orders", Table.from_pydict({"n": Array([1], DataType.int64())}), mode=mode)`;
  assert.equal(await run(`python3 -c '${write}'\n${ofConnect('S3 programs', 'deltalake')}`), '1');

  const replicate = ofConnect('S3 programs', 'litestream');
  await run(replicate.replace('replicate', 'replicate -once'));
  await run(replicate.replace('replicate shop.db', 'restore -o copy.db'));
  assert.equal(await run(sqlite('copy.db', 'select * from t')), '(42,)');

  assert.match(await run(`synod put shop/a 1; psql -Atc 'select 42'`), /^OK\n42$/);
  const identity = `python3 -c 'import boto3; print(boto3.client("sts").get_caller_identity()["Arn"])'`;
  assert.match(
    await run(load.startsWith('.') ? identity : `AWS_ENDPOINT_URL_STS=$AWS_ENDPOINT_URL_S3 ${identity}`),
    /shop$/,
  );
  // The public name stands for any server of a public CA, such as Amazon's.
  for (const variable of ['AWS_CA_BUNDLE', 'SSL_CERT_FILE'])
    await run(`curl -sSf --cacert "\${${variable}-root.pem}" https://${NAME}:2387/minio/health/live`);
  console.log(`${load}: mc, delta-rs, Litestream, psql and boto3 work`);
}

function presigned(operation: string): Promise<string> {
  const call = `boto3.client("s3", config=Config(s3={"addressing_style": "path"})).generate_presigned_url("${operation}", {"Bucket": "shop", "Key": "upload"})`;
  return host.run(
    `. ./public.env; python3 -c 'import boto3; from botocore.config import Config; print(${call})'`,
  );
}

async function tryBrowser(): Promise<void> {
  const application = createServer((_, response) => response.end()).listen(8000, '127.0.0.1');
  const cors = {
    CORSRules: [
      { AllowedOrigins: ['http://localhost:8000'], AllowedMethods: ['PUT'], AllowedHeaders: ['*'] },
    ],
  };
  await host.run(
    `. ./public.env; python3 -c 'import boto3; boto3.client("s3").put_bucket_cors(Bucket="shop", CORSConfiguration=${JSON.stringify(cors)})'`,
  );
  const browser = await launchChromium(host.directory);
  const page = await browser.newPage();
  await page.goto('http://localhost:8000');
  const upload = async (url: string) =>
    (await fetch(url, { method: 'PUT', body: new Blob(['from the browser']) })).status;
  assert.equal(await page.evaluate(upload, await presigned('put_object')), 200);

  for (const name of [NAME, 'm1.example.test']) {
    await page.goto(`https://${name}:2384`);
    await page.getByLabel('Name', { exact: true }).fill('root');
    await page.getByLabel('Password').fill(await host.admin('echo $SYNOD_PASSWORD'));
    await page.getByRole('button', { name: 'Sign in' }).last().click();
    await page.getByRole('button', { name: 'Sign out' }).waitFor();
  }
  await assert.rejects(page.goto('https://127.0.0.1:2384'), /ERR_CERT_AUTHORITY_INVALID/);
  await browser.close();
  application.close();
  console.log('Chromium uploads through a presigned link, and signs in to the dashboard');
}

/** Each request has a connection of its own. A failed request ends this process. */
async function renewUnderLoad(): Promise<void> {
  const { host: hostHeader, pathname, search } = new URL(await presigned('get_object'));
  const ca = readFileSync(fileOf('root.pem'));
  const shown = new Map<number, string>();
  let [count, isOver] = [0, false];
  const load = async (port: number): Promise<void> => {
    while (!isOver) {
      const options = {
        host: NAME,
        port,
        headers: { host: hostHeader },
        ca,
        agent: false,
      };
      const [response] = (await once(get({ ...options, path: pathname + search }), 'response')) as [
        IncomingMessage,
      ];
      shown.set(port, (response.socket as TLSSocket).getPeerX509Certificate()!.serialNumber);
      assert.equal(await text(response), 'from the browser');
      count++;
    }
  };
  const loads = Promise.all([...S3_PORTS, ...S3_PORTS].map(load));
  const allShow = (file: string) => {
    const { serialNumber } = new X509Certificate(readFileSync(fileOf(file)));
    return until(`all members show ${file}`, () => S3_PORTS.every((one) => shown.get(one) === serialNumber));
  };
  await allShow('1.pem');
  await host.run('cat 2.pem intermediate.pem >live/fullchain.pem');
  await host.shows('. data/admin.env; synod health', /(stays the former one.*){3}/s);
  await allShow('1.pem');
  await host.run('cp 2.key live/privkey.pem');
  await allShow('2.pem');
  isOver = true;
  await loads;
  assert.doesNotMatch(await host.admin('synod health'), /certificate/);
  console.log(`${count} requests during a bad and a good renewal, and none failed`);
}
