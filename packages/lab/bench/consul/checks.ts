/** Many services with an HTTP check each: while all are healthy, and when all fail at once. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { cpuSeconds, residentBytes } from '../../harness/server-usage.ts';
import { type ConsulMembers, HOST, secondsUntil } from './members.ts';

const INTERVAL_MS = 10_000;

export async function* measureChecks(
  members: ConsulMembers,
  { count, seconds }: { readonly count: number; readonly seconds: number },
): AsyncIterable<string> {
  const page = { status: 200, varies: false, runs: 0 };
  const server = createServer((_, response) => {
    page.runs++;
    response.writeHead(page.status).end(page.varies ? `up ${page.runs}` : 'up');
  });
  await once(server.listen({ port: 0, host: HOST, backlog: 4_096 }), 'listening');
  const Check = {
    HTTP: `http://${HOST}:${(server.address() as AddressInfo).port}/`,
    Interval: `${INTERVAL_MS}ms`,
  };
  const register = (at: number) =>
    members.send(at % members.ports.length, '/v1/agent/service/register', { Name: `service-${at}`, Check });
  const untilNone = async (state: string): Promise<void> => {
    // Each check runs once within this time, and asking costs the members time too.
    await delay(INTERVAL_MS);
    const path = `/v1/health/state/${state}?filter=Type==http`;
    await secondsUntil(`no check is ${state}`, async () => (await members.send(0, path)).text === '[]');
  };
  const measured = async (title: string, work: () => Promise<unknown>): Promise<string> => {
    const before = {
      entries: await members.logEntries(),
      cpu: cpuSeconds(members.processIds),
      runs: page.runs,
      atMs: performance.now(),
    };
    await work();
    return [
      `${title}: ${((performance.now() - before.atMs) / 1000).toFixed(1)} s`,
      `${page.runs - before.runs} runs`,
      `${(cpuSeconds(members.processIds) - before.cpu).toFixed(1)} s of processor time on all members`,
      `${(await members.logEntries()) - before.entries} log entries`,
      `${(residentBytes(members.processIds) / members.ports.length / 2 ** 20).toFixed(0)} MiB a member`,
    ].join(', ');
  };
  try {
    yield await measured(`register ${count} services`, () =>
      Promise.all(Array.from({ length: count }, (_, at) => register(at))),
    );
    await untilNone('critical');
    yield await measured('all healthy', () => delay(seconds * 1000));
    page.varies = true;
    yield await measured('a new output at every run', () => delay(seconds * 1000));
    page.status = 500;
    yield await measured('all fail', () => untilNone('passing'));
  } finally {
    server.close();
  }
}
