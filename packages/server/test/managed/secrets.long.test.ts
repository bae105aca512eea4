/** `synod secrets` on real members. The drill `stolen-disk` has the other ports, PostgreSQL and the load. */
import assert from 'node:assert/strict';
import { copyFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, type TLSSocket } from 'node:tls';
import { shortAnswerTo } from '@synod/network/http1/short-answer.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { OPCODE } from '../../src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../src/capabilities/zookeeper/records/records.ts';
import { canOpen, issue } from '../../src/member/managed/authority.ts';
import { MemberHome } from '../../src/member/managed/member-home.ts';
import { MISSED_PATH } from '../../src/member/managed/missed-secrets.ts';
import { FrameClient } from '../capabilities/zookeeper/frame-client.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { SynodProcess } from '../cli/synod-process.ts';
import { ManagedMachine, variablesIn } from './machines.ts';

const LONG = { timeout: 600_000 };

function socketTo({ address, directory }: ManagedMachine, port: number): TLSSocket {
  return connect({ host: address, port, ca: readFileSync(join(directory, 'authority.pem')) });
}

/** Resolves to the session, or to undefined if the login is refused. */
async function logInToZooKeeper(socket: TLSSocket, login: string) {
  const client = new FrameClient(socket);
  const session = await client.begin({ timeOut: 600_000 });
  client.send(OPCODE.auth, REQUESTS.auth, { type: 0, scheme: 'digest', auth: Buffer.from(login) }, -4);
  const reply = await Promise.race([client.ask(OPCODE.sync, REQUESTS.sync, { path: '/' }), client.closed()]);
  socket.destroy();
  return typeof reply === 'object' && reply.err === 0 ? session : undefined;
}

async function addUser(machine: ManagedMachine, user: string, role: string) {
  await machine.synod(`user add ${user} --no-password`);
  await machine.synod(`user grant-role ${user} ${role}`);
  return await credentials(machine, user, user);
}

async function credentials(machine: ManagedMachine, user: string, name: string, flags = '--certificate=1h') {
  const file = join(machine.root, `${name}.env`);
  await machine.synod(`user credentials ${user} --file=${file} ${flags}`);
  return variablesIn(file);
}

test(
  'MC12 root loses its old secrets at once, and applications when the rotation is finished',
  LONG,
  async (t) => {
    const m1 = await ManagedMachine.create(t, 'm1');
    await m1.start('init', '--with=zookeeper', '--zookeeper-settings=maxSessionTimeout=600000');
    await m1.synod('role add shop');
    await m1.synod('role grant-permission shop readwrite --prefix shop/');
    await m1.synod('user add anna:chosen');
    const [root, deputy, shop] = [
      m1.admin,
      await addUser(m1, 'deputy', 'root'),
      await addUser(m1, 'shop', 'shop'),
    ];
    const old = MemberHome.open(m1.directory)!;
    const certified = (commonName: string) => {
      const file = join(m1.root, `minted-${commonName}.pem`);
      writeFileSync(
        file,
        issue(old.record.setup.clients, old.passphrases, {
          commonName,
          lifetimeMs: 3_600_000,
          hosts: [],
          use: 'client',
        }),
      );
      return {
        ETCDCTL_ENDPOINTS: root['ETCDCTL_ENDPOINTS']!,
        ETCDCTL_CACERT: root['ETCDCTL_CACERT']!,
        ETCDCTL_CERT: file,
        ETCDCTL_KEY: file,
      };
    };
    const privileged = [root, deputy, certified('root'), certified('deputy')];
    const applications = [shop, certified('shop')];
    const acceptedOf = async (logins: readonly Record<string, string>[]): Promise<number> => {
      const tries = logins.map((environment) =>
        run(['get', 'shop/a', '--command-timeout=5s'], { environment }),
      );
      return (await Promise.all(tries)).filter(({ code }) => code === 0).length;
    };
    const watch = async (login: Record<string, string>): Promise<SynodProcess> => {
      const watcher = new SynodProcess(t, ['watch', 'shop/a', '--rev=1'], login);
      await watcher.line(/before/);
      return watcher;
    };
    await m1.synod('put shop/a before');
    const watchers = [await watch(root), await watch(certified('root'))];
    const shopWatcher = await watch(shop);
    const [port] = await freePorts(1);
    const { password } = JSON.parse(
      await m1.synod(`namespace create kafka --protocol=zookeeper --port=${port} -w json`),
    );
    const { sessionId, passwd } = (await logInToZooKeeper(socketTo(m1, m1.port + 2), shop['ETCDCTL_USER']!))!;
    const hasSession = async (): Promise<boolean> => {
      const client = new FrameClient(socketTo(m1, m1.port + 2));
      const { timeOut } = await client
        .begin({ sessionId, passwd, timeOut: 600_000 })
        .finally(() => client.socket.destroy());
      return timeOut > 0;
    };
    assert.equal(await acceptedOf([...privileged, ...applications]), 6);

    const said = await m1.synod(`secrets rotate --file=${m1.root}/root.env`);
    assert.match(
      said,
      /lost their access.*user deputy.*still work.*user shop, key.*ZooKeeper sessions.*root in namespace kafka.*hashes.*user anna/s,
    );
    assert.deepEqual([await acceptedOf(privileged), await acceptedOf(applications)], [0, 2]);
    assert.match((await m1.attempt('health')).stdout, /rotation of secrets is unfinished/);
    assert.match(await m1.refusal('secrets status', shop), /needs the root role/);
    assert.match(await m1.refusal('authority rotate'), /unfinished/);
    assert.match(
      await m1.refusal(`secrets rotate --file=${m1.root}/root.env`),
      /nothing was replaced.*secrets finish/,
    );
    assert.doesNotMatch(await m1.synod('token list'), /\dT\d/);
    assert.ok(await hasSession());
    assert.ok(await logInToZooKeeper(socketTo(m1, port!), `root:${password}`));
    await m1.synod('put shop/a during');
    await shopWatcher.line(/during/);
    const newWatcher = await watch(await credentials(m1, 'shop', 'new'));

    assert.match(
      await m1.synod('secrets finish'),
      /lost their access.*root in namespace kafka.*is finished/s,
    );
    await m1.synod('put shop/a afterwards');
    await newWatcher.line(/afterwards/);
    assert.equal(await acceptedOf(applications), 0);
    assert.equal(await hasSession(), false);
    assert.equal(await logInToZooKeeper(socketTo(m1, port!), `root:${password}`), undefined);
    for (const { said } of watchers) assert.doesNotMatch(said, /^during/m);
    assert.doesNotMatch(shopWatcher.said, /^afterwards/m);

    await t.test('MC10 the new key is only in cluster.key, and the old one opens no new CA', () => {
      const { passphrases, record } = MemberHome.open(m1.directory)!;
      const files = readdirSync(m1.directory, { recursive: true, withFileTypes: true }).filter(
        (entry) =>
          entry.isFile() && readFileSync(join(entry.parentPath, entry.name)).includes(passphrases[0]!),
      );
      assert.deepEqual(
        files.map(({ name }) => name),
        ['cluster.key'],
      );
      assert.ok(
        !canOpen(record.setup.clients, old.passphrases) && !canOpen(record.setup.members, old.passphrases),
      );
    });

    await t.test('a password generation is stored, and never falls', async () => {
      await credentials(m1, 'shop', 'second', '--password-generation=2');
      assert.match(
        await m1.refusal(`user credentials shop --file=${m1.root}/first.env --password-generation=1`),
        /has the generation 2/,
      );
    });

    await t.test('MC17 the pending secret of an earlier run does not pass for a new rotation', async () => {
      for (const flags of ['', ' --now']) {
        const lost = m1.admin;
        writeFileSync(`${m1.root}/root.env.pending`, `${lost['SYNOD_PASSWORD']}\n`);
        await m1.synod(`secrets rotate --file=${m1.root}/root.env${flags}`);
        assert.deepEqual([await acceptedOf([lost]), await acceptedOf([m1.admin])], [0, 1]);
      }
    });

    await t.test('a backup warns of a key that a rotation has replaced', async () => {
      const warningsWith = async (line: number) => {
        const keys = readFileSync(join(m1.directory, 'cluster.key'), 'utf8').split('\n');
        writeFileSync(`${m1.root}/saved.key`, keys.slice(line).join('\n'));
        return (await m1.attempt(`backup create ${m1.root}/backups --backup-key-file=${m1.root}/saved.key`))
          .stderr;
      };
      assert.match(await warningsWith(1), /a key that a rotation has replaced/);
      assert.equal(await warningsWith(0), '');
    });

    await t.test(
      'MC17 of two rotations at once, the loser learns where the new credentials are',
      async () => {
        const line = `secrets rotate --now --file=${m1.root}/root.env`;
        const ends = await Promise.all([m1.attempt(line), m1.attempt(line)]);
        const [winner, loser] = ends.sort((one, other) => Number(one.code) - Number(other.code));
        assert.equal(winner.code, 0);
        // A loser that signs in only after the rotation is refused as any other command is, with the exit code 2.
        assert.match(
          `${loser.code} ${loser.stderr}`,
          /^(1 .*another rotation has replaced|2 .*If a rotation has replaced).*admin\.env/s,
        );
        assert.equal(await acceptedOf([variablesIn(`${m1.root}/root.env`)]), 1);
      },
    );

    await t.test('MC17 root may rotate with a certificate, or with a password that stays', async () => {
      await m1.synod('user add boss:chosen');
      await m1.synod('user grant-role boss root');
      const { ETCDCTL_ENDPOINTS = '', ETCDCTL_CACERT = '' } = m1.admin;
      await credentials(m1, 'boss', 'boss');
      for (const [name, login] of Object.entries({
        certificate: { ETCDCTL_CERT: `${m1.root}/boss.pem`, ETCDCTL_KEY: `${m1.root}/boss.pem` },
        password: { ETCDCTL_USER: 'boss:chosen' },
      })) {
        const environment = { ETCDCTL_ENDPOINTS, ETCDCTL_CACERT, ...login };
        await m1.synod(`secrets rotate --now --file=${m1.root}/by-${name}.env`, environment);
        assert.equal(await acceptedOf([environment]), Number(name === 'password'));
      }
    });

    await t.test('applications that can run programs on a member get no time', async () => {
      await m1.synod('config set consul-script-checks true');
      assert.match(
        await m1.refusal(`secrets rotate --file=${m1.root}/last.env`),
        /consul-script-checks.*--now/,
      );
    });
  },
);

test(
  'MC14 MC16 a killed command locks nobody out, and a machine that was down needs the new key or a token',
  LONG,
  async (t) => {
    const start = async (name: string, ...words: [string, ...string[]]) =>
      (await ManagedMachine.create(t, name)).start(...words);
    const m1 = await start('m1', 'init', '--consensus=paxos');
    const [voter, observer] = [
      await m1.synod('token create'),
      await m1.synod('token create --role observer'),
    ];
    const [m2, m3, o1, o2] = await Promise.all([
      start('m2', 'join', voter),
      start('m3', 'join', voter),
      start('o1', 'join', observer),
      start('o2', 'join', observer),
    ]);
    await m1.synod('health --wait');
    const laptop = await credentials(m1, 'root', 'laptop');
    await Promise.all([m3.kill(), o2.kill()]);
    await persistently(() => m1.synod('put colour green'));
    const keyOf = ({ directory }: ManagedMachine): string =>
      readFileSync(join(directory, 'cluster.key'), 'utf8');
    const file = join(m1.root, 'root.env');

    const killed = new SynodProcess(t, ['secrets', 'rotate', '--now', `--file=${file}`], laptop);
    await until(() => keyOf(m1) !== keyOf(m3) || keyOf(m2) !== keyOf(m3));
    killed.child.kill('SIGKILL');
    // This one has links again while the old CA still counts.
    m3.spawn('join');
    await until(() => MemberHome.open(m1.directory)!.record.setup.rotation?.stage === 'done');
    const said = await m1.synod(`secrets rotate --now --file=${file}`, laptop);
    assert.match(said, /is at m1, m2(, o1)?\..*absent member m3/s);
    assert.equal(existsSync(`${file}.pending`), false);
    assert.deepEqual(
      [m1, m2, o1, m3].map((one) => keyOf(one).trim().split('\n').length),
      [3, 3, 3, 1],
    );
    assert.match((await m1.attempt('health')).stdout, /2 of 3: m1 m2/);

    const root = variablesIn(file);
    // A new leader does not know yet which observers run.
    await m2.kill();
    await m1.kill();
    await Promise.all([m1.start('init'), m2.start('join')]);
    await until(async () => {
      const status = await persistently(() => m1.synod('secrets status', root));
      assert.doesNotMatch(status, /is at .*o2/);
      assert.match(status, /absent observer o2|not heard from the observers? (o1 and )?o2/);
      return /is at m1, m2, o1\..*absent member m3.*absent observer o2/s.test(status);
    });

    // The old disk has run all this time, and what it can fetch is sealed.
    const sealed = await shortAnswerTo(
      get(`https://${m1.address}:${m1.port}${MISSED_PATH}?1`, { rejectUnauthorized: false, agent: false }),
      Infinity,
    );
    assert.match(sealed.text, /^v1(\.[\w-]+){3}$/);
    assert.equal(keyOf(m3).trim().split('\n').length, 1);
    await m2.kill();
    await m1.kill();
    await m1.spawn('init').line(/"msg":"started"/);
    await until(async () =>
      /no leader.*m3 answers.*copy the newest cluster\.key/s.test((await m1.attempt('health', root)).stdout),
    );
    copyFileSync(join(m1.directory, 'cluster.key'), join(m3.directory, 'cluster.key'));
    await persistently(() => m1.synod('put shade dark', root));

    await until(async () =>
      /is at m1, m3, o1\./.test(await persistently(() => m1.synod('secrets status', root))),
    );
    await m1.synod(`secrets rotate --now --file=${file}`, root);
    Object.assign(root, variablesIn(file));
    await m2.start('join', await m1.synod('token create', root));
    await o2.start('join', await m1.synod('token create --role observer', root));
    for (const { address, port } of [m2, m3, o1, o2]) {
      const there = { ...root, ETCDCTL_ENDPOINTS: `https://${address}:${port}` };
      assert.equal(await persistently(() => m1.synod('get colour --print-value-only', there)), 'green');
    }
  },
);
