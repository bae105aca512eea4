/** Members that come back at another address. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { type ReplicationOptions, recover } from '../src/replicate.ts';
import { counter } from './counter.ts';
import { addressIn, alone, type Counter, closeAll, counters } from './operated-counters.ts';

async function freeAddress(): Promise<string> {
  return `http://127.0.0.1:${(await freePorts(1))[0]}`;
}

function at(options: ReplicationOptions, address: string): ReplicationOptions {
  return { ...options, peers: { ...options.peers, [options.name]: address } };
}

function untilListed(members: readonly Counter[], options: ReplicationOptions): Promise<unknown> {
  return until(`${options.name} is listed at ${addressIn(options)}`, () =>
    members.every((member) =>
      member.members.some(({ name, address }) => name === options.name && address === addressIn(options)),
    ),
  );
}

async function cluster(context: TestContext, protocol: 'raft' | 'paxos') {
  const made = await counters(context, protocol, 3);
  const { open, options } = made;
  const members = await Promise.all(options.map(open));
  let count = 0;
  /** Each of these members takes a command, and none was lost. */
  const work = async (some = members): Promise<void> => {
    for (const member of some) {
      const id = ++count;
      assert.equal(await persistently(() => member.submit({ add: 1 }, { id })), id);
      assert.equal(member.status().failure, undefined);
    }
  };
  const reopen = async (place: number, given: ReplicationOptions): Promise<void> => {
    await members[place]!.close();
    options[place] = given;
    members[place] = await open(given);
  };
  /** No other member's `peers` learns of it. */
  const move = async (place: number, address: string, running = [0, 1, 2]): Promise<void> => {
    await reopen(place, at(options[place]!, address));
    await untilListed(
      running.map((one) => members[one]!),
      options[place]!,
    );
  };
  await work();
  return { ...made, members, work, reopen, move };
}

function certificate(context: TestContext) {
  const folder = new CertificateFolder(context);
  const authority = new TestAuthority();
  const issued = folder.issued('member', authority.issue({ hosts: ['127.0.0.1'] }));
  return {
    cert: issued.certificateFile,
    key: issued.keyFile,
    ca: folder.write('ca.pem', authority.certificate),
  };
}

for (const protocol of ['raft', 'paxos'] as const) {
  test(`${protocol}: all members move, find each other after a crash, and take a new member`, async (context) => {
    const { members, options, open, work, move } = await cluster(context, protocol);
    const first = addressIn(options[0]);
    assert(!existsSync(`${options[0].dataDirectory}/peers.json`));
    for (const place of [0, 1, 2]) await move(place, await freeAddress());
    await work();
    await closeAll(members);
    for (const { dataDirectory } of options) rmSync(`${dataDirectory}/applied.end`);
    members.splice(0, 3, ...(await Promise.all(options.map(open))));
    await work();
    await members[0]!.addMember(first, { votes: false });
    const peers = { m1: addressIn(options[1]), d: first };
    options.push({
      ...options[0],
      name: 'd',
      dataDirectory: `${options[0].dataDirectory}-d`,
      peers,
      joins: true,
    });
    members.push(await open(options.at(-1)!));
    await work();
    await move(3, await freeAddress(), [0, 1, 2, 3]);
    await move(0, first, [0, 1, 2, 3]);
    await work();
  });

  test(`${protocol}: a member that missed all moves finds the others by \`peers\``, async (context) => {
    const { members, options, work, move, reopen } = await cluster(context, protocol);
    await members[2]!.close();
    await move(0, await freeAddress(), [0, 1]);
    await move(1, await freeAddress(), [0, 1]);
    const peers = { ...options[0].peers, m1: addressIn(options[1]), m2: await freeAddress() };
    await assert.rejects(recover(counter(), { ...options[2], peers }), /needs no recovery/);
    await reopen(2, { ...options[2], peers });
    await untilListed(members, options[2]);
    await work();
  });

  test(`${protocol}: all members exchange their addresses at once`, async (context) => {
    const { members, options, open, work, lines } = await cluster(context, protocol);
    await closeAll(members);
    const [m2, m0, m1] = options.map(addressIn) as [string, string, string];
    const moved = options.map((one) => ({ ...one, peers: { m0, m1, m2 } }));
    members.splice(0, 3, ...(await Promise.all(moved.map(open))));
    for (const one of moved) await untilListed(members, one);
    await work();
    assert.doesNotMatch(lines.join('\n'), /refused this member/);
  });

  test(`${protocol}: RM14 a copy of a directory does not start while its member runs`, async (context) => {
    const { members, options, open, work, move, reopen } = await cluster(context, protocol);
    await members[0]!.close();
    const copies = [0, 1, 2].map((n) => ({
      ...options[0],
      dataDirectory: `${options[0].dataDirectory}-${n}`,
    }));
    for (const copy of copies) cpSync(options[0].dataDirectory, copy.dataDirectory, { recursive: true });
    await reopen(0, options[0]);
    const refusal = /'m0' was found running at .* Delete the copy/;
    await assert.rejects(open(at(copies[0]!, await freeAddress())), refusal);
    await assert.rejects(open({ ...copies[1]!, listen: await freeAddress() }), refusal);
    await move(0, await freeAddress());
    await assert.rejects(open(copies[2]!), refusal);
    await work();
    await members[0]!.close();
    await assert.rejects(open(copies[2]!), refusal);
    await closeAll(members);
    await recover(counter(), copies[2]!);
    await (await open(copies[2]!)).submit({ add: 1 });
  });

  test(`${protocol}: a member that gives another's address by mistake does not get it`, async (context) => {
    const { members, options, work, reopen, logged } = await cluster(context, protocol);
    const [right] = options;
    await reopen(0, { ...right, peers: { m0: addressIn(options[1]) }, listen: addressIn(right) });
    await logged(/^synod m0: This member cannot move to .* m1 is listed there/);
    await reopen(2, options[2]);
    await work();
    await untilListed(members, options[1]);
    await reopen(0, right);
    await untilListed(members, right);
    await work();
  });

  test(`${protocol}: the leader moves while a member is down, which returns with its old options`, async (context) => {
    const { members, options, work, move, reopen } = await cluster(context, protocol);
    await members[2]!.close();
    await persistently(() => members.find(({ isLeader }) => isLeader)!.handOver('m0'));
    await move(0, await freeAddress(), [0, 1]);
    await members[1]!.close();
    await reopen(2, options[2]);
    await untilListed([members[2]!], options[0]);
    await work([members[0]!, members[2]!]);
  });

  test(`${protocol}: members move to https, and one without \`tls\` is told so`, async (context) => {
    const { options, work, move, reopen, logged, lines } = await cluster(context, protocol);
    const tls = certificate(context);
    await reopen(1, { ...options[1], tls });
    for (const place of [0, 1, 2]) {
      options[place] = { ...options[place]!, tls };
      await move(place, addressIn(options[place]).replace('http', 'https'));
      if (place === 0) await logged(/^synod m2: .*cannot dial m0 at https.* Open it again with `tls`/);
      await work();
    }
    assert.doesNotMatch(lines.join('\n'), /^synod m[01]: .*no certificate/m);
  });

  test(`${protocol}: lone members of two groups move with their port, but not to a wildcard`, async (context) => {
    const { open, options, logged } = await counters(context, protocol, 1);
    const address = await freeAddress();
    const groups = ['orders', 'stock'].map((group) => ({ ...alone(options[0]), group }));
    for (const one of groups) {
      const before = await open(one);
      await before.submit({ add: 1 });
      await before.close();
    }
    const moved = await Promise.all(groups.map((one) => open(at(one, address))));
    await untilListed(moved, at(groups[0]!, address));
    await closeAll(moved);
    const member = await open(at(groups[0]!, address.replace('127.0.0.1', '0.0.0.0')));
    await logged(/cannot move to http:\/\/0\.0\.0\.0.*`listen`/);
    assert.equal(await member.submit({ add: 1 }), 2);
    assert.equal(member.members[0]!.address, address);
  });
}
