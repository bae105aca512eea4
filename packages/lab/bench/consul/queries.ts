/** Many blocking queries at one member, each on its own connection, which one write wakes. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { cpuSeconds, ownBytes } from '../../harness/server-usage.ts';
import { type ConsulMembers, HOST, secondsUntil } from './members.ts';

export interface WatchedSubject {
  readonly readPath: string;
  readonly writePath: string;
}

export const KEY: WatchedSubject = { readPath: '/v1/kv/watched', writePath: '/v1/kv/watched' };
export const SERVICE: WatchedSubject = {
  readPath: '/v1/health/service/watched',
  writePath: '/v1/agent/service/register',
};

const ROUNDS = 5;
/** Connections that are opened together. More would overflow the member's backlog. */
const OPENED_TOGETHER = 250;
/** A member that uses less processor time in a second has read all queries. */
const IDLE_CPU_SECONDS = 0.05;

export async function* measureQueries(
  members: ConsulMembers,
  { readPath, writePath }: WatchedSubject,
  count: number,
): AsyncIterable<string> {
  const processId = members.processIds[0]!;
  const write = (round: number) => members.send(0, writePath, { Name: 'watched', Port: round });
  await write(0);
  await untilIdle(processId);
  const bytesBefore = ownBytes(processId);
  const sockets: Socket[] = [];
  const wakes: { readonly ms: number; readonly cpuMs: number }[] = [];
  try {
    while (sockets.length < count) {
      const length = Math.min(OPENED_TOGETHER, count - sockets.length);
      const opened = Array.from({ length }, () => connect(members.ports[0]!, HOST));
      sockets.push(...opened);
      await Promise.all(opened.map((socket) => ask(socket, '/')));
    }
    for (let round = 1; round <= ROUNDS; round++) {
      const { index } = await members.send(0, readPath);
      const answers = sockets.map((socket) => ask(socket, `${readPath}?index=${index}`));
      await untilIdle(processId);
      if (round === 1)
        yield `${count} queries of ${readPath}: ${((ownBytes(processId) - bytesBefore) / count / 1024).toFixed(1)} KiB each`;
      const [startedMs, cpu] = [performance.now(), cpuSeconds([processId])];
      const [texts] = await Promise.all([Promise.all(answers), write(round)]);
      wakes.push({ ms: performance.now() - startedMs, cpuMs: 1000 * (cpuSeconds([processId]) - cpu) });
      const wrong = texts.find((text) => !(Number(/^x-consul-index: (\d+)/im.exec(text)?.[1]) > index));
      if (wrong !== undefined) throw new Error(`a query got no later index: ${wrong}`);
    }
    const median = (name: 'ms' | 'cpuMs'): string =>
      wakes
        .map((wake) => wake[name])
        .sort((a, b) => a - b)
        [ROUNDS >> 1]!.toFixed(0);
    yield `  all woken after ${median('ms')} ms, with ${median('cpuMs')} ms of processor time (medians of ${ROUNDS})`;
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

/** Resolves to the answer, which is short enough to arrive in one piece, or to the error. */
function ask(socket: Socket, path: string): Promise<string> {
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`);
  return once(socket, 'data').then(String, String);
}

function untilIdle(processId: number): Promise<number> {
  let used = Number.NEGATIVE_INFINITY;
  return secondsUntil('the member is idle', async () => {
    const before = used;
    used = cpuSeconds([processId]);
    return used - before < IDLE_CPU_SECONDS;
  });
}
