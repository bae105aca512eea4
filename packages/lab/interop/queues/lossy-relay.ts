/** Passes calls on to the members in turn, and loses the first answer of each invocation: by a cut, or behind a 503. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import type { QueueCluster } from './cluster.ts';

export async function lossyRelay(
  context: TestContext,
  { clients }: QueueCluster,
): Promise<{ url: string; lost: Set<unknown> }> {
  const lost = new Set<unknown>();
  let calls = 0;
  const relay = createServer(async (request, response) => {
    const { headers, url: path } = request;
    const answer = await clients[calls++ % clients.length]!.post(await buffer(request), { headers, path });
    const invocation = headers['amz-sdk-invocation-id'];
    if (lost.has(invocation)) response.writeHead(answer.status, answer.headers).end(answer.text);
    else if (lost.add(invocation).size % 2 === 0) response.destroy();
    else response.writeHead(503).end();
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  context.after(() => relay.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(relay.address() as AddressInfo).port}`, lost };
}
