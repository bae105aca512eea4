/** A member of the counter on a build of `synod/consensus`. hashicorp/main.go is the same program on hashicorp/raft. */
import { createServer } from 'node:http';
import { pathToFileURL } from 'node:url';
import type * as Library from '../../../library/src/replicate.ts';

const [library, protocol, name, dataDirectory, port, ...peerPorts] = process.argv.slice(2);
const { replicate }: typeof Library = await import(pathToFileURL(library!).href);

let count = 0;
const member = await replicate(
  {
    apply: (amount: number) => (count += amount),
    read: () => count,
    save: () => count,
    load(saved: number) {
      count = saved;
    },
  },
  {
    name: name!,
    dataDirectory: dataDirectory!,
    protocol: protocol as 'raft' | 'paxos',
    peers: Object.fromEntries(peerPorts.map((peerPort, at) => [`m${at}`, `http://127.0.0.1:${peerPort}`])),
  },
);

// A command that fails ends the process, and with it the benchmark.
createServer(async (request, response) => {
  const query = new URLSearchParams(request.url!.slice(1));
  const endMs = performance.now() + Number(query.get('ms'));
  let acknowledged = 0;
  await Promise.all(
    Array.from({ length: Number(query.get('inFlight')) }, async () => {
      for (; performance.now() < endMs; acknowledged++) await member.submit(1);
    }),
  );
  response.end(JSON.stringify({ acknowledged, count, isLeader: member.leader === name }));
}).listen(Number(port), '127.0.0.1');
