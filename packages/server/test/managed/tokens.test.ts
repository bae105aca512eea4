/** Tokens that must not let a machine in. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, statSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { issue, newAuthority } from '../../src/member/managed/authority.ts';
import { JOIN_CALLS } from '../../src/member/managed/declared-calls.ts';
import { joinTokenText, parseJoinToken, pinOf } from '../../src/services/joining/join-token.ts';
import { callWithToken } from '../../src/services/joining/token-call.ts';
import { ManagedMachine } from './machines.ts';

const SAMPLE = {
  role: 'voter',
  id: '0a1b2c3d',
  secret: 'ab'.repeat(16),
  pin: 'cd'.repeat(32),
  clusterId: '0f'.repeat(8),
  endpoints: ['https://10.0.0.1:2379', 'https://[fd00::2]:2379'],
} as const;

test('a token outlasts copying, and every cut or changed character is noticed', () => {
  const text = joinTokenText(SAMPLE);
  assert.deepEqual(parseJoinToken(`\ufeff "${text.slice(0, 60)}\r\n  ${text.slice(60)}"\n`, 'voter'), SAMPLE);
  assert.deepEqual(parseJoinToken(`${text}  # from m1\r`, 'voter'), SAMPLE);
  for (let at = 0; at < text.length; at++)
    for (const wrong of [
      text.slice(0, at),
      text.slice(0, at) + (text[at] === 'A' ? 'B' : 'A') + text.slice(at + 1),
    ])
      assert.throws(() => parseJoinToken(wrong, 'voter'), /cut short|not a token/, wrong);
});

test('MC1: a server without a certificate of the pinned authority gets no call', async (t) => {
  const [pinned, other] = [newAuthority(['key']), newAuthority(['key'])];
  const order = { commonName: 'x', lifetimeMs: 600_000, hosts: ['127.0.0.1'] };
  for (const [pem, served, refusal] of [
    [issue(other, ['key'], order), other.trusted, /for another cluster/],
    [issue(other, ['key'], order), [...other.trusted, ...pinned.trusted], /certificate/],
    [issue(pinned, ['key'], { ...order, use: 'client' }), pinned.trusted, /certificate/],
  ] as const) {
    const paths: string[] = [];
    const server = createSecureServer({ cert: pem, key: pem, allowHTTP1: true }, (request, response) => {
      paths.push(request.url);
      response.end(served.join(''));
    });
    t.after(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const endpoints = [`https://127.0.0.1:${(server.address() as AddressInfo).port}`];
    await assert.rejects(
      callWithToken({ ...SAMPLE, endpoints, pin: pinOf(pinned.trusted[0]!) }, JOIN_CALLS, 'show', {}),
      refusal,
    );
    assert.deepEqual(paths, ['/authority.pem']);
  }
});

test('MC2: a refused token changes neither the cluster nor the machine', async (t) => {
  const first = await (await ManagedMachine.create(t, 'm1')).start('init');
  const retired = parseJoinToken(await first.synod('token create'), 'voter');
  for (const step of ['rotate', 'retire']) await first.synod(`authority ${step}`);
  const [good, expired, revoked, agent] = (await Promise.all(
    [' --ttl=30d', ' --ttl=1ms', '', ' --role=agent'].map((flags) => first.synod(`token create${flags}`)),
  )) as [string, string, string, string];
  await first.synod(`token revoke ${revoked}`);
  const parsed = parseJoinToken(good, 'voter');
  const second = await ManagedMachine.create(t, 'm2');
  for (const [words, refusal] of [
    [[expired], /expired at .* `synod token create/],
    [[joinTokenText({ ...retired, pin: parsed.pin })], /the authority of the token is retired/],
    [[revoked], /was revoked/],
    [[good.slice(0, -9)], /cut short/],
    [[joinTokenText({ ...parsed, pin: SAMPLE.pin })], /for another cluster/],
    [[joinTokenText({ ...parsed, secret: SAMPLE.secret })], /no longer knows it/],
    [[agent], /for `synod agent`/],
    [[joinTokenText({ ...parseJoinToken(agent, 'agent'), role: 'voter' })], /for `synod agent`/],
    [[good, '--name=m1'], /m1 still runs/],
    [[good, `--address=${first.address}`, `--base-port=${first.port}`], /is taken/],
    [[good, '--consensus=paxos'], /the cluster runs raft/],
    [[], /needs a token/],
  ] as const) {
    assert.match(await second.refusedStart('join', ...words), refusal);
    assert.ok(!existsSync(second.directory), String(refusal));
  }
  assert.equal((await first.synod('member list')).split('\n').length, 1);
  await t.test('a machine that the leader cannot reach gets no vote', async () => {
    second.spawn('join', good, `--initial-advertise-peer-urls=https://${second.address}:1`);
    await second.says(/gets no vote. Open its firewall/);
    assert.match(await first.synod('member list'), /m2,.*true/);
  });
  assert.match(await first.synod('token list'), new RegExp(`expired[^]*${parsed.id} +voter`));
  await t.test('--keep-agents lets only a token for agents expire, and revokes any other', async () => {
    for (const token of [agent, good]) await first.synod(`token revoke ${token} --keep-agents`);
    const list = await first.synod('token list');
    assert.match(list, new RegExp(`${parseJoinToken(agent, 'agent').id} +agent .*expired`));
    assert.ok(!list.includes(parsed.id), list);
  });
  for (const path of globSync(`${first.directory}/**`).filter(
    (one) => statSync(one).isFile() && !/reserve/.test(one),
  )) {
    const bytes = readFileSync(path);
    assert.ok(!bytes.includes(parsed.secret) && !bytes.includes(parsed.secret, 'hex'), path);
    assert.equal(bytes.includes('PRIVATE KEY'), /(server|peer)\.pem$/.test(path), path);
  }
});
