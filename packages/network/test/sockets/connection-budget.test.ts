/** How many connections clients get, in total and from one address. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import {
  ConnectionBudget,
  openFilesLimit,
  sourceOf,
  UnprovedSockets,
} from '../../src/sockets/connection-budget.ts';
import { FakeSocket } from './fake-socket.ts';

function budgetOf(connectionsMax: number | undefined, connectionsPerAddressMax: number, descriptors = 1_000) {
  const refused: string[] = [];
  const budget = new ConnectionBudget(
    { connectionsMax, connectionsPerAddressMax },
    (address, reason) => refused.push(`${address}: ${reason}`),
    () => descriptors,
  );
  const connect = (address?: string, fd = 3): FakeSocket => {
    const socket = new FakeSocket(address);
    socket._handle.fd = fd;
    assert.equal(budget.admit(socket as unknown as Socket), !socket.destroyed);
    return socket;
  };
  return { connect, refused };
}

test('each address has its own share, and a closed connection makes room', () => {
  const { connect, refused } = budgetOf(10, 2);
  const [first] = [connect('10.0.0.1'), connect('10.0.0.1')];
  assert.ok(connect('10.0.0.1').destroyed);
  assert.deepEqual(refused, [
    '10.0.0.1: this address has 2 connections already (--max-client-connections-per-address). Raise that flag',
  ]);
  assert.ok(!connect('10.0.0.2').destroyed);
  first!.destroy();
  assert.ok(!connect('10.0.0.1').destroyed);
  assert.ok(connect('10.0.0.1').destroyed);
});

test('the total counts connections through Unix sockets, too', () => {
  const { connect, refused } = budgetOf(3, Number.POSITIVE_INFINITY);
  const all = [connect('10.0.0.1'), connect('10.0.0.3'), connect()];
  assert.ok(connect('10.0.0.2').destroyed);
  assert.match(refused[0]!, /^10\.0\.0\.2: there are 3 connections of clients already/);
  all[2]!.destroy();
  assert.ok(!connect('10.0.0.2').destroyed);
});

test('one address gets at most half, so that an operator can still connect from another', () => {
  const { connect, refused } = budgetOf(4, 10_000);
  assert.deepEqual(
    [1, 2, 3].map(() => connect('10.0.0.1').destroyed),
    [false, false, true],
  );
  assert.match(refused[0]!, /half of all. Raise --max-client-connections$/);
  assert.ok(!connect('10.0.0.2').destroyed);
});

test('by default, the total is the limit on open files minus what the member needs', () => {
  const { connect } = budgetOf(undefined, Number.POSITIVE_INFINITY, 170);
  const outcomes = Array.from({ length: 21 }, () => connect('10.0.0.1').destroyed);
  assert.equal(outcomes.indexOf(true), 20);
  const { connect: scarce } = budgetOf(undefined, Number.POSITIVE_INFINITY, 64);
  assert.equal(Array.from({ length: 17 }, () => scarce('10.0.0.1').destroyed).indexOf(true), 16);
});

test('the limit on open files is read from the system', () => {
  assert.equal(
    openFilesLimit(() => 'Limit  Soft\nMax open files            1024                 4096   files\n'),
    1024,
  );
  assert.equal(
    openFilesLimit(() => 'Max open files  unlimited  unlimited  files'),
    Number.POSITIVE_INFINITY,
  );
  assert.equal(
    openFilesLimit(() => ''),
    10_240,
  );
  assert.equal(
    openFilesLimit(() => {
      throw new Error('no such file');
    }),
    10_240,
  );
  assert.ok(openFilesLimit() > 150);
});

test('what counts as one client', () => {
  for (const [address, source] of [
    ['10.0.0.1', '10.0.0.1'],
    ['::ffff:10.0.0.1', '10.0.0.1'],
    ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2::/64'],
    ['2001:db8:1:2::9', '2001:db8:1:2::/64'],
    ['2001:db8::9', '2001:db8:0:0::/64'],
    ['fe80::1%eth0', 'fe80:0:0:0::/64'],
    ['::1', '0:0:0:0::/64'],
  ] as const)
    assert.equal(sourceOf(address), source, address);
});

test('when all are taken, a newcomer displaces a connection of the address with the most, an unused one first', () => {
  const { connect } = budgetOf(40, Number.POSITIVE_INFINITY);
  const many = Array.from({ length: 40 }, () => connect('10.0.0.1'));
  many[7]!.bytesRead = 0;
  assert.ok(connect('10.0.0.1').destroyed);
  assert.ok(!connect('10.0.0.2').destroyed && !connect('10.0.0.2').destroyed);
  assert.deepEqual(
    many.flatMap(({ destroyed }, at) => (destroyed ? at : [])),
    [7, 39],
  );
});

test('files that the process has open for other reasons leave fewer connections', () => {
  const { connect, refused } = budgetOf(100, Number.POSITIVE_INFINITY);
  for (let at = 0; at < 20; at++) connect('10.0.0.1');
  assert.ok(connect('10.0.0.1', openFilesLimit() - 100).destroyed);
  assert.match(refused[0]!, /needs the rest for itself\. Raise .*ulimit -n/);
});

test('a newcomer gets in when several addresses share a small total', () => {
  const { connect, refused } = budgetOf(16, 10_000);
  for (let at = 0; at < 16; at++) connect(`10.0.0.${3 + (at % 3)}`);
  assert.ok(connect('10.0.0.4').destroyed);
  assert.ok(!connect('10.0.0.2').destroyed);
  assert.match(refused[1]!, /^10\.0\.0\.3: it made way/);
});

test('a total that follows from the limit on open files names that limit, and not the flag', () => {
  const { connect, refused } = budgetOf(undefined, Number.POSITIVE_INFINITY, 64);
  for (let at = 0; at <= 16; at++) connect('10.0.0.1');
  assert.match(refused[0]!, /there are 16 connections .*\. Raise the limit on open files/);
  assert.doesNotMatch(refused[0]!, /--max-client-connections/);
});

test('of too many unproved connections, the address with the most loses its oldest', () => {
  const unproved = new UnprovedSockets(3);
  const sockets = [1, 2, 3, 3, 4].map((host) => new FakeSocket(`10.0.0.${host}`) as unknown as Socket);
  unproved.admit(sockets[0]!);
  unproved.release(sockets[0]!);
  for (const socket of sockets.slice(1)) unproved.admit(socket);
  assert.deepEqual(
    sockets.map(({ destroyed }) => destroyed),
    [false, false, true, false, false],
  );
});

test('a newcomer displaces an unused connection even if no address has two', () => {
  const { connect } = budgetOf(4, 10_000);
  const all = [1, 2, 3, 4].map((host) => connect(`10.0.1.${host}`));
  all[2]!.bytesRead = 0;
  assert.ok(!connect('10.0.0.2').destroyed && all[2]!.destroyed);
  assert.ok(connect('10.0.0.3').destroyed);
});

test('the descriptor of a displaced connection is no room for a further one', () => {
  const { connect } = budgetOf(100, Number.POSITIVE_INFINITY);
  for (let at = 0; at < 20; at++) connect('10.0.0.1');
  assert.ok(!connect('10.0.0.2', openFilesLimit() - 100).destroyed);
  assert.ok(connect('10.0.0.1').destroyed);
});
