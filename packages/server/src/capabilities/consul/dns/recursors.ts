/** Passes questions about other servers' names to those servers, one after the other. */
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { connect, isIPv6 } from 'node:net';
import { type DnsRequest, withLength } from '@synod/network/dns/dns-listener.ts';
import type { DnsRecord } from '@synod/network/dns/dns-message.ts';

export interface Recursor {
  readonly host: string;
  readonly port: number;
}

/** How long one of them may take. */
const ANSWER_MAX_MS = 2_000;
/** Each open question holds a socket. Further ones fail at once, which also ends a loop of servers that ask each other. */
const OPEN_QUESTIONS_MAX = 100;
/** The codes for success and for an unknown name. After any other, the next server may know better. */
const FINAL_CODES = [0, 3];

export class Recursors {
  private readonly servers: readonly Recursor[];
  /** One for each server, because Node does not ask the next server after a refusal. */
  private readonly resolvers: readonly Resolver[];
  private openQuestions = 0;

  /** @param servers at least one */
  constructor(servers: readonly Recursor[]) {
    this.servers = servers;
    this.resolvers = servers.map(({ host, port }) => {
      const resolver = new Resolver({ timeout: ANSWER_MAX_MS, tries: 1 });
      resolver.setServers([`${isIPv6(host) ? `[${host}]` : host}:${port}`]);
      return resolver;
    });
  }

  /** @returns the message of the first one that answers, or undefined if none does */
  forward({ bytes, over }: DnsRequest): Promise<Uint8Array | undefined> {
    const ask = over === 'udp' ? askOverUdp : askOverTcp;
    return this.limited(async () => {
      for (const server of this.servers) {
        // After a failure, the next server is asked.
        const answer = await ask(server, bytes, AbortSignal.timeout(ANSWER_MAX_MS)).catch(() => undefined);
        if (answer !== undefined && FINAL_CODES.includes(answer[3]! & 0xf)) return answer;
      }
      return undefined;
    });
  }

  /** The addresses that a name leads to, without the aliases on the way. Empty if no server tells any. */
  async addressesOf(name: string, type: 'A' | 'AAAA'): Promise<readonly DnsRecord[]> {
    const found = await this.limited(async () => {
      for (const resolver of this.resolvers) {
        const records = await resolver[type === 'A' ? 'resolve4' : 'resolve6'](name, { ttl: true }).catch(
          ({ code }: NodeJS.ErrnoException) => (code === 'ENOTFOUND' || code === 'ENODATA' ? [] : undefined),
        );
        if (records !== undefined) return records;
      }
      return undefined;
    });
    return (found ?? []).map(({ address, ttl }) => ({ type, name, address, ttlSeconds: ttl }));
  }

  private async limited<Answer>(ask: () => Promise<Answer>): Promise<Answer | undefined> {
    if (this.openQuestions >= OPEN_QUESTIONS_MAX) return undefined;
    this.openQuestions++;
    try {
      return await ask();
    } finally {
      this.openQuestions--;
    }
  }
}

/** Other messages than the answer to this question may come from anywhere. */
function isAnswer(bytes: Uint8Array, question: Uint8Array): boolean {
  return (
    bytes.length >= 12 && bytes[0] === question[0] && bytes[1] === question[1] && (bytes[2]! & 0x80) !== 0
  );
}

function askOverUdp(
  { host, port }: Recursor,
  question: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
  return new Promise<Uint8Array>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(new Error('no answer')), { once: true });
    socket.on('error', reject);
    socket.on('message', (bytes) => {
      if (isAnswer(bytes, question)) resolve(bytes);
    });
    // A connected socket gets messages of that server only.
    socket.on('connect', () => socket.send(question, (error) => error && reject(error)));
    socket.connect(port, host);
  }).finally(() => socket.close());
}

function askOverTcp(
  { host, port }: Recursor,
  question: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const socket = connect({ host, port, signal });
  return new Promise<Uint8Array>((resolve, reject) => {
    let received = Buffer.alloc(0);
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('the connection was closed')));
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      if (received.length < 2) return;
      const message = received.subarray(2, 2 + received.readUInt16BE(0));
      if (message.length === received.readUInt16BE(0) && isAnswer(message, question)) resolve(message);
    });
    socket.write(withLength(question));
  }).finally(() => socket.destroy());
}
