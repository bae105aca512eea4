/** The table's requests for the port of the peers. */
import { mock } from 'node:test';
import { CLUSTER_QUESTION, decodeClusterFacts } from '@synod/runtime/transport/cluster-question.ts';
import { ANSWER_BYTES, decodeAnswer, encodeHello } from '@synod/runtime/transport/handshake.ts';
import { PeerStreams } from '@synod/runtime/transport/peer-streams.ts';
import type { Surface } from './authority-table.ts';
import type { GuardedMember } from './guarded-member.ts';

const streams = mock.method(PeerStreams.prototype, 'serve');

export function peerSurface({ host, running, clients }: GuardedMember): Surface {
  const { clusterId, memberId: to } = host.service;
  const hello = (kind: 'prompt' | 'bulk') =>
    encodeHello({ kind, clusterId, from: '1'.repeat(16), to, life: 1 });
  const requests = new Map<string, Uint8Array>([
    ['prompt link', hello('prompt')],
    ['bulk link', hello('bulk')],
    ['cluster question', CLUSTER_QUESTION],
  ]);
  for (const [name] of streams.mock.calls.map((call) => call.arguments))
    requests.set(
      `stream ${name}`,
      Buffer.concat([Buffer.from(`SYNODSTREAM1\n${name.padEnd(16)}`), hello('bulk')]),
    );
  return {
    served: () => requests.keys(),
    async send(call, { name, tls: { certificateName } }) {
      const tls = clients.get(
        `peer ${name === 'root' && certificateName === 'valid' ? 'root' : certificateName}`,
      )!;
      const isQuestion = call === 'cluster question';
      const answer = await tls.exchange(
        running.peerPorts[0]!,
        requests.get(call)!,
        isQuestion ? undefined : ANSWER_BYTES,
      );
      const text = answer.toString();
      if (text === '') return { status: 'closed', text };
      if (!isQuestion) return { status: decodeAnswer(answer).kind, text };
      return { status: decodeClusterFacts(answer) ? 'ok' : 'incomplete', text };
    },
  };
}
