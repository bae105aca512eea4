/** One process of the shop: its HTTP routes, and its start and end. Run as many as you like. */
import { createServer, type IncomingMessage } from 'node:http';
import { connect, SynodError } from 'synod';
import { Database } from './database.ts';
import { DATABASE_URL, GRACE_MS, PORT, REPORT_PATTERN, SYNOD } from './settings.ts';
import { openShop } from './shop.ts';
import { uploadPage } from './upload-page.ts';

/** `close()` may take a second longer than its grace, and the process needs a moment to end. */
const RESERVE_MS = 2_000;

const synod = await connect(SYNOD);
const server = createServer(async (request, response) => {
  const [status, body, type = 'text/plain'] = await answer(request).catch(failure);
  response.writeHead(status, { 'content-type': `${type}; charset=utf-8` }).end(`${body}\n`);
});

process.once('SIGTERM', async () => {
  server.close();
  await synod.close({ graceMs: Math.max(0, GRACE_MS - RESERVE_MS) });
  // A statement may still wait for PostgreSQL. Another process repeats its job.
  process.exit();
});

const shop = await openShop(synod, new Database(DATABASE_URL), REPORT_PATTERN);
server.listen(PORT, '127.0.0.1', () => console.log(`The shop listens on http://127.0.0.1:${PORT}`));

type Answer = readonly [status: number, body: string, type?: string];

async function answer({ method, url = '', headers }: IncomingMessage): Promise<Answer> {
  const [, id, upload, query] = /^\/orders\/([\w-]{1,64})(\/upload)?(?:\?(.*))?$/.exec(url) ?? [];
  if (id === undefined) return [404, 'Use /orders/ID, with up to 64 letters, digits and dashes.'];
  if (method === 'PUT' && !upload) {
    const item = new URLSearchParams(query).get('item') ?? '';
    if (!/^\P{Cc}{1,100}$/u.test(item)) return [400, 'Name an item of up to 100 characters: ?item=tea'];
    await shop.place({ id, item });
    return [202, 'accepted'];
  }
  if (method !== 'GET') return [405, 'Use GET, or PUT for a new order.'];
  const state = await shop.stateOf(id);
  if (state === undefined) return [404, 'There is no such order.'];
  return upload
    ? [200, await uploadPage(id, `http://${headers.host}/orders/${id}`), 'text/html']
    : [200, state];
}

function failure(error: unknown): Answer {
  console.error(error);
  // The order may have arrived. Its id makes a second request harmless.
  return error instanceof SynodError ? [503, 'Send the request again.'] : [500, 'The request has failed.'];
}
