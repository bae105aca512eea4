/** A new wire protocol needs only its own folder and one line in the list of protocols. */
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { etcd } from '../../src/capabilities/keys/etcd.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { toy } from './toy-protocol.ts';

const LIMIT = { timeout: 300_000 };

test('serves keys over TCP, HTTP and DNS, in addition to etcd’s protocol', LIMIT, async (t) => {
  const cluster = await TestCluster.started(t, {
    size: 1,
    wireProtocols: [
      etcd,
      toy, //
    ],
  });
  const [member] = cluster.members;
  const { clientPorts, protocolPorts } = member!.running!;

  const socket = connect(protocolPorts['toyLines']![0]!, '127.0.0.1');
  t.after(() => socket.destroy());
  const lines = createInterface(socket);
  const ask = async (line: string): Promise<string> => {
    socket.write(`${line}\n`);
    const [answer] = (await once(lines, 'line')) as [string];
    return answer;
  };
  assert.equal(await ask('PUT color green'), 'ok');
  assert.equal(await ask('GET color'), 'green');
  assert.equal(await ask('DANCE'), 'unknown command');

  const url = `http://127.0.0.1:${clientPorts[0]}`;
  assert.equal(await (await fetch(`${url}/toy/color`)).text(), 'green\n');
  assert.equal((await fetch(`${url}/toy/color`, { method: 'POST' })).status, 405);

  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${protocolPorts['toyDns']![0]}`]);
  assert.deepEqual(await resolver.resolveTxt('color.toy.test'), [['green']]);

  assert.match(await (await fetch(`${url}/metrics`)).text(), /^toy_lines_total 3$/m);
  assert.ok(member!.lines.all.includes('the toy protocol listens'));
  assert.equal(await member!.client.get('color'), 'green', 'etcd’s clients see the same key');
});

test('two protocols cannot have the same HTTP route', LIMIT, async (t) => {
  const cluster = await TestCluster.create(t, { size: 1, wireProtocols: [etcd, toy, toy] });
  await assert.rejects(cluster.startAll(), /toy/);
});
