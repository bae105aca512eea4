/** One member of a replicated SQL database over HTTP. It has no authentication, so it serves only this machine. */
import { createServer, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { replicate } from 'synod/consensus';
import type { Statement } from './guarded-database.ts';
import { SqliteMachine } from './sqlite-machine.ts';

const BODY_BYTES_MAX = 1024 * 1024;
const STATEMENTS_MAX = 100;

const { values: flags } = parseArgs({
  options: {
    name: { type: 'string', default: 'a' },
    port: { type: 'string', default: '4001' },
    peers: {
      type: 'string',
      default: 'a=http://127.0.0.1:4011,b=http://127.0.0.1:4012,c=http://127.0.0.1:4013',
    },
    data: { type: 'string' },
    joins: { type: 'boolean', default: false },
    protocol: { type: 'string', default: 'raft' },
    'election-ms': { type: 'string', default: '1000' },
  },
});
const member = await replicate(new SqliteMachine(), {
  name: flags.name,
  dataDirectory: flags.data ?? `data-${flags.name}`,
  peers: Object.fromEntries(flags.peers.split(',').map((peer) => peer.split('='))),
  joins: flags.joins,
  protocol: flags.protocol as 'raft' | 'paxos',
  electionTimeoutMs: Number(flags['election-ms']),
});

const ROUTES: Record<string, (body: Record<string, unknown>, once: { id?: string }) => unknown> = {
  'POST /execute': ({ statements }, once) =>
    member.submit({ kind: 'execute', statements: listOf(statements) }, once),
  'POST /execute-if': ({ condition, statements }, once) =>
    member.submit(
      { kind: 'executeIf', condition: statementOf(condition), statements: listOf(statements) },
      once,
    ),
  'POST /query': ({ query, stale }) => member.ask(statementOf(query), { stale: stale === true }),
  'GET /status': () => member.status(),
  'GET /members': () => member.members,
  'POST /members': ({ address }) => member.addMember(String(address)),
  'DELETE /members': ({ name }) => member.removeMember(String(name)),
};

const server = createServer(async (request, response) => {
  response.setHeader('content-type', 'application/json');
  try {
    const route =
      ROUTES[`${request.method} ${request.url}`] ?? reject(404, `Use ${Object.keys(ROUTES).join(', ')}.`);
    const id = request.headersDistinct['idempotency-key']?.[0];
    const answer = await route(await bodyOf(request), id === undefined ? {} : { id });
    response.end(`${JSON.stringify(answer ?? {})}\n`);
  } catch (error) {
    // Errors of SQL have no code. After 503, a client sends the same request with the same key to any member.
    const { message, code, status } = error as Error & { code?: string; status?: number };
    response.statusCode = status ?? (code === undefined || code === 'INVALID' ? 400 : 503);
    response.end(`${JSON.stringify({ error: message, code })}\n`);
  }
}).listen(Number(flags.port), '127.0.0.1', () => console.log(`${flags.name} serves on port ${flags.port}`));

const stopped = new Promise<void>((stop) =>
  process.once('SIGTERM', () => stop()).once('SIGINT', () => stop()),
);
const failure = await Promise.race([member.failed, stopped]);
if (failure) console.error(failure);
process.exitCode = failure ? 1 : 0;
server.close();
await member.close();
server.closeAllConnections();

async function bodyOf(request: IncomingMessage): Promise<Record<string, unknown>> {
  if (request.method === 'GET') return {};
  const { 'content-type': type, 'content-length': bytes } = request.headers;
  if (!type?.startsWith('application/json')) reject(415, 'Send Content-Type: application/json.');
  if (bytes === undefined) reject(411, 'Send a Content-Length.');
  if (Number(bytes) > BODY_BYTES_MAX) reject(413, `Send at most ${BODY_BYTES_MAX} bytes.`);
  return Object(await json(request));
}

function listOf(value: unknown): Statement[] {
  if (Array.isArray(value) && value.length <= STATEMENTS_MAX) return value.map(statementOf);
  return reject(400, `Send "statements" as a list of at most ${STATEMENTS_MAX}.`);
}

function statementOf(value: unknown): Statement {
  const isValue = (part: unknown) => part === null || typeof part === 'string' || typeof part === 'number';
  if (Array.isArray(value) && typeof value[0] === 'string' && value.every(isValue)) return value as Statement;
  return reject(400, 'Send a statement as ["SQL", ...parameters], with strings, numbers or null.');
}

function reject(status: number, message: string): never {
  throw Object.assign(new Error(message), { status });
}
