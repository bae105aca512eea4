/** Credentials, certificates, the unit and a restore, at a managed cluster of one. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import {
  chownSync,
  copyFileSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { until } from '@synod/network/test/until.ts';
import { certificateBlocks } from '@synod/network/tls/pem-file.ts';
import { run as runInProcess } from '../cli/client/recorded-terminal.ts';
import { MAIN_FILE, run, SynodProcess } from '../cli/synod-process.ts';
import { ManagedMachine, variablesIn } from './machines.ts';

const OWNER = new TestAuthority('owner');

test('a managed cluster of one', async (t) => {
  const machine = await ManagedMachine.create(t, 'm1');
  // A wrong setting of a start that failed must not become the cluster's.
  assert.match(await machine.refusedStart('init', `--audit-log=${machine.root}/no/audit`), /cannot open/);
  const { certificateFile, keyFile } = new CertificateFolder(t).issued(
    'own',
    OWNER.issue({ hosts: ['*.a.test'] }),
  );
  assert.match(
    await machine.refusedStart('init', `--cert-file=${keyFile}`, `--key-file=${keyFile}`),
    /has no certificate/,
  );
  await machine.start(
    'init',
    `--cert-file=${certificateFile}`,
    `--key-file=${keyFile}`,
    '--with=files',
    '--certificate-lifetime=10s',
    '--zone=a',
    '--namespace-port-offset=7',
    `--audit-log=${machine.root}/audit`,
  );
  for (const line of [
    'role add shop',
    'role grant-permission shop readwrite --prefix shop/',
    'user add shop --no-password',
    'user grant-role shop shop',
  ])
    await machine.synod(line);
  await t.test('a file of credentials has the rights of its user, and ends alone', () =>
    credentials(machine),
  );
  await t.test('MC19: credentials for the owner’s name trust the owner’s CA', () => publicName(machine));
  await t.test('a machine that joins without the owner’s certificate gets a warning', () =>
    joinWithout(t, machine),
  );
  await t.test('T9: a certificate signs in at the gateway, but not for a web page', () => gateway(machine));
  await t.test('only root may make the calls of the cluster', () => rights(machine));
  await t.test('the audit log has the id of a new token, and not its secret', () => audit(machine));
  await t.test('MC4: old files outlast six rotations, and old certificates end with the retirement', () =>
    rotation(machine),
  );
  await t.test('the unit and synod start run the same member', () => laterStarts(t, machine));
  await t.test('a rehearsal leaves nothing behind, and health shows how it went', () =>
    rehearsal(t, machine),
  );
  await t.test('a restore keeps settings and credentials', () => restore(t, machine));
  await t.test('T19: the log names a certificate that a client misses', () => forgottenName(machine));
});

test('a restore turns a cluster of synod start into a managed one', async (t) => {
  const machine = await ManagedMachine.create(t, 'm1');
  const [target, key] = [join(machine.root, 'backups'), join(machine.root, 'access.key')];
  writeFileSync(key, randomBytes(32).toString('hex'), { mode: 0o600 });
  const [clients, peers] = [0, 1].map((offset) => `http://${machine.address}:${machine.port + offset}`);
  machine.process = new SynodProcess(t, [
    'start',
    `--data-dir=${machine.root}/plain`,
    '--consensus=paxos',
    `--access-key-file=${key}`,
    `--listen-client-urls=${clients}`,
    `--advertise-client-urls=${clients}`,
    `--listen-peer-urls=${peers}`,
    `--initial-advertise-peer-urls=${peers}`,
  ]);
  await machine.says(/ready to serve/);
  const before = { ETCDCTL_ENDPOINTS: clients! };
  for (const line of [
    'put kept yes',
    'user add old:word',
    'role add all',
    'role grant-permission all read kept',
    'user grant-role old all',
    `backup create ${target}`,
  ])
    await machine.synod(line, before);
  await machine.kill();
  await machine.start('init', `--restore=${target}`, `--cluster-key=${key}`);
  assert.match(machine.process.said, /"consensus":"paxos"/);
  assert.equal(
    await machine.synod('get kept --print-value-only', { ...machine.admin, ETCDCTL_USER: 'old:word' }),
    'yes',
  );
  assert.match(
    await machine.refusal('get kept', { ...machine.admin, ETCDCTL_USER: '' }),
    /user name is empty/,
  );
});

async function post(
  machine: ManagedMachine,
  offset: number,
  path: string,
  body: object,
  headers = {},
  tls = {},
) {
  const ca = readFileSync(machine.admin['SYNOD_CACERT']!);
  const sent = request({
    host: machine.address,
    port: machine.port + offset,
    path,
    ca,
    ...tls,
    agent: false,
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
  });
  const [response] = await once(sent.end(JSON.stringify(body)), 'response');
  return { status: response.statusCode, token: /"token":"(.*?)"/.exec(await text(response))?.[1] };
}

async function fileOfShop(machine: ManagedMachine, name: string, flags = '') {
  await machine.synod(`user credentials shop --file=${machine.root}/${name}.env${flags}`);
  return variablesIn(`${machine.root}/${name}.env`);
}

async function credentials(machine: ManagedMachine): Promise<void> {
  const one = await fileOfShop(machine, 'one');
  await fileOfShop(machine, 'two');
  assert.equal(statSync(one['SYNOD_CACERT']!).mode & 0o777, 0o600);
  await machine.synod('put shop/a 1', one);
  assert.match(await machine.refusal('put other 1', one), /permission denied/);
  assert.match(await machine.refusal('get shop/a', { ...one, ETCDCTL_USER: '' }), /user name is empty/);
  assert.match(await machine.refusal(`get a --user=root:${one['SYNOD_PASSWORD']}`), /authentication failed/);
  const plain = JSON.parse(await machine.synod('access-key add root -w json'));
  assert.match(await machine.refusal(`get a --user=root:${plain.secret}`), /authentication failed/);

  const user = { name: 'shop', password: one['SYNOD_PASSWORD'] };
  const [atEtcd, atPage] = [
    await post(machine, 0, '/v3/auth/authenticate', user),
    await post(machine, 5, '/api/v1/signIn', user),
  ];
  const statuses = async () => [
    (await post(machine, 0, '/v3/kv/range', { key: btoa('shop/a') }, { authorization: atEtcd.token })).status,
    (await post(machine, 5, '/api/v1/visit', {}, { 'synod-token': atPage.token })).status,
  ];
  assert.deepEqual(await statuses(), [200, 200]);
  await machine.synod('user add late:word');
  const { keyId } = JSON.parse(
    await machine.synod(`user credentials late --file=${machine.root}/late.env -w json`),
  );
  const passwd = await runInProcess(['user', 'passwd', 'late'], {
    environment: machine.admin,
    secrets: ['a', 'a'],
  });
  assert.match(passwd.stderr, new RegExp(`credentials files stay valid.*${keyId}`));
  await machine.synod(`access-key delete ${one['AWS_ACCESS_KEY_ID']}`);
  assert.deepEqual(await statuses(), [401, 401]);
  assert.match(await machine.refusal('get shop/a', one), /authentication failed/);

  const forDocker = await fileOfShop(machine, 'docker', ' --format=plain');
  assert.equal(forDocker['SYNOD_CACERT'], join(machine.root, 'docker-ca.pem'));
  await machine.synod('get shop/a', forDocker);
  const trusted = certificateBlocks(readFileSync(forDocker['AWS_CA_BUNDLE']!, 'utf8'));
  assert.deepEqual(
    trusted.map((pem) => /CN=(Synod|.*)/.exec(new X509Certificate(pem).subject)![1]).sort(),
    [1, 2, 3, 4]
      .map((number) => `Amazon Root CA ${number}`)
      .concat('Starfield Services Root Certificate Authority - G2', 'Synod'),
  );
  assert.match(await machine.refusal('user credentials shop --format=plain --ca-path=/a#b'), /cannot hold/);
  assert.match(await machine.refusal('user credentials shop --via=https://balancer'), /without a scheme/);
  const viaBalancer = ['user', 'credentials', 'shop', '--via=balancer', `--file=${machine.root}/lb.env`];
  const { stderr } = await runInProcess(viaBalancer, { environment: machine.admin });
  assert.match(stderr, /config set certificate-hosts '.*balancer'/);
  assert.match(await machine.synod('health'), /^Release \d+\.\d+\.\d+ runs on m1\.$/m);

  const moved = join(machine.root, "it's moved");
  renameSync(join(machine.root, 'two.env'), moved);
  const program = `const synod = await (await import('@synod/sdk')).connect(); console.log((await synod.get('shop/a')).value); await synod.close()`;
  assert.equal(
    String(execFileSync('bash', ['-euc', '. "$1"; "$2" -e "$3"', '-', moved, process.execPath, program])),
    '1\n',
  );

  assert.match(
    String(execFileSync(process.execPath, [MAIN_FILE, 'services'], { env: machine.admin })),
    /consul/,
  );

  const { AWS_ACCESS_KEY_ID: adminKey } = machine.admin;
  await machine.synod(`access-key delete ${adminKey}`);
  await until(() => machine.admin['AWS_ACCESS_KEY_ID'] !== adminKey);
  assert.match(await machine.refusal('backup create s3://backups/synod'), /own file store/);
}

async function publicName(machine: ManagedMachine): Promise<void> {
  const line = `user credentials shop --via=s3.a.test --file=${machine.root}/unknown.env`;
  assert.match((await machine.attempt(line)).stderr, /^Warning: .* --also-trust CA_FILE.\n$/);
  writeFileSync(`${machine.root}/owner.pem`, OWNER.certificate);
  for (const format of ['shell', 'plain']) {
    const file = await fileOfShop(
      machine,
      format,
      ` --format=${format} --via=s3.a.test --also-trust=${machine.root}/owner.pem`,
    );
    const ca = readFileSync(file['SYNOD_CACERT']!);
    for (const offset of [0, 3, 5, 8, 9])
      assert.equal((await machine.certificate(ca, offset, 's3.a.test')).issuer, 'CN=owner');
    assert.match((await machine.certificate(ca, 8, 'localhost')).issuer, /Synod/);
  }
}

/** The join fails after the warning, because its ports are in use. */
async function joinWithout(t: TestContext, machine: ManagedMachine): Promise<void> {
  const place = [
    `--data-dir=${machine.root}/m2`,
    `--address=${machine.address}`,
    `--base-port=${machine.port}`,
  ];
  const joining = new SynodProcess(t, ['join', await machine.synod('token create'), ...place]);
  await joining.ended;
  assert.match(joining.said, /another member serves your own certificate, and this one will not/);
}

async function gateway(machine: ManagedMachine): Promise<void> {
  await fileOfShop(machine, 'json', ' --certificate=1h');
  const pem = readFileSync(join(machine.root, 'json.pem'));
  const statusOf = async (key: string, headers = {}) =>
    (await post(machine, 0, '/v3/kv/range', { key: btoa(key) }, headers, { cert: pem, key: pem })).status;
  assert.deepEqual([await statusOf('shop/a'), await statusOf('other')], [200, 403]);
  assert.equal(await statusOf('shop/a', { 'sec-fetch-site': 'cross-site' }), 400);
  assert.equal(await statusOf('shop/a', { origin: 'https://a.test', 'sec-fetch-site': 'same-origin' }), 400);
}

async function audit(machine: ManagedMachine): Promise<void> {
  const [, , id, secret] = (await machine.synod('token create')).split('.');
  const lines = () => readFileSync(`${machine.root}/audit`, 'utf8');
  await until(() => lines().includes(`"id":"${id}"`));
  assert.ok(!lines().includes(secret!));
}

async function rights(machine: ManagedMachine): Promise<void> {
  const shop = await fileOfShop(machine, 'rights');
  for (const line of [
    'config list',
    'token list',
    'token create',
    `user credentials root --file=${machine.root}/no.env`,
  ]) {
    assert.match(await machine.refusal(line, shop), /needs the root role/);
    assert.match(await machine.refusal(line, { ...shop, ETCDCTL_USER: '' }), /user name is empty/);
  }
}

async function rotation(machine: ManagedMachine): Promise<void> {
  const file = await fileOfShop(machine, 'old', ' --certificate=1h');
  const pem = join(machine.root, 'old.pem');
  const byCertificate = { ...file, ETCDCTL_USER: '', ETCDCTL_CERT: pem, ETCDCTL_KEY: pem };
  const ca = readFileSync(file['SYNOD_CACERT']!);
  const first = await machine.certificate(ca, 8);
  await until(async () => (await machine.certificate(ca, 8)).serialNumber !== first.serialNumber, {
    everyMs: 200,
  });
  await machine.synod('authority rotate');
  assert.notEqual((await machine.certificate(ca)).issuer, first.issuer);
  await machine.synod('put shop/b 1', byCertificate);
  for (let count = 1; count < 6; count++) await machine.synod('authority rotate');
  await machine.synod('authority retire');
  await machine.synod('put shop/b 2', file);
  assert.match(await machine.refusal('put shop/b 3', byCertificate), /certificate/);
  await machine.synod('config set certificate-hosts=synod.example.com certificate-lifetime=1h');
  assert.ok((await machine.certificate(ca)).checkHost('synod.example.com'));
  assert.doesNotMatch(machine.process.said, /restarting/);
  assert.match(
    readFileSync(`${machine.root}/audit`, 'utf8'),
    /"user":"root".*"cluster set","target":{"names":\["certificate-hosts","certificate-lifetime"\]}/,
  );
}

async function laterStarts(t: TestContext, machine: ManagedMachine): Promise<void> {
  await machine.kill();
  assert.match(await machine.refusedStart('init', '--address=localhost'), /has the member m1 at/);
  assert.match(
    await machine.refusedStart('init', '--peer-client-cert-auth=false'),
    /conflicts with a managed/,
  );
  if (process.getuid?.() === 0) {
    chownSync(join(machine.directory, 'last-start.json'), 1234, 1234);
    assert.match(await machine.refusedStart('init'), /belongs to the user 1234/);
    chownSync(join(machine.directory, 'last-start.json'), 0, 0);
  }
  await run(t, ['service', 'install', '--data-dir', machine.directory, '--unit-dir', machine.root]);
  const [, command] = /^ExecStart=.* .*synod\.js"? (.*)/m.exec(
    readFileSync(join(machine.root, 'synod.service'), 'utf8'),
  )!;
  assert.equal(
    command!.replace(/=\S+(own.*?\.pem)/g, '=$1'),
    `join --data-dir=${machine.directory} --cert-file=own.pem --key-file=own-key.pem --zone=a --namespace-port-offset=7`,
  );
  for (const words of [command!.split(' '), ['start', '--data-dir', machine.directory]]) {
    await machine.kill();
    machine.process = new SynodProcess(t, words);
    await machine.process.line(/m1 is ready/);
    assert.equal(await machine.synod('get shop/b --print-value-only'), '2');
  }
  await machine.kill();
  await machine.start('init');
  assert.ok(await machine.certificate(Buffer.from(OWNER.certificate), 8, 's3.a.test'));
  const port = await freePortsFrom([7]);
  assert.match(await machine.synod(`namespace create shifted --port ${port}`), RegExp(`:${port + 7}$`, 'm'));
  await machine.synod('namespace delete shifted --yes');
}

async function rehearsal(t: TestContext, machine: ManagedMachine): Promise<void> {
  const [target, scratch] = [join(machine.root, 'rehearsed'), join(machine.root, 'scratch')];
  mkdirSync(scratch);
  await machine.synod(`backup create ${target}`);
  const rehearse = (...flags: string[]) =>
    new SynodProcess(t, ['backup', 'rehearse', target, ...flags], { ...machine.admin, TMPDIR: scratch });
  const ended = async (code: number, ...flags: string[]): Promise<string> => {
    const command = rehearse(...flags);
    assert.equal((await command.ended).code, code, command.said);
    assert.deepEqual(readdirSync(scratch), []);
    return `${command.said}${await machine.synod('health')}`;
  };
  assert.match(
    await machine.refusal('backup rehearse', { ...machine.admin, ETCDCTL_USER: 'root:old' }),
    /authentication failed/,
  );
  assert.doesNotMatch(await ended(128, '--', '--widht=1'), /last rehearsal/);
  assert.match(await ended(1, '--', '--only=kafka'), /warning: The last rehearsal failed: backup .*kafka/);
  assert.match(await ended(0), /keys +\d+ keys?\n.*The last rehearsal was/s);
  assert.doesNotMatch(await machine.synod('health'), /rehearsal.*failed/);

  const killed = rehearse();
  await until(() => globSync(`${scratch}/*/data/admin.env`).length > 0);
  const copy = variablesIn(globSync(`${scratch}/*/data/admin.env`)[0]!)['SYNOD_ENDPOINTS']!;
  killed.child.kill('SIGKILL');
  await until(() => readdirSync(scratch).length === 0);
  await until(() => fetch(copy).catch(({ cause }) => cause.code === 'ECONNREFUSED'));
}

async function restore(t: TestContext, machine: ManagedMachine): Promise<void> {
  const [target, key] = [join(machine.root, 'backups'), join(machine.root, 'saved.key')];
  const file = await fileOfShop(machine, 'restored');
  copyFileSync(join(machine.directory, 'cluster.key'), key);
  await machine.synod(`config set backup-target ${target}`);
  await until(async () => /last verified backup/.test(await machine.synod('health --wait')), {
    everyMs: 200,
  });
  for (const flags of [[`--cluster-key=${key}`], []]) {
    await machine.kill();
    const former = `${machine.directory}-${flags.length}`;
    renameSync(machine.directory, former);
    await machine.start('init', `--restore=${target}`, ...flags);
    const rejoined = new SynodProcess(t, [
      'join',
      await machine.synod('token create'),
      `--data-dir=${former}`,
    ]);
    await rejoined.ended;
    assert.match(rejoined.said, /one restored from a backup/);
    assert.match(machine.process.said, /Schedule backups/);
    assert.match(machine.process.said, /shares the original’s .*--as-copy/);
    assert.equal(/need new credentials/.test(machine.process.said), flags.length === 0);
    assert.equal(
      await machine.synod('get shop/b --print-value-only', flags.length > 0 ? file : machine.admin),
      '2',
    );
    assert.match(await machine.synod('config list'), /synod\.example\.com[\s\S]*files/);
  }
}

/** The restore has left the owner's certificate behind. Node's own client sends no alert. */
async function forgottenName(machine: ManagedMachine): Promise<void> {
  assert.match(machine.process.said, /No backup has your own certificate/);
  for (const [name, offset, reason] of [
    ['synod.example.com', 0, /client endpoint: it does not trust the authority/],
    ['s3.a.test', 8, /it asked for s3.a.test, .*--cert-file/],
  ] as const) {
    const port = machine.port + offset;
    const flags = ['-s', '--noproxy', '*', '--resolve', `${name}:${port}:${machine.address}`];
    assert.equal(spawnSync('curl', [...flags, `https://${name}:${port}`]).status, 60);
    await machine.says(reason);
  }
}
