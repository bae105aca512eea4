/** `relay.ts inside|outside HOST...`: the two halves of a way to the ports of SQS and S3, from a namespace that has only loopback. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

const [side, ...hosts] = process.argv.slice(2);
for (const host of hosts)
  for (const port of [2386, 2387]) {
    const [tcp, unix] = [{ host, port }, { path: `/run/${host}-${port}` }];
    const [from, to] = side === 'inside' ? [tcp, unix] : [unix, tcp];
    await once(createServer((near) => pipeline(near, connect(to), near, () => {})).listen(from), 'listening');
  }
console.log('listening');
