/** Options of `replicate()` that do not fit together, the data directory or the machine are refused with the reason. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { type ReplicationOptions, replicate } from '../src/replicate.ts';
import { counter, optionsOf } from './counter.ts';

function refuses(options: ReplicationOptions, message: RegExp): Promise<void> {
  return assert.rejects(replicate(counter(), options), (error: unknown) => {
    assert.ok(error instanceof InvalidError, String(error));
    assert.match(error.message, message);
    return true;
  });
}

test('a wrong name, a directory in use, a taken port and a missing certificate', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const { peers } = options!;
  await refuses({ ...options!, name: 'x' }, /no address for this member, 'x'.* m0\.$/);
  await refuses(
    { ...options!, peers: { m0: 'https://127.0.0.1:1' } },
    /no certificate\. Give it in `tls`\.$/,
  );
  for (const upgradeTrialMs of [-1, Number.NaN, '7d' as never])
    await refuses({ ...options!, upgradeTrialMs }, /^`upgradeTrialMs` is .* from 0 to Infinity/);
  const member = await replicate(counter(), options!);
  context.after(() => member.close());
  await refuses(options!, /is in use by process \d+\. Stop that member, or .* its own `dataDirectory`\.$/);
  await refuses(
    { ...options!, dataDirectory: `${options!.dataDirectory}-2` },
    new RegExp(`the address for peers is taken \\(${peers['m0']}\\)\\. Stop what listens there`),
  );
});

test('TLS under Deno', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  process.versions['deno'] = '2.9.6';
  context.after(() => delete process.versions['deno']);
  const tls = { cert: 'member.pem', key: 'member.key', ca: 'authority.pem' };
  await refuses(
    { ...options!, peers: { m0: 'https://127.0.0.1:1' }, tls },
    /under Deno\. Run the member under Node/,
  );
});

test('missing functions, addresses and directories', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const { save: _, ...incomplete } = counter();
  await assert.rejects(
    replicate(incomplete as ReturnType<typeof counter>, options!),
    /^InvalidError: The function `save` is missing\. Give all of apply, read, save, load\.$/,
  );
  const { peers: _peers, ...alone } = options!;
  await refuses(alone as ReplicationOptions, /^`peers` is missing\./);
  const { dataDirectory: _directory, ...homeless } = options!;
  await refuses(homeless as ReplicationOptions, /^`dataDirectory` is missing\./);
});

test('the data directory of another member', async (context) => {
  const [a, b] = await optionsOf(context, 'raft', 2);
  const members = await Promise.all([a!, b!].map((options) => replicate(counter(), options)));
  await members[0]!.submit({ add: 1 });
  for (const member of members) await member.close();
  await refuses(
    { ...b!, dataDirectory: a!.dataDirectory },
    /The data directory .* belongs to member 'm0', not 'm1'\. Each member needs/,
  );
});

test('a member with other `peers` than the rest is told', async (context) => {
  const [port] = await freePorts(1);
  const [a, b] = await optionsOf(context, 'raft', 2);
  const peers = { ...b!.peers, m2: `http://127.0.0.1:${port}` };
  const members = await Promise.all([
    replicate(counter(), a!),
    replicate(counter(), b!),
    replicate(counter(), { ...b!, name: 'm2', dataDirectory: `${b!.dataDirectory}-2`, peers }),
  ]);
  context.after(() => Promise.all(members.map((member) => member.close())));
  assert.match(
    await members[2]!.failed,
    /^m\d and m\d refused this member: cluster ID mismatch.* the same `peers`\.$/,
  );
});

test('a command that is no data, or too long', async (context) => {
  const [options] = await optionsOf(context, 'raft', 1);
  const member = await replicate({ ...counter(), apply: (given: unknown) => given }, options!);
  context.after(() => member.close());
  await assert.rejects(member.submit(undefined), /The command is of type undefined/);
  await assert.rejects(member.submit('x'.repeat(9_000_000)), /The command has 9000005 bytes\. Keep it below/);
  assert.equal(await member.submit(null), null);
});

test('members with certificates of one authority reach each other by TLS, also one that joins', async (context) => {
  const folder = new CertificateFolder(context);
  const authority = new TestAuthority();
  const { certificateFile: cert, keyFile: key } = folder.issued('member', authority.issue());
  const tls = { cert, key, ca: folder.write('ca.pem', authority.certificate) };
  const [a, b] = (await optionsOf(context, 'raft', 2)).map((options) => ({
    ...options,
    tls,
    peers: Object.fromEntries(
      Object.entries(options.peers).map(([name, url]) => [name, url.replace('http:', 'https:')]),
    ),
  })) as [ReplicationOptions, ReplicationOptions];
  await refuses({ ...a, tls: { ...tls, cert: `${cert}-missing` } }, /member\.pem-missing cannot be read/);
  await refuses({ ...a, tls: { ...tls, key: authority.certificate } }, /^`tls.key` is no path\. [^-]*$/);
  const { m0, m1 } = a.peers as { m0: string; m1: string };
  const first = await replicate(counter(), { ...a, peers: { m0 } });
  context.after(() => first.close());
  assert.equal(await first.submit({ add: 1 }), 1);
  await first.addMember(m1);
  const second = await replicate(counter(), { ...b, joins: true });
  context.after(() => second.close());
  assert.equal(await second.submit({ add: 1 }), 2);
});
