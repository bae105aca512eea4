/** One member of the booking service, with its HTTP API: node server.ts a, and the same with b and c. */
import { createServer, type IncomingMessage } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidError, replicate } from 'synod-consensus';
import { Booking, hallMachine } from './hall.ts';

const name = process.argv[2] ?? 'a';
const { BASE_PORT = 4100, HOLD_MS = 60_000, PROTOCOL } = process.env;
const names = ['a', 'b', 'c'];
const portOf = (member: string) => Number(BASE_PORT) + names.indexOf(member);

const member = await replicate(hallMachine(), {
  name,
  peers: Object.fromEntries(names.map((peer) => [peer, `http://127.0.0.1:${portOf(peer) + names.length}`])),
  dataDirectory: `bookings-${name}`,
  protocol: PROTOCOL === 'paxos' ? 'paxos' : 'raft',
});

// The state changes only by commands, so the leader submits one to let time pass.
member.whileLeader(async (signal) => {
  for (;;) {
    await member.submit({ type: 'expire' }, { signal });
    await sleep(1_000, undefined, { signal });
  }
});

async function answer(request: IncomingMessage): Promise<Booking | Booking[] | string> {
  const { pathname, searchParams } = new URL(request.url!, 'http://localhost');
  const guest = searchParams.get('guest');
  const id = Number(searchParams.get('id'));
  // A request that is repeated with the same key gets the first result, at any member.
  const once = { id: request.headers['idempotency-key']?.toString() };
  const route = `${request.method} ${pathname}`;
  if (route === 'GET /bookings') return member.ask({ type: 'bookings' });
  if (route === 'POST /hold' && guest)
    return member.submit({ type: 'hold', guest, holdMs: Number(HOLD_MS) }, once);
  if (route === 'POST /confirm' && id) return member.submit({ type: 'confirm', id }, once);
  throw new InvalidError(
    'No such request',
    'Use /bookings, /events, POST /hold?guest= or POST /confirm?id=.',
  );
}

/** Server-sent events: all bookings, and then each one that changes, whichever member took the command. */
async function* events(signal: AbortSignal): AsyncIterable<string> {
  const message = (event: string, data: unknown) => `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
  for await (const event of member.follow({ signal })) {
    if (event.kind === 'reset') yield message('all', await member.ask({ type: 'bookings' }, { signal }));
    if (event.kind !== 'command' || event.isReplay) continue;
    for (const result of [event.result].flat())
      if (result instanceof Booking) yield message('changed', result);
  }
}

const server = createServer(async (request, response) => {
  if (request.url === '/events') {
    const left = new AbortController();
    response.once('close', () => left.abort()).setHeader('content-type', 'text/event-stream');
    // A browser connects again when the stream breaks.
    return pipeline(events(left.signal), response).catch(() => response.destroy());
  }
  const [status, body] = await answer(request).then(
    (result) =>
      typeof result === 'string' ? ([409, { refused: result }] as const) : ([200, result] as const),
    // After 503 the command may have taken effect. The client repeats the request with its key.
    (error: Error) => [error instanceof InvalidError ? 400 : 503, { error: error.message }] as const,
  );
  return response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
}).listen(portOf(name), '127.0.0.1', () => console.log(`${name} serves http://127.0.0.1:${portOf(name)}`));

async function stop(): Promise<void> {
  server.close();
  await member.close();
  server.closeAllConnections();
}

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, stop);
void member.failed.then((reason) => {
  console.error(reason);
  process.exitCode = 1;
  return stop();
});
