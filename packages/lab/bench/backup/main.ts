/**
 * `node packages/lab/bench/backup/main.ts [GIBIBYTES]`: measures how much a backup and a restoration slow down
 * concurrent writes. Runs a cluster of three real processes with a store of that size, and closed-loop clients that
 * put small values all the time. Phases with and without a backup alternate, so that other load on the machine
 * affects both.
 */
import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectGrpc } from '@synod/network/grpc/client.ts';
import { Cluster } from '../../harness/cluster.ts';
import { ownBytes } from '../../harness/server-usage.ts';
import { mebibytes, say, watched } from './watched-command.ts';
import { put, type Taken, Writers } from './writers.ts';

const GIBIBYTE = 1024 ** 3;
const FILL_VALUE_BYTES = 64 * 1024;
const FILLERS = 16;
const CALM_MS = 10_000;
const ROUNDS = 2;

const gibibytes = Number(process.argv[2] ?? 1);
const cluster = await Cluster.start({ extraFlags: [`--quota-backend-bytes=${8 * GIBIBYTE}`] });
const clients = cluster.members.map(({ options }) =>
  connectGrpc({ host: '127.0.0.1', port: options.clientPort }),
);
try {
  await measure();
} finally {
  for (const client of clients) client.destroy();
  await cluster.destroy();
}

async function measure(): Promise<void> {
  say(`filling the store with ${gibibytes} GiB`);
  await fill(Math.ceil((gibibytes * GIBIBYTE) / FILL_VALUE_BYTES));
  const writers = new Writers(clients);
  const file = join(cluster.directory, 'backup.db');
  const leader = await cluster.leader();
  const asked = cluster.members.find((member) => member !== leader)!;
  await sleep(CALM_MS);
  writers.take();
  for (let round = 1; round <= ROUNDS; round++) {
    await sleep(CALM_MS);
    report(`calm ${round}`, writers.take());
    const before = ownBytes(asked.processId);
    const { facts: saved } = await watched(
      ['--endpoints', asked.endpoint, 'snapshot', 'save', file],
      asked.processId,
    );
    report(`backup ${round}`, writers.take(), {
      ...saved,
      'size MiB': mebibytes(statSync(file).size),
      'member before MiB': mebibytes(before),
    });
    await sleep(CALM_MS);
    report(`calm ${round}`, writers.take());
    const directory = join(cluster.directory, 'restored');
    const { facts: restored } = await watched(
      ['snapshot', 'restore', file, '--data-dir', directory],
      asked.processId,
    );
    report(`restoration ${round}`, writers.take(), restored);
    rmSync(directory, { recursive: true });
  }
  await writers.stop();
}

async function fill(puts: number): Promise<void> {
  const value = Buffer.alloc(FILL_VALUE_BYTES, 'x');
  let next = 0;
  const filler = async (): Promise<void> => {
    while (next < puts) await put(clients[next % clients.length]!, `fill/${next++}`, value);
  };
  await Promise.all(Array.from({ length: FILLERS }, filler));
}

function report(
  what: string,
  { histogram, seconds }: Taken,
  more: Readonly<Record<string, number>> = {},
): void {
  const facts = {
    puts: Math.round(histogram.count / seconds),
    'p50 ms': (histogram.percentile(0.5) / 1000).toFixed(1),
    'p99 ms': (histogram.percentile(0.99) / 1000).toFixed(1),
    ...more,
  };
  say(what, facts);
}
