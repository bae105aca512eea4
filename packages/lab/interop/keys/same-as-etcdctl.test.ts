/**
 * Compares `synod` with the `etcdctl` of etcd 3.7: the same arguments against the same cluster must give the same standard output and
 * exit code. The tests of users and roles always use a real etcd. DIFFERENT lists the intended differences, and
 * docs/reference/command-line.md gives their reasons.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SYNOD } from '../../harness/paths.ts';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { targetNamed } from '../../harness/target.ts';
import { etcdctl, etcdctlAnyExit, RunningEtcdctl } from './etcdctl/etcdctl.ts';
import { headerRevision } from './etcdctl/json.ts';
import { normalized, type Output, outputsOfBoth } from './synod-command.ts';

interface Case {
  readonly before?: readonly (readonly string[])[];
  readonly args: readonly string[];
  readonly stdin?: string;
  /** Compares only the exit code, because each client prints its own help. */
  readonly onlyCode?: boolean;
}

const words = (line: string): string[] => (line === '' ? [] : line.split(' '));
const line = (args: string, before: readonly string[] = [], stdin = ''): Case => ({
  args: words(args),
  before: before.map(words),
  stdin,
});

const FILL = ['del --prefix s/', 'put s/a 1', 'put s/b 2', 'put s/b 3', 'put s/c 1'];
const FORMATS = ['simple', 'json', 'fields'];
const TRANSACTION = 'value("s/a") = "1"\n\nput s/d "x y"\nget s/ --prefix\ndel s/b --prev-kv\n\nget s/a\n\n';

const CASES: readonly Case[] = [
  ...FORMATS.flatMap((format) => [
    line(`put s/a 2 -w ${format}`, FILL),
    line(`put s/a 2 --prev-kv -w ${format}`, FILL),
    line(`get s/a -w ${format}`, FILL),
    line(`get s/ --prefix --limit 2 -w ${format}`, FILL),
    line(`get s/none -w ${format}`),
    line(`del s/ --prefix --prev-kv -w ${format}`, FILL),
    line(`txn -w ${format}`, FILL, TRANSACTION),
    line(`lease grant 100 -w ${format}`),
    line(`lease timetolive 1234 -w ${format}`),
    line(`member list -w ${format}`),
    line(`endpoint status -w ${format}`),
    line(`endpoint hashkv -w ${format}`),
    line(`get s/ --prefix --stream -w ${format}`, FILL),
    line(`lease list -w ${format}`),
    line(`alarm list -w ${format}`),
    line(`get s/a --hex -w ${format}`, FILL),
    line(`member list --hex -w ${format}`),
    line(`lease grant 100 --hex -w ${format}`),
    line(`downgrade validate 3.6 -w ${format}`),
  ]),
  ...['member list', 'endpoint status', 'endpoint hashkv'].map((what) => line(`${what} -w table`)),
  ...['put s/a 2', 'get s/a', 'lease list', 'alarm list', 'auth status'].flatMap((what) => [
    line(`${what} -w table`, FILL),
    line(`${what} -w yaml`, FILL),
  ]),
  line('put s/a', [], 'from stdin'),
  line('put s/a -- -5'),
  line('put s/a ключ'),
  line('put --ignore-value s/b', FILL),
  line('put --ignore-value s/none', FILL),
  line('put --ignore-value s/a b'),
  line('put --lease=zz s/a 1'),
  line('put --lease=1234567 s/a 1'),
  line('put'),
  line('put s/a'),
  { args: ['put', '', 'x'] },
  line('get s/a s/c', FILL),
  line('get s/a --hex', FILL),
  line('get s/ --prefix --keys-only', FILL),
  line('get s/ --prefix --print-value-only', FILL),
  line('get s/b --from-key --limit=1', FILL),
  line('get s/ --prefix --order=DESCEND', FILL),
  line('get s/ --prefix --sort-by=VALUE', FILL),
  line('get s/ --prefix --sort-by=VERSION --order=DESCEND', FILL),
  line('get s/ --prefix --sort-by=modify --order=descend', FILL),
  line('get s/a --consistency=s', FILL),
  line('get s/a --rev=100000'),
  line('get'),
  line('get --prefix --from-key a'),
  line('get a b --prefix'),
  line('get a --order=FOO'),
  line('get a --sort-by=FOO'),
  line('get a --consistency=x'),
  line('get a --print-value-only -w json'),
  { ...line('get a --bad-flag'), onlyCode: true },
  { ...line('get a --limit=abc'), onlyCode: true },
  line('get a -w yaml'),
  line('get a -w table'),
  { args: ['get', ''] },
  { args: ['get', '', '--prefix', '--limit=1'], before: FILL.map(words) },
  line('del s/a s/c', FILL),
  line('del s/b --from-key', ['del s/d --from-key', ...FILL]),
  line('del'),
  line('del a b c'),
  line('del a b --prefix'),
  line('txn', [], 'create("s/none") = "0"\n\n\n\n'),
  line('txn', FILL, 'ver("s/b") > "1"\nm("s/b") > "0"\nc("s/b") != "0"\n\nget s/b\n\n\n'),
  line('txn', FILL, 'value("s/a") = "no"\n\nput a 1\n\nput s/e "q\\"1\\n2"\nget s/e s/z --keys-only\n\n'),
  line('txn -i', FILL, TRANSACTION),
  line('txn', [], '\nput s/a 1\nput s/a 2\n\n\n'),
  line('txn', [], 'bad\n\n'),
  line('txn', [], 'mod("k") > "x"\n\n\n\n'),
  line('txn', [], '\nfrob k\n\n\n'),
  line('txn', [], '\nput k\n\n\n'),
  line('txn', [], ''),
  line('txn a'),
  line('watch'),
  line('watch a --'),
  line('lease grant'),
  line('lease grant x'),
  line('lease revoke 1234'),
  line('lease revoke zz'),
  line('lease revoke'),
  line('lease keep-alive --once 1234'),
  line('lease keep-alive 1234'),
  line('lock'),
  line('lock lk echo under-the-lock'),
  line('lock lk no-such-command'),
  line('elect'),
  line('elect n p x'),
  line('elect -l n p'),
  line('member add'),
  line('member add x'),
  line('member remove'),
  line('member remove zz'),
  line('member promote'),
  line('endpoint health -w json'),
  line('alarm list'),
  line('compaction'),
  line('compaction x'),
  line('compaction 100000'),
  line('move-leader'),
  line('snapshot save'),
  line('snapshot save /no-such-directory/file'),
  // Numbers, names and flags in every form that etcdctl's parser accepts.
  line('get s/ --prefix --limit 0x1', FILL),
  line('get s/ --prefix --limit=1_0', FILL),
  line('get s/a --prefix=T', FILL),
  line('get s/a -wjson', FILL),
  line('get s/a -w=json', FILL),
  line('mem li'),
  line('endp heal'),
  line('get a --min-mod-rev=5 --max-mod-rev=3'),
  line('get a --min-create-rev=5 --max-create-rev=3'),
  line('get s/ --prefix --count-only -w fields', FILL),
  line('get a --keys-only --count-only'),
  line('del s/a s/c --range', FILL),
  line('txn', [], '\nget\n\n\n'),
  line('txn', [], '\ndelete k\n\n\n'),
  line('txn', FILL, `\nput s/e 'single "quoted"'\nget s/e\n\n\n`),
  line('txn --hex', [], '\nput "s/\\xff" "\\xfe"\nget "s/\\xff"\n\n\n'),
  line('watch a b --prefix'),
  line('lease timetolive 0'),
  line('lease timetolive -- -5'),
  line('lease timetolive --hex -w fields -- -5'),
  line('lease keep-alive -- -5'),
  line('put s/a 1 --lease=-5'),
  line('lease grant 9999999999999'),
  line('lock lk -- sh -c exit_with_127'),
  line('member add x http://127.0.0.1:1'),
  line('member update 1'),
  line('member promote 1234'),
  line('member remove 1234'),
  line('move-leader 1234'),
  line('alarm disarm'),
  line('defrag'),
  line('downgrade validate'),
  line('downgrade validate 3.1'),
  line('downgrade cancel'),
  line('endpoint health'),
  line('endpoint hashkv --rev 100000'),
  line('--max-request-bytes=10 put s/a 1234567890'),
  line('--max-recv-bytes=10 get s/a', FILL),
  { ...line('--command-timeout=5 get a'), onlyCode: true },
  { ...line('lease'), onlyCode: true },
  { ...line('options'), onlyCode: true },
  { ...line('get --help'), onlyCode: true },
];

interface Difference {
  readonly args: string;
  readonly before?: readonly string[];
  readonly stdin?: string;
  /** etcdctl's exit code. The test fails if a later version behaves like synod, so that the entry can be removed. */
  readonly etcdctl: number;
  readonly synod: { readonly code: number; readonly stdout: RegExp };
}

/** Commands for which synod deliberately behaves differently. docs/reference/command-line.md gives the reasons. */
const DIFFERENT: readonly Difference[] = [
  { args: 'get s/ --prefix --count-only', before: FILL, etcdctl: 128, synod: { code: 0, stdout: /^3\n$/ } },
  { args: 'get a b c', etcdctl: 0, synod: { code: 128, stdout: /^$/ } },
  { args: 'put s/a b c', etcdctl: 0, synod: { code: 128, stdout: /^$/ } },
  { args: 'lease frob', etcdctl: 0, synod: { code: 1, stdout: /^$/ } },
  {
    args: 'txn',
    stdin: 'lease("s/none") = "0"\n\n\n\n',
    etcdctl: 2,
    synod: { code: 0, stdout: /^SUCCESS\n$/ },
  },
  { args: 'txn', stdin: 'value("a") == "x"\n\n', etcdctl: 2, synod: { code: 3, stdout: /^$/ } },
  { args: 'get a --cacert=/no/file', etcdctl: 128, synod: { code: 2, stdout: /^$/ } },
];

/** Each round restores the initial state, so that both clients begin with the same one. */
const AUTH_ROUNDS: readonly (readonly string[])[] = [
  [
    'user add a:b',
    'user add a:b',
    'user list',
    'user list -w json',
    'user get a',
    'user delete a',
    'user delete a',
  ],
  ['user add c --new-user-password=d -w json', 'user passwd c --interactive=false', 'user delete c -w json'],
  [
    'role add r',
    'role add r',
    'role grant-permission r read k1',
    'role grant-permission r write k2 k3',
    'role grant-permission r readwrite p --prefix',
    'role grant-permission r read q --from-key',
    'role grant-permission r own k',
    'role grant-permission r read',
    'role grant-permission r read a b --prefix',
    'role get r',
    'role get r -w json',
    'role get r -w fields',
    'role list',
    'role revoke-permission r k1',
    'role revoke-permission r k2 k3',
    'role revoke-permission r p --prefix',
    'role revoke-permission r q --from-key',
    'role revoke-permission r none',
    'role get r',
    'role delete r -w fields',
    'role delete r',
  ],
  [
    'user add a:b',
    'role add r',
    'role grant-permission r read k1',
    'user grant-role a r',
    'user grant-role a none',
    'user get a',
    'user get a --detail',
    'user revoke-role a r -w json',
    'user revoke-role a r',
    'role delete r',
    'user delete a',
  ],
  [
    'user add root:secret',
    'user grant-role root root',
    'auth enable',
    'get a',
    '--user root:secret get a',
    '--user root:wrong get a',
    '--user root --password secret get a',
    '--user root:secret auth disable',
    'auth disable',
    'user delete root',
    'role delete root',
    'auth enable',
    'auth enable x',
  ],
];

const title = ({ args, stdin }: Case): string =>
  `${args.map((word) => (word === '' ? "''" : word)).join(' ')}${stdin ? ` < ${JSON.stringify(stdin)}` : ''}`;

const LAST_VALUE = 'that is all';
/** Matches the value as text or in base64. */
const LAST_VALUE_PRINTED = new RegExp(`${LAST_VALUE}|${Buffer.from(LAST_VALUE).toString('base64')}`);

describe('the same arguments give the same output and exit code', () => {
  const cluster = sharedCluster();
  for (const one of CASES)
    test(title(one), async () => {
      const { etcdctl, synod } = await outputsOfBoth(cluster().members[0]!, one);
      if (one.onlyCode === true) assert.equal(synod.code, etcdctl.code);
      else assert.deepEqual(synod, etcdctl);
    });

  for (const { args, before = [], stdin = '', etcdctl: code, synod: expected } of DIFFERENT)
    test(`differs: ${args}${stdin && ` < ${JSON.stringify(stdin)}`}`, async () => {
      const outputs = await outputsOfBoth(cluster().members[0]!, line(args, before, stdin));
      assert.equal(outputs.etcdctl.code, code);
      assert.equal(outputs.synod.code, expected.code);
      assert.match(outputs.synod.stdout, expected.stdout);
    });

  for (const format of FORMATS)
    test(`watch --prefix s/ --prev-kv -w ${format}`, async () => {
      const { members } = cluster();
      const key = `s/${format}`;
      const past = await etcdctl(members, ['put', key, '1', '-w', 'json']);
      const args = [
        'watch',
        '--prefix',
        key,
        '--prev-kv',
        `--rev=${headerRevision(past.stdout)}`,
        '-w',
        format,
      ];
      await etcdctl(members, ['put', key, '2']);
      await etcdctl(members, ['del', key]);
      // An event may arrive in several writes. Once the last value has arrived, everything before it is complete.
      await etcdctl(members, ['put', key, LAST_VALUE]);
      const watches = [new RunningEtcdctl(members[0]!, args), new RunningEtcdctl(members[0]!, args, SYNOD)];
      const [theirs, ours] = await Promise.all(
        watches.map(async (watch) => {
          const whole = await watch.untilStdout((text) => LAST_VALUE_PRINTED.test(text));
          return whole.slice(0, whole.search(LAST_VALUE_PRINTED));
        }),
      );
      for (const watch of watches) await watch.interrupt();
      assert.match(theirs!, /DELETE|"type":1/);
      assert.equal(ours, theirs);
    });

  test('make-mirror copies existing keys and later changes, including deletions', async () => {
    const { members } = cluster();
    const member = members[0]!;
    // More records than fit into one page or one transaction.
    const many = Array.from({ length: 1_200 }, (_, at) => `put from/${at} ${at}`);
    for (let at = 0; at < many.length; at += 100)
      await etcdctl(members, ['txn'], `\n${many.slice(at, at + 100).join('\n')}\n\n\n`);
    const mirrors = ['theirs/', 'ours/'].map(
      (place, at) =>
        new RunningEtcdctl(
          members,
          ['make-mirror', '--prefix=from/', `--dest-prefix=${place}`, member.endpoint],
          at === 0 ? ['etcdctl'] : SYNOD,
        ),
    );
    const copies = ['theirs/', 'ours/'].map(
      (place) => new RunningEtcdctl(members, ['watch', '--prefix', place, '--rev=1']),
    );
    await Promise.all(copies.map((copy) => copy.untilStdout((text) => text.includes('/1199\n'))));
    await etcdctl(members, ['txn'], '\ndel from/7\nput from/8 changed\nput from/last 1\n\n\n');
    await Promise.all(copies.map((copy) => copy.untilStdout((text) => text.includes('/last\n'))));
    const [theirs, ours] = await Promise.all(
      ['theirs/', 'ours/'].map((place) => etcdctl(members, ['get', '--prefix', place])),
    );
    assert.equal(ours!.stdout.replaceAll('ours/', 'theirs/'), theirs!.stdout);
    assert.equal(ours!.stdout.split('\n').length, 2 * 1_200 + 1);
    for (const running of [...mirrors, ...copies]) await running.interrupt();
  });

  test('make-mirror continues after its destination has restarted', async () => {
    const { members } = cluster();
    const victim = members[2]!;
    const others = members.slice(0, 2);
    const mirror = new RunningEtcdctl(
      others,
      ['make-mirror', '--prefix=kept/', '--dest-prefix=copied/', victim.endpoint],
      SYNOD,
    );
    const copy = new RunningEtcdctl(others, ['watch', '--prefix', 'copied/', '--rev=1']);
    await etcdctl(others, ['put', 'kept/before', '1']);
    await copy.untilStdout((text) => text.includes('copied/before'));
    await victim.kill();
    await etcdctl(others, ['put', 'kept/meanwhile', '1', '--command-timeout=20s']);
    await victim.start();
    await copy.untilStdout((text) => text.includes('copied/meanwhile'));
    assert.equal((await mirror.interrupt()).code, 130);
    await copy.interrupt();
  });

  test('etcdctl and synod wait for each other’s locks', async () => {
    const { members } = cluster();
    for (const [first, second] of [
      [['etcdctl'], SYNOD],
      [SYNOD, ['etcdctl']],
    ] as const) {
      const holder = new RunningEtcdctl(members, ['lock', 'shared'], first);
      await holder.untilStdout((text) => text.startsWith('shared/'));
      const waiter = new RunningEtcdctl(members, ['lock', 'shared'], second);
      const queue = new RunningEtcdctl(members, ['watch', '--prefix', 'shared/', '--rev=1', '-w', 'json']);
      await queue.untilStdout((text) => (text.match(/"version":1/g) ?? []).length >= 2);
      await queue.interrupt();
      assert.equal(waiter.stdout, '');
      assert.equal((await holder.interrupt()).code, 0);
      await waiter.untilStdout((text) => text.startsWith('shared/'));
      assert.equal((await waiter.interrupt()).code, 0);
      assert.equal((await etcdctl(members, ['get', '--prefix', 'shared/'])).stdout, '');
    }
  });

  test('a watch and a lock survive the death of their member', async () => {
    const { members } = cluster();
    const victim = await cluster().leader();
    const order = [victim, ...members.filter((member) => member !== victim)];
    const before = await etcdctl(members, ['put', 'alive', 'before', '-w', 'json']);
    const since = `--rev=${headerRevision(before.stdout)}`;
    const watch = new RunningEtcdctl(order, ['watch', 'alive', since], SYNOD);
    const lock = new RunningEtcdctl(order, ['lock', '--ttl=5', 'survives'], SYNOD);
    await lock.untilStdout((text) => text.startsWith('survives/'));
    await watch.untilStdout((text) => text.includes('before'));
    await victim.kill();
    const others = members.filter((member) => member !== victim);
    await etcdctl(others, ['put', 'alive', 'after', '--command-timeout=20s']);
    await watch.untilStdout((text) => text.includes('after'));
    assert.equal(watch.stdout, 'PUT\nalive\nbefore\nPUT\nalive\nafter\n');
    const waiter = new RunningEtcdctl(others, ['lock', 'survives']);
    await sleep(LONGER_THAN_LEASE_MS);
    assert.equal(waiter.stdout, '');
    assert.equal((await lock.interrupt()).code, 0);
    await waiter.untilStdout((text) => text.startsWith('survives/'));
    await waiter.interrupt();
    await watch.interrupt();
    await victim.start();
  });
});

/** By then the lock's lease has expired unless the client has renewed it at another member. */
const LONGER_THAN_LEASE_MS = 8_000;

describe('users and roles, on etcd', () => {
  const cluster = sharedCluster({ target: targetNamed('etcd'), memberCount: 1 });
  for (const round of AUTH_ROUNDS)
    test(round.slice(0, 3).join(', '), async () => {
      const member = cluster().members[0]!;
      const outputsOf = async (command: readonly string[]): Promise<Record<string, Output>[]> => {
        const outputs = [];
        for (const one of round)
          outputs.push({ [one]: normalized(await etcdctlAnyExit(member, words(one), 'secret\n', command)) });
        return outputs;
      };
      const expected = await outputsOf(['etcdctl']);
      assert.deepEqual(await outputsOf(SYNOD), expected);
    });
});
